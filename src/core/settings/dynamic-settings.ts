// Every setting of the dynamic configuration (/config in etcd, and bootstrap.dcs). All of them take effect when they change.
// To add one, add an entry here and run `npm run generate`. The entry's name becomes a field of DynamicConfig.
import { isRecord } from '../basics/json-record.ts';
import { CROSS_SITE } from './cross-site-policy.ts';
import { booleanFromWord } from './boolean-word.ts';
import type { Settings } from './declaration.ts';
import { duration, flag, integer, lines, optionalDuration, optionalFlag, seconds } from './dynamic-kinds.ts';
import { LEADER_TTL } from './leader-ttl.ts';
import { PAUSE_TOLERANCE } from './pause-tolerance.ts';
import { integerFromText } from './quantity.ts';
import { note, type SettingMap, type SettingReader, valueOf } from './read-settings.ts';
import { SESSION_MEMORY_LIMIT } from './session-memory.ts';
import { SLOT_SETTINGS } from './slot-settings.ts';
import { STANDBY_CLUSTER } from './standby-section.ts';
import { TIMINGS } from './timings.ts';

export type SynchronousMode = 'off' | 'on' | 'quorum';
/** For diverged WAL that is too large to save. keep: record a summary and discard it. hold: wait for an operator. */
type DivergencePolicy = 'keep' | 'hold';

const NODE_COUNT = integer({
  key: 'synchronous_node_count',
  default: 1,
  min: 1,
  description: 'Number of synchronous standbys that must confirm a commit.',
});

