// The dynamic configuration. Setup keeps the values that the cluster file states, and writes its defaults only into a new cluster,
// so that later changes with edit-config or tune stay. It also adds `essentialParameters` wherever they are unset, and replaces its own
// earlier log prefixes.
import { isDeepStrictEqual } from 'node:util';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { siteNames } from '../../core/model/sites.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { KEEPALIVES, serverKeepaliveCount } from '../../features/routing/keepalives.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { extensionParameters } from '../cluster-file/extensions.ts';
import { LIMITS } from '../../features/admin/tune/limits.ts';
import { proposeTuning } from '../../features/admin/tune/propose.ts';
import { leafPaths, mapAt, type Path, valueAt, withValue } from '../cluster-file/setting-paths.ts';
import type { Blueprint } from './blueprint.ts';
import { REQUIRE_STANDBY, statedRequirement, suitsQuorum } from './possible-standbys.ts';
import { ttlForPauseMs } from '../../core/settings/pause-tolerance.ts';
import { TIMINGS } from '../../core/settings/timings.ts';

const MAX_CONNECTIONS = 200;
const MAX_READ_LAG_S = 10;
const SLOT_SYNC_SINCE = 17;
const CONNECTION_CHECK_SINCE = 14;

/** It has no user or database name, because a client chooses those before it logs in, and could forge lines of the log with them. */
const LOG_PREFIX = '%m [%p] %q%h ';
const EARLIER_LOG_PREFIXES: readonly unknown[] = ['%m [%p] %q%u@%d ', '%m [%p] %q%u@%d %h '];

/** For every cluster. Without them, a transaction that came through a dead proxy keeps its locks for two hours. */
function essentialParameters(source: ConfigSource): JsonRecord {
  return {
    tcp_keepalives_idle: KEEPALIVES.idleS,
    tcp_keepalives_interval: KEEPALIVES.intervalS,
    tcp_keepalives_count: KEEPALIVES.count,
    ...(versionOf(source) >= CONNECTION_CHECK_SINCE && { client_connection_check_interval: '2s' }),
  };
}

/** In a running cluster, these would need a restart, or change its logs or its vacuuming. */
const NEW_CLUSTER_PARAMETERS = {
  max_connections: MAX_CONNECTIONS,
  password_encryption: 'scram-sha-256',
  hot_standby_feedback: 'on',
  wal_level: 'logical',
  shared_preload_libraries: 'pg_stat_statements',
  // It would keep the text of statements such as ALTER ROLE ... PASSWORD.
  'pg_stat_statements.track_utility': 'off',
  track_io_timing: 'on',
  log_line_prefix: LOG_PREFIX,
  log_lock_waits: 'on',
  log_min_duration_statement: '1s',
  log_parameter_max_length: 0,
  log_temp_files: '10MB',
};

/** Doctor finds the site of any other etcd member from the node on its host. */
function etcdOnlySites(hosts: ClusterSpec['hosts']): JsonRecord {
  const own = hostsWith('etcd', hosts).filter(({ roles }) => !roles.includes('database'));
  const addressesIn = (site: string): readonly string[] =>
    own.filter((host) => host.site === site).map(({ address }) => address);
  const sites = siteNames(own).map((site) => [site, addressesIn(site)] as const);
  return sites.length === 0 ? {} : { etcd_sites: Object.fromEntries(sites) };
}

function siteConfig({ crossSite, preferredSite }: ClusterSpec['postgres'], hosts: ClusterSpec['hosts']): JsonRecord {
  const kornak = { ...etcdOnlySites(hosts), ...(preferredSite !== undefined && { preferred_site: preferredSite }) };
  return {
    ...(crossSite !== undefined && { synchronous_cross_site: crossSite }),
    ...(Object.keys(kornak).length > 0 && { kornak }),
  };
}

