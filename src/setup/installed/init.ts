// `kornakctl setup init --from HOST` for a host that setup has installed: gets the cluster file and the secrets back.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { HIDDEN } from '../../core/settings/mask.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { decodeClusterMap, decodeClusterText } from '../cluster-file/read-cluster-file.ts';
import { authorityNotes } from '../credentials/complete-secrets.ts';
import { accessing } from '../cluster-file/accessing.ts';
import { readSecrets, saveSecrets, secretsDirOf, withAppliedFile } from '../credentials/directory.ts';
import { withImpliedProtection } from '../credentials/implied-protection.ts';
import { namedSecrets, recoverSecrets } from '../credentials/from-hosts.ts';
import type { LiveCluster, ObservedHost } from '../observe/facts.ts';
import { readCluster, readLeaving } from '../observe/observe.ts';
import type { ShellFor } from '../remote/connections.ts';
import type { Manifest } from '../render/manifest.ts';
import { type AppliedFile, appliedFile } from './applied-file.ts';
import { withConfirmedApt } from './confirmed-apt.ts';
import { recordFor, recordId } from './file-record.ts';

export interface InstalledHost {
  readonly manifest: Manifest;
  /** The two parts of --from. */
  readonly target: string;
  readonly user: string | undefined;
  readonly shellFor: ShellFor;
}

interface Found {
  readonly hosts: readonly ObservedHost[];
  readonly cluster: LiveCluster | undefined;
}

/** Changes nothing on a host, and no secret that the directory already has. */
export async function initFromInstalled(file: string, from: InstalledHost, terminal: Terminal): Promise<void> {
  const { manifest, user } = from;
  const found = await readHosts(from);
  const applied = appliedFile(found.hosts, found.cluster, user === undefined ? undefined : { user });
  if (applied === undefined)
    throw new Refusal(REBUILD_ERRORS.noNodeAnswers({ cluster: manifest.cluster, reason: 'no database node answers' }));
  const spec = withImpliedProtection(decodeClusterText(applied.text, file), found.hosts);
  const dir = secretsDirOf(file, manifest.cluster);
  const recovered = recoverSecrets(await readSecrets(dir), spec, found.hosts);
  const secrets = new Map([...namedSecrets(spec, found.hosts), ...recovered]);
  const record = recordFor(applied.text, found.hosts);
  await saveSecrets(dir, withAppliedFile(secrets, applied.text, record && recordId(record)));
  const confirmed = withConfirmedApt(applied.text, found.hosts);
  if (confirmed !== applied.text)
    terminal.talk(
      "Warning: the file's apt section is left out, because no host uses those repositories. Add your own again.",
    );
  await accessing(file, () => writeFile(file, confirmed, { flag: 'wx', mode: 0o600 }));
  terminal.out(
    applied.isReconstructed
      ? `Reconstructed ${file} from the hosts, because an earlier release installed them. Review it, and add any ssh settings.`
      : `Wrote ${file}, as it was applied on ${applied.appliedAt}.`,
  );
  terminal.out(`Recovered the hosts' secrets into ${dir}. The users keep their passwords, which no host stores.`);
  const warnings = [...gapsIn(applied, manifest, found), ...sshWarnings(spec, user)];
  for (const text of [...warnings, ...authorityNotes(secrets, dir, terminal.now())]) terminal.talk(`Warning: ${text}`);
  terminal.out(`Check the file with "kornakctl setup plan ${shellQuote(file)}".`);
}

async function readHosts({ manifest, target, shellFor }: InstalledHost): Promise<Found> {
  const defaults = decodeClusterMap({ cluster: 'unknown', nodes: { unknown: manifest.hosts[0]?.address } });
  const observer = { spec: { ...defaults, name: manifest.cluster, hosts: [], databases: [] }, shellFor };
  const seen = await Promise.all(
    manifest.hosts.map((host) =>
      readLeaving(host.name === manifest.host ? { ...host, sshHost: target } : host, observer),
    ),
  );
  const hosts = seen.flatMap((host) => ('facts' in host && host.facts ? [{ ...host, facts: host.facts }] : []));
  // A cluster without etcd would take long to answer, and only a reconstruction needs it.
  if (hosts.some(({ facts }) => facts.appliedAt !== undefined)) return { hosts, cluster: undefined };
  const { cluster } = await readCluster(hosts, { shellFor, spec: { ...observer.spec, hosts: manifest.hosts } });
  return { hosts, cluster };
}

function* gapsIn(applied: AppliedFile, manifest: Manifest, { hosts, cluster }: Found): Generator<string> {
  const silent = manifest.hosts.map(({ name }) => name).filter((name) => !hosts.some((host) => host.name === name));
  const unknown = applied.isReconstructed ? ' Check their sites, tags and proxy settings in the file.' : '';
  if (silent.length > 0) yield `These hosts are unreachable or no longer set up: ${silent.join(', ')}.${unknown}`;
  if (!applied.isReconstructed) return;
  if (cluster?.catalog === undefined)
    yield 'No primary answers. Add the databases and users to the file, and check its parameters.';
  if (applied.text.includes(HIDDEN)) yield `Replace each ${HIDDEN} in the file with the secret that it stands for.`;
}

function* sshWarnings({ ssh }: ClusterSpec, user: string | undefined): Generator<string> {
  if (user !== undefined && user !== ssh.user) yield `To log in as ${user}, set ssh.user in the file.`;
  for (const path of [ssh.identityFile, ssh.configFile])
    if (path !== undefined && !path.startsWith('~') && !existsSync(path))
      yield `The file's ssh section names ${path}, which this machine does not have.`;
}