export const DYNAMIC_SETTINGS = {
  ...TIMINGS,
  maximumLagOnFailoverBytes: integer({
    key: 'maximum_lag_on_failover',
    default: 1_048_576,
    min: 0,
    unit: 'bytes',
    description: "A replica that is further behind the leader's last known position is not promoted.",
  }),
  maximumLagOnSyncnodeBytes: integer({
    key: 'maximum_lag_on_syncnode',
    default: -1,
    min: -1,
    unit: 'bytes',
    description: 'A replica that lags by more is not chosen as a synchronous standby. 0 or -1 means no limit.',
  }),
  primaryStartTimeoutMs: seconds({
    key: 'primary_start_timeout',
    aliases: ['master_start_timeout'],
    default: 300,
    min: 0,
    description: 'Time allowed for a crashed primary to recover before a failover. 0 fails over immediately.',
  }),
  primaryStopTimeoutMs: seconds({
    key: 'primary_stop_timeout',
    aliases: ['master_stop_timeout'],
    default: 0,
    min: 0,
    description:
      'In synchronous mode, time allowed for the primary to shut down before it is killed. 0 means one hour. A shutdown that makes no progress for a minute is always killed.',
  }),
  primaryRaceBackoffMs: seconds({
    key: 'primary_race_backoff',
    default: 0,
    min: 0,
    description: 'Time that replicas postpone an election while the former leader still sends them WAL.',
  }),
  synchronousMode: {
    key: 'synchronous_mode',
    types: ['text', 'boolean'],
    default: false,
    description: 'Whether commits wait for standbys: off, on (for named standbys) or quorum (for any of them).',
    read: readSynchronousMode,
  },
  synchronousModeStrict: flag({
    key: 'synchronous_mode_strict',
    default: false,
    description: 'Block commits when no synchronous standby is available, instead of continuing without one.',
  }),
  synchronousNodeCount: { ...NODE_COUNT, read: readNodeCount },
  synchronousCrossSite: CROSS_SITE,
  failsafeMode: flag({
    key: 'failsafe_mode',
    default: false,
    description:
      'Keep the primary running while etcd is unreachable, as long as every member confirms it. New clusters are created with this on.',
  }),
  checkTimeline: flag({
    key: 'check_timeline',
    default: false,
    description: "Do not promote a replica that is on an older timeline than the cluster's.",
  }),
  maxTimelinesHistory: integer({
    key: 'max_timelines_history',
    default: 0,
    min: 0,
    description: 'Number of timeline history entries kept in etcd. 0 keeps all.',
  }),
  ...SLOT_SETTINGS,
  paused: flag({
    key: 'pause',
    default: false,
    description: 'Maintenance mode: no automatic failover, start or restart.',
  }),
  standbyCluster: STANDBY_CLUSTER,
  useSlots: flag({
    key: 'postgresql.use_slots',
    default: true,
    description: 'Keep a physical replication slot for each member.',
  }),
  usePgRewind: flag({
    key: 'postgresql.use_pg_rewind',
    default: false,
    description: 'Use pg_rewind to rejoin a member whose timeline has diverged.',
  }),
  removeDataDirectoryOnRewindFailure: optionalFlag({
    key: 'postgresql.remove_data_directory_on_rewind_failure',
    description:
      'After pg_rewind fails, true deletes the data directory and clones it again, and false waits for an operator. If unset, it is moved aside and cloned again.',
  }),
  removeDataDirectoryOnDivergedTimelines: optionalFlag({
    key: 'postgresql.remove_data_directory_on_diverged_timelines',
    description:
      'If a member has diverged and pg_rewind cannot be used, true deletes the data directory and clones it again, and false waits for an operator. If unset, it is moved aside and cloned again.',
  }),
  /** As written. `serverParameters` decides what PostgreSQL gets. */
  parameters: {
    key: 'postgresql.parameters',
    types: ['map'],
    description: "PostgreSQL parameters. A parameter in a member's file overrides the same one in /config.",
    read: readParameters,
  },
  pgHba: lines({
    key: 'postgresql.pg_hba',
    description: 'The complete contents of pg_hba.conf, as a list of lines. If unset, the file is left alone.',
  }),
  pgIdent: lines({
    key: 'postgresql.pg_ident',
    description: 'The complete contents of pg_ident.conf, as a list of lines. If unset, the file is left alone.',
  }),
  leaderTtlMs: LEADER_TTL,
  pauseToleranceMs: PAUSE_TOLERANCE,
  healthTimeoutMs: duration({
    key: 'kornak.health_timeout',
    default: 5,
    min: 0.5,
    description: 'Time that PostgreSQL may take to answer a health check before it counts as hung.',
  }),
  failoverOnCrash: flag({
    key: 'kornak.failover_on_crash',
    default: true,
    description:
      'Fail over to a synchronous standby when the primary crashes, if that is faster than a restart and pg_rewind can be used, and when its network link stops carrying WAL.',
  }),
  requireStandby: flag({
    key: 'kornak.require_standby',
    default: false,
    description:
      'In synchronous mode, commits wait while there is no synchronous standby. Unlike with synchronous_mode_strict, the primary goes on alone after the first start, a restore, a forced failover or "kornakctl continue-alone", until a standby is back.',
  }),
  replaceSlowStandby: flag({
    key: 'kornak.replace_slow_standby',
    default: false,
    description:
      'Replace a synchronous standby that keeps delaying commits while an equally preferred one is fast. New clusters are created with this on.',
  }),
  reindexOnCollationChange: flag({
    key: 'kornak.reindex_on_collation_change',
    default: true,
    description:
      'If a new C library or ICU affects a collation in use, such a replica serves no reads and is not promoted automatically, and such a primary rejects applications until it has rebuilt the indexes.',
  }),
  lastLeaderWaitMs: optionalDuration({
    key: 'kornak.last_leader_wait',
    description:
      'Time that replicas wait for the last leader after a total outage of an asynchronous cluster. The default is primary_start_timeout. With 0 they do not wait, as in Patroni, and commits that only the last leader has are lost.',
  }),
  maxReadLagMs: optionalDuration({
    key: 'kornak.max_read_lag',
    description:
      "A replica that is further behind gets no new connections on HAProxy's read port. If unset or 0, there is no limit.",
  }),
  sessionMemoryLimit: SESSION_MEMORY_LIMIT,
  preferredSite: {
    key: 'kornak.preferred_site',
    types: ['text'],
    description: 'Move the primary back to this site by a switchover. If unset, the primary stays where it is.',
    read: readPreferredSite,
  },
  preferredSiteDelayMs: duration({
    key: 'kornak.preferred_site_delay',
    default: 300,
    min: 1,
    description:
      'Time that a member of the preferred site must have been streaming before that switchover. It doubles after each failed attempt, up to one hour.',
  }),
  etcdSites: {
    key: 'kornak.etcd_sites',
    types: ['map'],
    description:
      'For each site, a list of its etcd hosts. Doctor and the dashboard need it for hosts that run no member.',
    read: readEtcdSites,
  },
  divergence: {
    key: 'kornak.divergence',
    types: ['text'],
    choices: ['keep', 'hold'],
    default: 'keep',
    description:
      'What to do with diverged WAL that is too large to save: keep only a summary, or hold it until an operator discards it.',
    read: readDivergencePolicy,
  },
  standbyApplicationName: {
    key: 'kornak.standby_application_name',
    types: ['text'],
    choices: ['scoped', 'member'],
    default: 'scoped',
    description:
      "A standby leader's application_name on the source cluster: SCOPE/NAME (scoped) or, as in Patroni, NAME (member). Use member only if no member of the source cluster has the same name. standby_cluster.application_name takes precedence.",
    read: readStandbyApplicationName,
  },
} satisfies Settings;