function statedConfig(spec: ClusterSpec): JsonRecord {
  const { postgres, hosts, backup, disk = {}, proxy, pauseToleranceMs } = spec;
  // A single node has no standby. This counts as stated, so that the default returns with the second node.
  const { parameters, synchronousMode = hostsWith('database', hosts).length === 1 ? 'off' : undefined } = postgres;
  const count = serverKeepaliveCount(pauseToleranceMs);
  const forPauses = count > KEEPALIVES.count ? unsetIn(parameters, { tcp_keepalives_count: count }) : {};
  const config = {
    ...(synchronousMode !== undefined && {
      synchronous_mode: synchronousMode === 'quorum' ? 'quorum' : synchronousMode === 'on',
    }),
    ...siteConfig(postgres, hosts),
    postgresql: { parameters: { ...(backup !== undefined && { archive_mode: 'on' }), ...forPauses, ...parameters } },
  };
  const own = {
    // Too few nodes count as stated too, so that the default returns with the third.
    require_standby: statedRequirement(spec),
    max_read_lag: proxy.maxReadLagMs && proxy.maxReadLagMs / 1000,
    pause_tolerance: pauseToleranceMs && pauseToleranceMs / 1000,
    session_memory_limit: postgres.sessionMemoryLimit,
    disk: Object.keys(disk).length === 0 ? undefined : disk,
  };
  return Object.entries(own).reduce<JsonRecord>(
    (map, [key, value]) => (value === undefined ? map : withValue(map, ['kornak', key], value)),
    config,
  );
}

/** max_connections according to the cluster file. */
export function plannedConnections({ postgres }: ClusterSpec): number {
  return Number(postgres.parameters['max_connections']) || MAX_CONNECTIONS;
}

export type ConfigSource = Pick<Blueprint, 'spec' | 'hardware'> &
  Partial<Pick<Blueprint, 'fixed' | 'compressesWal' | 'defaultsToQuorum'>>;

/** 0 if it is not known. */
function versionOf({ spec, fixed }: ConfigSource): number {
  return fixed?.['postgresql.version'] ?? spec.postgres.version ?? 0;
}

/** A standby cannot synchronize slots if the cluster file lowers wal_level or turns the feedback off. */
function slotSyncParameters(source: ConfigSource): JsonRecord {
  const isPrevented = Object.entries(source.spec.postgres.parameters).some(
    ([name, value]) =>
      /^(wal_level|hot_standby_feedback)$/i.test(name) && !/^(logical|on|true|yes|1)$/i.test(String(value)),
  );
  return versionOf(source) < SLOT_SYNC_SINCE || isPrevented ? {} : { sync_replication_slots: 'on' };
}

/** Empty if the default outlasts `pause_tolerance`. */
function ttlFor({ pauseToleranceMs = 0 }: ClusterSpec): JsonRecord {
  const ttl = ttlForPauseMs(pauseToleranceMs) / 1000;
  return ttl > Number(TIMINGS.ttlMs.default) ? { ttl } : {};
}

export function initialConfig(source: ConfigSource): JsonRecord {
  const { spec, hardware } = source;
  // Tuning could slow the clients of an adopted server.
  if (spec.adopt !== undefined) {
    const postgresql = {
      use_pg_rewind: true,
      parameters: unsetIn(spec.postgres.parameters, essentialParameters(source)),
    };
    const hasOwnStandbys = Boolean(spec.postgres.parameters['synchronous_standby_names']);
    const durability = { synchronous_mode: !hasOwnStandbys, kornak: { require_standby: true } };
    const adopted = { ...ttlFor(spec), ...durability, failsafe_mode: true, postgresql };
    return withExtensions(mergePatch(adopted, statedConfig(spec)).value, {}, spec);
  }
  const maxConnections = plannedConnections(spec);
  const tuning =
    hardware === undefined ? [] : proposeTuning({ hardware, workload: spec.postgres.workload, maxConnections });
  const parameters = unsetIn(spec.postgres.parameters, {
    ...essentialParameters(source),
    ...NEW_CLUSTER_PARAMETERS,
    ...slotSyncParameters(source),
    ...(source.compressesWal === true && { wal_compression: 'lz4' }),
    ...Object.fromEntries(tuning.map(({ name, value }) => [name, value])),
  });
  const isQuorum = source.defaultsToQuorum ?? suitsQuorum(spec);
  const defaults = {
    ...ttlFor(spec),
    synchronous_mode: isQuorum ? 'quorum' : true,
    ...(siteNames(hostsWith('database', spec.hosts)).length > 1 && { synchronous_cross_site: 'prefer_remote' }),
    failsafe_mode: true,
    kornak: {
      require_standby: true,
      max_read_lag: MAX_READ_LAG_S,
      carry_logical_slots: true,
      disk: { drop_unarchived_wal: true },
    },
    postgresql: { use_pg_rewind: true, parameters },
  };
  const limited = LIMITS.reduce<JsonRecord>((map, { name, value }) => withValue(map, name.split('.'), value), defaults);
  return withExtensions(mergePatch(limited, statedConfig(spec)).value, {}, spec);
}

