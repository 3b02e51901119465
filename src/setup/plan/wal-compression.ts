// Whether a cluster compresses its WAL by default. A PostgreSQL that was built without lz4 can neither start with that setting nor replay such WAL.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import type { Problem } from '../../errors/problem.ts';
import { hostLabel, hostsWith, isSameHost } from '../cluster-file/cluster-spec.ts';
import { valueAt } from '../cluster-file/setting-paths.ts';
import { type HostFacts, memberConfig, type ObservedHost, ownData } from '../observe/facts.ts';
import { parametersIn } from '../render/dynamic-config.ts';
import type { Preflight } from './preflight.ts';

const LZ4_SINCE = 15;
const SETTING = ['postgresql', 'parameters', 'wal_compression'];

/** True for a new cluster whose nodes are all known to have lz4. Later plans repeat that first decision. */
export function compressesWal(preflight: Preflight): boolean {
  const { spec, fixed, observation } = preflight;
  const seen = [...observation.hosts, ...observation.leaving];
  if (seen.some(({ facts }) => memberConfig(facts) !== undefined)) return seen.some(({ facts }) => hasDefault(facts));
  const isNew = !observation.wasCreated && (spec.adopt ?? spec.rebuild ?? observation.cluster) === undefined;
  if (!isNew || fixed['postgresql.version'] < LZ4_SINCE) return false;
  return hostsWith('database', spec.hosts).every((node) =>
    observation.hosts.some((host) => isSameHost(host, node) && hasLz4(host, preflight) === true),
  );
}

/** For each node that is about to get a PostgreSQL without lz4, if `config` uses it. */
export function lz4Problems(preflight: Preflight, config: JsonRecord = {}): readonly Problem[] {
  const version = preflight.fixed['postgresql.version'];
  const usesLz4 = Object.entries(parametersIn(config)).some(
    ([name, value]) => name.toLowerCase() === 'wal_compression' && String(value).toLowerCase() === 'lz4',
  );
  if (!usesLz4) return [];
  return hostsWith('database', preflight.observation.hosts)
    .filter((host) => ownData(host.facts)?.version !== version && hasLz4(host, preflight) === false)
    .map((host) => PREFLIGHT_ERRORS.lacksLz4({ host: hostLabel(host), name: `postgresql-${version}` }));
}

/** The member's file has the value from setup, and not from the cluster file. */
function hasDefault(facts: HostFacts | undefined): boolean {
  const isStated = facts?.manifest?.dynamicKeys.some((path) => path.join() === SETTING.join()) === true;
  return !isStated && valueAt(memberConfig(facts) ?? {}, ['bootstrap', 'dcs', ...SETTING]) === 'lz4';
}

/** Judges the package that apt would install, or else the installed one. Undefined if neither is known. */
function hasLz4({ address, facts }: ObservedHost, { fixed, probes }: Preflight): boolean | undefined {
  const name = `postgresql-${fixed['postgresql.version']}`;
  return probes.get(address)?.usesLz4?.get(name) ?? facts.usesLz4?.get(name);
}
