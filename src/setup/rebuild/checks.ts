// What must be true before a rebuild changes a host. Each check throws Refusal.
import { isIP } from 'node:net';
import { isRecord } from '../../core/basics/json-record.ts';
import { sizeText } from '../../core/model/units.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, type Host, hostLabel, PORTS, type Rebuild } from '../cluster-file/cluster-spec.ts';
import { mapAt } from '../cluster-file/setting-paths.ts';
import { knownHosts } from '../credentials/directory.ts';
import { type ObservedHost, ownSystemId } from '../observe/facts.ts';
import { linesOf } from '../observe/host-facts.ts';
import { answerOf, type Observer, readFacts } from '../observe/observe.ts';
import { flagsOf, rebuildOn } from '../observe/rebuild-record.ts';
import type { Prepared } from '../reconcile/prepare-plan.ts';
import { callHost } from '../remote/call-host.ts';
import { PATHS } from '../render/layout.ts';
import { mergeHosts } from '../render/manifest.ts';
import type { Secrets } from '../render/secrets.ts';
import { READ_RESTORE, type Source } from './on-node.ts';
import { hasAgent, restoringNode } from './plan.ts';
import { savedIn } from './settings.ts';

/** Twice archive_timeout. */
const RECENT_WAL_MS = 120_000;

/** The rebuild that this one continues. The options can change until a restore has begun, and after it has failed. */
export async function earlierRun(
  wanted: Rebuild,
  hosts: readonly ObservedHost[],
  { spec, shellFor }: Observer,
): Promise<Rebuild | undefined> {
  const earlier = rebuildOn(hosts);
  const hasData = hosts.some(({ facts }) => ownSystemId(facts) !== undefined);
  const hasLostData = earlier?.isRestored === true && !hasData;
  const used = hosts.find(
    ({ facts: { manifest } }) => manifest && (hasLostData || !manifest.files.includes(PATHS.rebuild)),
  );
  if (used !== undefined) throw new Refusal(REBUILD_ERRORS.notBare({ host: hostLabel(used), cluster: spec.name }));
  if (earlier === undefined || isSameRequest(earlier, wanted)) return earlier;
  const node = { host: restoringNode(hosts), shellFor };
  if (hasData || (hosts.some(hasAgent) && (await callHost(node, READ_RESTORE, {})).phase !== 'empty'))
    throw new Refusal(REBUILD_ERRORS.otherRebuild({ flags: flagsOf(earlier) }));
  return undefined;
}

/** "10 minutes ago" keeps the meaning that it had in the first run. */
function isSameRequest(a: Rebuild, b: Rebuild): boolean {
  const isSame = (key: 'time' | 'repoTime'): boolean => a[key]?.typed === b[key]?.typed || a[key]?.utc === b[key]?.utc;
  return a.isRehearsal === b.isRehearsal && isSame('time') && isSame('repoTime');
}

export function checkVersion({ majorVersion: found }: Source, spec: ClusterSpec): void {
  const { version: wanted = found } = spec.postgres;
  if (wanted !== found) throw new Refusal(REBUILD_ERRORS.otherVersion({ found, wanted }));
}

export function checkSpace({ backup }: Source, { observation: { hosts }, base }: Prepared): void {
  const path = base.fixed['postgresql.data_dir'];
  // A restore that has begun has taken some of the space.
  const small = hosts.find(
    (host) => host.roles.includes('database') && !hasAgent(host) && host.facts.freeBytes < backup.bytes,
  );
  if (small === undefined) return;
  const sizes = { free: sizeText(small.facts.freeBytes), needed: sizeText(backup.bytes) };
  throw new Refusal(SETUP_ERRORS.diskFull({ host: hostLabel(small), path, ...sizes }));
}

/** Silence proves nothing, but a node of the original that answers proves the operator wrong. Returns warnings. */
export async function checkOriginalIsGone(
  source: Source,
  secrets: Secrets,
  observer: Observer,
): Promise<readonly string[]> {
  const file = savedIn(source)?.file ?? {};
  const cluster = observer.spec.name;
  const found = file['cluster'];
  if (typeof found === 'string' && found !== cluster)
    throw new Refusal(
      REBUILD_ERRORS.otherRepository({ repository: source.repositories[0]?.location ?? '', found, cluster }),
    );
  const nodes = Object.entries(mapAt(file, ['nodes']))
    .map(([name, entry]): Host => ({ name, address: String(isRecord(entry) ? entry['address'] : entry), roles: [] }))
    .filter(({ address }) => isIP(address) !== 0);
  const old = mergeHosts([...knownHosts(secrets), ...nodes]);
  const others = old.filter(({ address }) => !observer.spec.hosts.some((host) => host.address === address));
  const port = Number(mapAt(file, ['postgresql'])['port']) || observer.spec.postgres.port;
  await Promise.all(others.map((host) => checkIsGone(host, port, observer)));
  const mayRun = old.length === 0 || others.length > 0;
  return [
    old.length === 0 && "Warning: the original's machines are unknown, so setup could not check that they are off.",
    mayRun &&
      Date.now() - Date.parse(source.lastWalAt) < RECENT_WAL_MS &&
      'Warning: WAL was archived in the last two minutes. THE ORIGINAL MAY STILL BE RUNNING.',
  ].filter((text) => text !== false);
}

async function checkIsGone(old: Host, postgresPort: number, observer: Observer): Promise<void> {
  const { spec, shellFor } = observer;
  const host = hostLabel(old);
  const witness = restoringNode(spec.hosts);
  const connect = [postgresPort, PORTS.api].map(
    (port) => `timeout 5 bash -c ': </dev/tcp/${old.address}/${port}' && echo ${port} &`,
  );
  const [seen, open] = await Promise.all([
    readFacts(old, observer),
    answerOf(shellFor(witness), `${connect.join('\n')}\nwait`),
  ]);
  const [port] = linesOf(open);
  if ('facts' in seen) {
    if (seen.facts.manifest?.cluster === spec.name && ownSystemId(seen.facts) !== undefined)
      throw new Refusal(REBUILD_ERRORS.originalRuns({ host, cluster: spec.name }));
  } else if (port !== undefined)
    throw new Refusal(REBUILD_ERRORS.originalAnswers({ host, port, witness: witness.name }));
}