function readSynchronousMode(reader: SettingReader, key: string): SynchronousMode {
  const value = valueOf(reader, key) ?? false;
  if (typeof value === 'string' && value.toLowerCase() === 'quorum') return 'quorum';
  const on = booleanFromWord(value);
  if (on === undefined) note(reader, key, 'must be on, off or quorum; off is used');
  return on === true ? 'on' : 'off';
}

/** A count below 1 contradicts synchronous mode, so it is rejected instead of corrected. */
function readNodeCount(reader: SettingReader, key: string): number {
  if ((integerFromText(valueOf(reader, key)) ?? 1) < 1) {
    note(reader, key, 'must be at least 1; for asynchronous replication, set synchronous_mode: off', 'rejects');
    return 1;
  }
  return NODE_COUNT.read(reader, key, undefined);
}

function readPreferredSite(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key) ?? '';
  if (typeof value === 'string') return value === '' ? undefined : value;
  note(reader, key, 'must be the name of a site, as text; ignored');
  return undefined;
}

function readEtcdSites(reader: SettingReader, key: string): readonly { site: string; host: string }[] {
  const value = valueOf(reader, key) ?? {};
  const entries = Object.entries(isRecord(value) ? value : {});
  const all = entries.flatMap(([site, hosts]) => [hosts].flat().map((host: unknown) => ({ site, host })));
  const valid = all.flatMap(({ site, host }) => (typeof host === 'string' ? [{ site, host }] : []));
  if (isRecord(value) && valid.length === all.length) return valid;
  note(reader, key, 'must have a list of hosts for each site, such as {north: [10.0.0.14]}; ignored');
  return [];
}

function readParameters(reader: SettingReader, key: string): SettingMap {
  const value = valueOf(reader, key) ?? {};
  if (isRecord(value)) return value;
  note(reader, key, 'must be a map', 'rejects');
  return {};
}

function readDivergencePolicy(reader: SettingReader, key: string): DivergencePolicy {
  const value = valueOf(reader, key) ?? 'keep';
  if (value === 'keep' || value === 'hold') return value;
  // A typo in "hold" must not cause WAL to be discarded.
  note(reader, key, 'must be keep or hold; hold is used');
  return 'hold';
}

function readStandbyApplicationName(reader: SettingReader, key: string): 'scoped' | 'member' {
  const value = valueOf(reader, key) ?? 'scoped';
  if (value === 'scoped' || value === 'member') return value;
  note(reader, key, 'must be scoped or member; scoped is used');
  return 'scoped';
}
