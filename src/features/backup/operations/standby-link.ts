// pgBackRest on a standby must start and stop the backup on the primary. The primary runs a TLS server for the duration of that backup.
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { atMost, type Deadline, poll, remainingMs, within } from '../../../system/deadline.ts';
import { bindBriefly, tryConnecting } from '../../../system/tcp-probe.ts';
import { urlHost } from '../../../system/url-host.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { BACKUP_API } from '../api.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { configFiles } from '../../repository/pgbackrest/repository.ts';
import { runAttached, withoutOverrides } from '../../repository/pgbackrest/run.ts';
import type { Operation } from './start.ts';

/** What a replica needs to reach the primary's pgBackRest. */
export interface PrimaryLink {
  readonly certificate: string;
  readonly server_port: number;
  readonly dir: string;
  readonly data_dir: string;
  readonly port: number;
  readonly user: string;
  readonly database: string;
}

const CLIENT = 'kornak-replica';
const CONNECT_MS = 3_000;

function fileOf({ context }: RepositorySetup, name: 'own.crt' | 'own.key' | 'peer.crt'): string {
  return join(context.dir, `tls-${name}`);
}

function put(setup: RepositorySetup, name: Parameters<typeof fileOf>[1], text: string): Promise<boolean> {
  return writeFileIfChanged({ path: fileOf(setup, name), mode: 0o600, owner: setup.member.runAs }, text);
}

/** Creates this side's key, and returns its certificate. */
export async function newIdentity(setup: RepositorySetup, commonName = CLIENT, host = CLIENT): Promise<string> {
  const { selfSigned } = await import('./certificate.ts');
  const { certificate, key } = await selfSigned(commonName, host);
  await put(setup, 'own.key', key);
  await put(setup, 'own.crt', certificate);
  return certificate;
}

/** The address at which replicas stream from the leader. */
function leaderHost({ context }: RepositorySetup): string {
  const { view } = context.cluster();
  const url = view?.members.find(({ name }) => name === view.leader?.name)?.data.connUrl ?? '';
  if (!URL.canParse(url))
    throw new KornakError(BACKUP_ERRORS.notReady({ member: context.name, detail: 'the cluster has no leader' }));
  return urlHost(url);
}

/** Runs `work` while the server accepts this one replica. */
export async function withServer<T>(
  operation: Operation,
  replica: Member,
  work: (link: PrimaryLink) => Promise<T>,
): Promise<T> {
  const { setup, deadline } = operation;
  const { context, member } = setup;
  const { program, dir, stanza, runAs } = await setup.repository();
  const host = leaderHost(setup);
  const { port } = context.settings();
  const [certificate, peer] = await Promise.all([
    newIdentity(setup, 'kornak-primary', host),
    callFeature(context, replica, { ...BACKUP_API.replicaCertificate, params: { repo: setup.name } }),
    // The replica must not talk to another program that has the port.
    bindBriefly({ host, port }),
  ]).catch((error: unknown) => {
    throw new KornakError(BACKUP_ERRORS.replicaUnusable({ member: replica.name, detail: reasonOf(error) }));
  });
  await put(setup, 'peer.crt', peer.certificate);
  const { config, includeDir } = configFiles(dir);
  const tls = { address: host, port, auth: `${CLIENT}=${stanza}`, ...tlsFiles(setup) };
  const stop = new AbortController();
  const ended = runAttached({
    program,
    args: [`--config=${config}`, `--config-include-path=${includeDir}`, 'server', ...optionsOf('tls-server', tls)],
    runAs,
    env: withoutOverrides(await setup.loginEnvironment()),
    deadline: { ...deadline, signal: AbortSignal.any([deadline.signal, stop.signal]) },
  });
  const { superuser, database } = member.config().postgresql;
  try {
    const server = { data_dir: member.dataDir, port: member.server().port, user: superuser.username, database };
    return await work({ certificate, server_port: port, dir, ...server });
  } finally {
    stop.abort();
    await ended;
  }
}

function tlsFiles(setup: RepositorySetup): Readonly<Record<string, string>> {
  return {
    'ca-file': fileOf(setup, 'peer.crt'),
    'cert-file': fileOf(setup, 'own.crt'),
    'key-file': fileOf(setup, 'own.key'),
  };
}

function optionsOf(prefix: string, options: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(options).map(([name, value]) => `--${prefix}-${name}=${value}`);
}

/** The options of a backup on this replica. Throws KornakError if it cannot connect, for which pgBackRest would wait for minutes. */
export async function standbyOptions(
  setup: RepositorySetup,
  link: PrimaryLink,
  deadline: Deadline,
): Promise<readonly string[]> {
  const host = leaderHost(setup);
  const limit = atMost(deadline, CONNECT_MS);
  if ((await poll(() => isListening(host, link.server_port, limit), 50, limit)) === undefined) {
    const detail = `it cannot connect to ${host}:${link.server_port}`;
    throw new KornakError(BACKUP_ERRORS.replicaUnusable({ member: setup.context.name, detail }));
  }
  await put(setup, 'peer.crt', link.certificate);
  const { config, includeDir } = configFiles(link.dir);
  const remote = { type: 'tls', port: link.server_port, config, 'config-include-path': includeDir, ...tlsFiles(setup) };
  const primary = { host, path: link.data_dir, port: link.port, user: link.user, database: link.database };
  return ['--backup-standby', ...optionsOf('pg2', primary), ...optionsOf('pg2-host', remote)];
}

async function isListening(host: string, port: number, deadline: Deadline): Promise<true | undefined> {
  const result = await within(tryConnecting(host, port, remainingMs(deadline)), deadline);
  return result?.kind === 'accepted' || undefined;
}