/** Adds what the extensions need, and `current` would still lack after `patch`. */
function withExtensions(patch: JsonRecord, current: JsonRecord, { extensions }: ClusterSpec): JsonRecord {
  const parameters = extensionParameters(extensions, parametersIn(mergePatch(current, patch).value));
  return Object.keys(parameters).length === 0 ? patch : mergePatch(patch, { postgresql: { parameters } }).value;
}

export function statedKeys(spec: ClusterSpec): readonly Path[] {
  return leafPaths(statedConfig(spec));
}

/** The merge patch for /config, empty if nothing changes. */
export function configPatch(current: JsonRecord, blueprint: ConfigSource & Pick<Blueprint, 'dynamicKeys'>): JsonRecord {
  const stated = withLogPrefix(statedPatch(current, blueprint), current, blueprint.spec);
  return withExtensions(withEssentials(stated, current, blueprint), current, blueprint.spec);
}

/** A prefix that the file states is the user's, and so is that of an adopted server. */
function withLogPrefix(patch: JsonRecord, current: JsonRecord, { adopt, postgres }: ClusterSpec): JsonRecord {
  if (adopt !== undefined || !EARLIER_LOG_PREFIXES.includes(parametersIn(current)['log_line_prefix'])) return patch;
  const parameters = unsetIn(postgres.parameters, { log_line_prefix: LOG_PREFIX });
  return Object.keys(parameters).length === 0 ? patch : mergePatch(patch, { postgresql: { parameters } }).value;
}

/** Adds the essential parameters that `current` would still lack after `patch`. */
export function withEssentials(patch: JsonRecord, current: JsonRecord, source: ConfigSource): JsonRecord {
  const missing = unsetIn(parametersIn(mergePatch(current, patch).value), essentialParameters(source));
  return Object.keys(missing).length === 0 ? patch : mergePatch(patch, { postgresql: { parameters: missing } }).value;
}

/** The changes that the cluster file asks for. A key that it no longer states returns to its default. */
export function statedPatch(current: JsonRecord, blueprint: ConfigSource & Pick<Blueprint, 'dynamicKeys'>): JsonRecord {
  const wanted = initialConfig(blueprint);
  let patch: JsonRecord = {};
  // A cluster that has never had this setting gets it only from the file, whatever becomes of its nodes.
  const isUnset =
    blueprint.spec.postgres.requiresStandby === undefined && valueAt(current, REQUIRE_STANDBY) === undefined;
  for (const path of blueprint.dynamicKeys) {
    if (isUnset && isDeepStrictEqual(path, REQUIRE_STANDBY)) continue;
    const value = valueAt(wanted, path) ?? null;
    if (mergePatch(current, withValue({}, path, value)).changed) patch = withValue(patch, path, value);
  }
  return patch;
}

export function parametersIn(config: JsonRecord): JsonRecord {
  return mapAt(config, ['postgresql', 'parameters']);
}

/** PostgreSQL ignores the letter case of a parameter's name. */
function unsetIn(parameters: JsonRecord, defaults: JsonRecord): JsonRecord {
  const names = new Set(Object.keys(parameters).map((name) => name.toLowerCase()));
  return Object.fromEntries(Object.entries(defaults).filter(([name]) => !names.has(name)));
}
