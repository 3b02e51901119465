import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { modeOf } from '../../../client/server-tls.ts';
import type { Session } from '../../../ctl/session.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { isExecutable, pathDirs } from '../../../system/executable.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { Refusal } from '../../../system/refusal.ts';
import { askProgram } from '../../../system/run-program.ts';
import { exists } from '../../../system/write-file.ts';
import { type RoutedMember, routedMembers, runningPrimary } from '../members.ts';
import { AUTH_QUERY } from '../pgbouncer/auth-sql.ts';
import {
  databasesSection,
  PGBOUNCER_DEFAULTS,
  pgbouncerConfig,
  type PgbouncerOptions,
  supportsPreparedStatements,
} from '../pgbouncer/config.ts';
import { createAuth } from './create-auth.ts';
import type { PgbouncerFlags } from '../commands.ts';

export async function generatePgbouncer(
  cluster: string | undefined,
  flags: PgbouncerFlags,
  session: Session,
): Promise<number> {
  const scope = namedCluster(cluster, session);
  const authFile = resolve(flags.authFile ?? PGBOUNCER_DEFAULTS.authFile);
  const databasesFile = flags.databasesFile === undefined ? undefined : resolve(flags.databasesFile);
  const version = flags.pgbouncerVersion ?? (await installedVersion());
  const authQuery = flags.createAuth === true ? AUTH_QUERY : undefined;
  const options = {
    ...optionsOf(flags),
    ...serverTlsOptions(flags, session),
    scope,
    version,
    authFile,
    authQuery,
    databasesFile,
  };
  const { view } = await readExisting(scope, session);
  // Invalid options are refused before anything is changed.
  const config = pgbouncerConfig({ ...options, pauseToleranceMs: view.config.value?.pauseToleranceMs });
  if (flags.createAuth === true) await createAuth(primaryOf(scope, view), authFile, flags, session.terminal);
  else session.terminal.talk('Note: clients can log in only after this command has been run with --create-auth');
  if (databasesFile !== undefined && !(await exists(databasesFile))) {
    await writeFile(databasesFile, databasesSection(primaryOf(scope, view).postgres), { flag: 'wx' }).catch(
      (error: unknown) => {
        throw new Refusal(ROUTING_ERRORS.fileNotWritten({ file: databasesFile, detail: reasonOf(error) }));
      },
    );
    session.terminal.talk(`Created ${databasesFile}; name it in kornak.routing.pgbouncer.databases_file`);
  }
  if (!supportsPreparedStatements(version)) {
    const reason =
      version === undefined ? 'PgBouncer was not found here, so add --pgbouncer-version' : `this is ${version}`;
    session.terminal.talk(`Note: named prepared statements need PgBouncer 1.21 or later; ${reason}`);
  }
  session.terminal.out(config.trimEnd());
  return 0;
}

/** Debian installs it in /usr/sbin, which only root has on PATH. */
async function installedVersion(): Promise<string | undefined> {
  const program = [...pathDirs(), '/usr/sbin'].map((dir) => join(dir, 'pgbouncer')).find(isExecutable);
  if (program === undefined) return undefined;
  const output = await askProgram({
    program,
    args: ['--version'],
    runAs: undefined,
    deadline: deadlineIn(PROCESS_CLOCK, 5_000),
  });
  return /^PgBouncer (\S+)/.exec(output ?? '')?.[1];
}

function optionsOf(flags: PgbouncerFlags): Omit<PgbouncerOptions, 'scope'> {
  const { certFile, keyFile } = flags;
  if (certFile !== undefined && keyFile === undefined)
    throw new Refusal(ROUTING_ERRORS.optionNeedsOther({ option: '--cert-file', other: '--key-file' }));
  if (keyFile !== undefined && certFile === undefined)
    throw new Refusal(ROUTING_ERRORS.optionNeedsOther({ option: '--key-file', other: '--cert-file' }));
  const { host, port } = PGBOUNCER_DEFAULTS.upstream;
  return {
    ...flags,
    upstream: { host: flags.haproxyHost ?? host, port: flags.haproxyPort ?? port },
    clientTls: certFile === undefined || keyFile === undefined ? undefined : { certFile, keyFile },
  };
}

/** The member's file decides, unless the flags do. */
function serverTlsOptions(
  { serverCaFile, serverSslmode: serverSslMode, databasesFile }: PgbouncerFlags,
  { serverTls }: Session,
): Pick<PgbouncerOptions, 'serverCaFile' | 'serverSslMode'> {
  if (serverTls === undefined || serverCaFile !== undefined || serverSslMode?.startsWith('verify') === false)
    return { serverCaFile, serverSslMode };
  return {
    serverCaFile: serverTls.caFile,
    serverSslMode: serverSslMode ?? modeOf(serverTls, databasesFile !== undefined),
  };
}

function primaryOf(cluster: string, view: ClusterView): RoutedMember {
  const primary = routedMembers(view).find(({ name }) => name === runningPrimary(view));
  if (primary === undefined) throw new Refusal(ROUTING_ERRORS.noPrimary({ cluster }));
  return primary;
}
