// A healthy cluster as doctor measures it, and for each condition a change that causes it. a is the primary, and b its synchronous standby.
import { memberStatusFrom } from '../../src/client/members/status.ts';
import type { StoredEvent } from '../../src/core/explain/failover-chain.ts';
import type { ClusterView, KornakCapabilities, MemberData } from '../../src/core/model/cluster.ts';
import type { JsonRecord } from '../../src/core/basics/json-record.ts';
import type { OperationRecord } from '../../src/core/operations/record.ts';
import { DUMP_ERRORS } from '../../src/errors/features/dump.ts';
import { BACKUP_ERRORS } from '../../src/errors/features/backup.ts';
import type { Problem } from '../../src/errors/problem.ts';
import { emptyStatus } from '../../src/features/backup/report.ts';
import type { BackupEntry, BackupStatus, RunRecord } from '../../src/features/repository/status.ts';
import type { ChecksumRecord } from '../../src/features/checksums/record.ts';
import type { ConditionName } from '../../src/features/health/catalog.ts';
import type { EndpointHealth } from '../../src/features/health/etcd/etcd-health.ts';
import type { HolderFacts } from '../../src/features/health/facts/holders.ts';
import type { SchemaFacts } from '../../src/features/health/facts/schema-scan.ts';
import type { HbaRule, Inspection, VirtualIpFacts } from '../../src/features/health/facts/inspection.ts';
import type { DiskFacts, MemberFacts, PostgresFacts } from '../../src/features/health/facts/member-facts.ts';
import type { WorkloadFacts } from '../../src/features/health/facts/workload.ts';
import { type History, membersFrom, type MemberSnapshot, type Snapshot } from '../../src/features/health/snapshot.ts';
import type { EndpointStatus } from '../../src/features/probe/status.ts';
import type { ProxyStatus } from '../../src/features/routing/status.ts';
import { alertSettings, healthyView, NOW_MS } from './alert-builders.ts';
import { at, configKey, member, syncOf } from './core-builders.ts';
import { NO_SLOT_RECORD, type SlotRecord } from '../../src/core/model/slot-record.ts';

const GB = 2 ** 30;
const NAMES = ['a', 'b', 'c'] as const;

/** Each part is merged into the healthy one. */
interface MemberChange {
  readonly key?: Partial<MemberData>;
  readonly status?: JsonRecord;
  readonly facts?: Partial<MemberFacts>;
  readonly postgres?: Partial<PostgresFacts>;
  readonly workload?: Partial<WorkloadFacts>;
  readonly inspection?: Partial<Inspection>;
  readonly virtualIp?: Partial<VirtualIpFacts>;
  readonly endpoint?: Partial<EndpointHealth>;
  readonly proxy?: Partial<ProxyStatus>;
  readonly more?: Partial<MemberSnapshot>;
  /** Its key has expired. */
  readonly isGone?: true;
}

export interface Change extends Partial<Record<(typeof NAMES)[number], MemberChange>> {
  readonly config?: object;
  readonly view?: Partial<ClusterView>;
  readonly alarms?: readonly string[];
  readonly backup?: Partial<BackupStatus>;
  readonly history?: Partial<History>;
  readonly more?: Partial<Snapshot>;
}

/** The state of each host's PgBouncer, as the client probe reports it. */
function probed(...states: readonly EndpointStatus['state'][]): Change {
  const failure = { hop: 'pgbouncer', code: 'KN0594', message: 'the login failed', hint: 'repair it' } as const;
  const endpoints = states.map((state, index): EndpointStatus => {
    const host = NAMES[index] ?? '';
    return { kind: 'pool', host, address: `${host}:6432`, state, ...(state !== 'ok' && { failure }) };
  });
  return { more: { clientProbe: { prober: 'b', endpoints } } };
}

/** The records of a, b and c, as a knows them. By default, a pass has just found no damage. */
export function checksumPasses(...changes: readonly Partial<ChecksumRecord>[]): Change {
  const clean = { version: 1, directory: '', since_ms: 0, interval_ms: 1e9, verified_ms: NOW_MS, damaged: [] } as const;
  return { a: { more: { checksums: NAMES.map((name, index) => ({ ...clean, member: name, ...changes[index] })) } } };
}

function recordedSlots(record: Partial<SlotRecord>): Change {
  return { view: { slots: { value: { ...NO_SLOT_RECORD, ...record }, revision: 1 } } };
}

const SAME_RELEASE: MemberChange = { key: { kornak: { protocol: 1, can: [], release: '1.2.3' } } };

export const CALM: WorkloadFacts = {
  connections: { limit: 100, used: 89, idle: 80, idle_in_transaction: 0, waiting_for_lock: 0, top_user: 'app' },
  fullest_limit: null,
  lock_queues: [],
  lock_queue: null,
  oldest_transaction: null,
  longest_idle_transaction: null,
  oldest_prepared: null,
  oldest_xid: { database: 'shop', age: 200e6 },
  oldest_multixact: { database: 'shop', age: 400e6 },
  multixact_members_percent: 55,
  vacuum_holder: null,
  checksum_failures: [],
};

/** The part of an inspection that describes the host, with nothing to report. */
export const PLAIN_HOST = {
  is_from_setup: false,
  alert_channels: 1,
  platform: { distribution: null, node_version: '99.0.0' },
  known_faults: [],
  is_firewall_missing: false,
  has_unprivileged_hooks: false,
  fenced_hosts: [],
};

const inDays = (days: number): string => new Date(NOW_MS + days * 86_400_000).toISOString();
const urlOf = (name: string): string => `https://${name}:8008/patroni`;
const API = { listen: ':8008', is_authenticated: true, has_default_access: false, is_tls: true, verifies_peers: true };
const LISTING = { repository: '', stanza: '', encrypted: false, backups: [], restorable: [], gaps: [] };
const disk = (freeGb: number): DiskFacts => ({
  path: '/data',
  uses: ['data', 'wal'],
  total_bytes: 100 * GB,
  free_bytes: freeGb * GB,
});
const wal = (maxGb: number) => ({ max_bytes: maxGb * GB, min_bytes: 0, size_bytes: GB, segment_bytes: 2 ** 24 });
const backupAt = (days: number) => ({ label: 'F', finished_at: inDays(days) }) as BackupEntry;

function measured(name: string, change: MemberChange): MemberSnapshot {
  const document =
    name === 'a'
      ? {
          role: 'primary',
          xlog: { location: 1e9 },
          replication: [{ application_name: 'b', state: 'streaming', sync_state: 'sync' }],
        }
      : { role: 'replica', xlog: { replayed_location: 1e9 }, replication_state: 'streaming' };
  const postgres = {
    is_in_recovery: name !== 'a',
    replication: [],
    slots: [],
    archiver: {},
    wal: wal(4),
    has_imports: false,
    has_temp_file_limit: true,
    listed_senders: [{ name: 'b', pid: 70, client_addr: '10.0.0.2', slot: 'b' }],
    ...change.postgres,
  };
  const facts: MemberFacts = {
    member: name,
    clock_ms: NOW_MS,
    disks: [disk(50)],
    dropped_wal: null,
    archive_backlog: {},
    certificates: [],
    postgres: postgres as PostgresFacts,
    postgres_error: null,
    workload: { ...CALM, ...change.workload },
    ...change.facts,
  };
  const virtualIp = {
    address: '10.0.0.9',
    hosts: NAMES,
    error: null,
    is_held: name === 'a',
    is_keepalived_stopped: false,
  };
  return {
    name,
    facts,
    etcdError: null,
    clock: { minMs: 0, maxMs: 1 },
    status: memberStatusFrom({ state: 'running', timeline: 1, ...document, ...change.status }),
    virtualIp: { ...virtualIp, ...change.virtualIp },
    inspection: {
      facts,
      thresholds: null,
      agent_version: '1',
      config_file: '/etc/kornak/kornak.yml',
      superuser: { username: 'postgres', password_file: null },
      api: API,
      hba: null,
      other_services: [],
      older_debian_clusters: [],
      has_setup_etcd: false,
      inspection_copy: null,
      unmanaged_primaries: [],
      ...PLAIN_HOST,
      ...change.inspection,
    },
    ...change.more,
  };
}

const LIMITS = { disk: { reserve: 'auto' }, session_memory_limit: 'auto' };

export function snapshotAfter(change: Change): Snapshot {
  const present = NAMES.filter((name) => change[name]?.isGone !== true);
  const keyFor = (name: (typeof NAMES)[number]) =>
    member(name, {
      apiUrl: urlOf(name),
      timeline: 1,
      xlogLocation: at(1e9),
      ...(name === 'a' ? { role: 'primary' } : { replicationState: 'streaming' }),
      ...change[name]?.key,
    });
  const view = healthyView({
    members: present.map(keyFor),
    config: configKey({ synchronous_mode: true, kornak: LIMITS, ...change.config }),
    sync: { value: syncOf('a', ['b'], 0), revision: 1 },
    status: { optime: at(1e9), slots: {}, retainSlots: NAMES },
    ...change.view,
  });
  const endpoints = NAMES.map((name): EndpointHealth => ({
    url: `https://${name}:2379`,
    state: 'healthy',
    error: null,
    member_id: name,
    version: '3.5',
    latency_ms: 1,
    size_bytes: 1,
    in_use_bytes: 1,
    quota_bytes: 100,
    revision: 9,
    compact_revision: 0,
    ...change[name]?.endpoint,
  }));
  const proxies = NAMES.map((router): ProxyStatus => ({
    kind: 'haproxy',
    router,
    address: '/s',
    state: 'ok',
    writesTo: 'a',
    ...change[router]?.proxy,
  }));
  return {
    cluster: 'shop',
    nowMs: NOW_MS,
    limits: alertSettings(),
    view,
    members: membersFrom(
      view,
      present.map((name) => measured(name, change[name] ?? {})),
    ),
    roster: NAMES.map((name) => ({ name, apiUrl: urlOf(name), isForgotten: false })),
    etcd: { has_quorum: true, member_count: 3, alarms: change.alarms ?? [], endpoints },
    certificates: [],
    routing: { primary: 'a', proxies },
    backup: {
      ...emptyStatus('a'),
      configured: true,
      listing: LISTING,
      last_backup: backupAt(0),
      last_attempt: { ...FAILED, ok: true },
      ...change.backup,
    },
    ...change.more,
  };
}

const FAILED: RunRecord = { ok: false, member: 'a', started_at: '', finished_at: '', duration_ms: 1 };
const SESSION = {
  pid: 7,
  user: 'app',
  database: 'shop',
  application: null,
  state: 'active',
  transaction_seconds: 4000,
  state_seconds: 4000,
};
const BROKEN: MemberChange = { key: { replicationState: undefined }, status: { replication_state: undefined } };
const SILENT: MemberChange = { more: { status: undefined, why: 'EHOSTUNREACH' } };
const NO_ADDRESS: MemberChange = { virtualIp: { error: 'EHOSTUNREACH', is_held: false } };
export const DEAD_MACHINE: MemberChange = {
  isGone: true,
  endpoint: { state: 'unreachable', error: 'EHOSTUNREACH' },
  proxy: { state: 'offline' },
};

const load = (workload: Partial<WorkloadFacts>): Change => ({ a: { workload } });
const facts = (more: Partial<MemberFacts>): Change => ({ c: { facts: more } });
const inspection = (more: Partial<Inspection>): Change => ({ c: { inspection: more } });
const publishes = (more: Partial<KornakCapabilities>): MemberChange => ({
  key: { kornak: { protocol: 1, can: [], ...more } },
});
const problems = ({ code }: Pick<Problem, 'code'>) => ({
  problems: [{ code, message: 'it failed', hint: 'repair it' }],
});
const sites = (a: string, b: string, c?: string): Change => ({
  a: { key: { site: a } },
  b: { key: { site: b } },
  c: { key: { site: c } },
});
const event = (kind: string): StoredEvent => ({
  kind,
  member: 'a',
  wallMs: NOW_MS,
  wallAt: '',
  rule: '',
  text: kind,
  evidence: { previous: 'b' },
});

export function holders(more: Partial<HolderFacts>, unreadBytes = 0): MemberChange {
  const queue = { bytes: unreadBytes, max_bytes: 8 * GB, stuck_listener: SESSION };
  return {
    facts: { holders: { oldest_snapshot: null, idle_snapshot: null, horizons: [], notify_queue: queue, ...more } },
  };
}

export function inSchema(more: Partial<SchemaFacts>): Change {
  return { a: { facts: { schema: { sequences: [], invalid_indexes: [], unchecked: [], errors: [], ...more } } } };
}

function sequenceAt(percent: number): Change {
  const named = { database: 'shop', oid: 1, name: 'public.s', limit: '100', is_descending: false, columns: [] };
  return inSchema({ sequences: [{ ...named, last_value: String(percent), own_percent: percent, percent }] });
}

export function machineUse(length: number, cpu: number, memory: number, sessions = 4): Change {
  const minutes = Array.from({ length }, () => ({ cpu_percent: cpu, memory_percent: memory, cpu_sessions: sessions }));
  return facts({ trends: { minutes, cores: 2 } });
}

export function slot(gb: number, status = 'reserved', more: object = {}): Change {
  const row = {
    name: 'cdc',
    type: 'physical',
    plugin: null,
    database: null,
    is_active: false,
    is_temporary: false,
  } as const;
  return {
    a: { postgres: { slots: [{ ...row, xmin_age: null, wal_status: status, retained_bytes: gb * GB, ...more }] } },
  };
}

function hba(more: Partial<HbaRule>): Change {
  const rule = {
    line: 1,
    type: 'hostssl',
    databases: [],
    users: [],
    address: '10.0.0.0',
    netmask: null,
    method: 'md5',
  };
  return inspection({ hba: { file: '/hba', source: 'member', rules: [{ ...rule, error: null, ...more }] } });
}

function operation(more: Partial<OperationRecord>): Change {
  const record = { version: 1, id: '1', kind: 'restore', member: 'a', state: 'running', started_at: '' } as const;
  return { more: { operations: [{ ...record, requested_by: 'alice', excludes: [], ...more }] } };
}

export const CAUSES: Readonly<Record<ConditionName, Change>> = {
  etcd_corrupt: { alarms: ['CORRUPT'] },
  etcd_unreachable: { c: { more: { etcdError: 'refused' } } },
  etcd_full: { alarms: ['NOSPACE'] },
  etcd_quota: { c: { endpoint: { size_bytes: 80 } } },
  etcd_member_down: { c: { endpoint: { state: 'unreachable' } } },
  etcd_slow: { c: { endpoint: { latency_ms: 300 } } },
  etcd_compaction: { a: { endpoint: { revision: 10_000 } } },
  no_primary: { a: { isGone: true }, view: { leader: undefined } },
  member_isolated: { a: SILENT, b: SILENT, history: { observer: 'c' } },
  dns_failing: {
    history: { observer: 'c', unresolved: [{ member: 'a', host: 'a', why: 'EAI_AGAIN', isRemembered: true }] },
  },
  postgres_crashed: facts({ crashes: [{ at_ms: NOW_MS, process: 'server process', pid: 7, signal: 11 }] }),
  work_suspended: facts({ suspended_work: [{ id: '1f', work: 'ANALYZE of t', member: 'a', at_ms: NOW_MS }] }),
  unlogged_tables: inspection({
    unlogged_tables: { count: 1, largest: [{ database: 'shop', name: 'public.carts', bytes: 8192 }], unchecked: [] },
  }),
  multiple_primaries: { c: { key: { role: 'primary' }, status: { role: 'primary' } } },
  failover: {
    view: { history: { value: [{ timeline: 1, lsn: at(5), reason: '', at: inDays(0), newLeader: 'a' }], revision: 1 } },
    history: { events: () => [event('leader.acquired'), event('postgres.promoted')] },
  },
  failover_after_pause: {
    more: {
      events: [
        { ...event('leader.suspected'), evidence: { silentMs: 2_000 } },
        { ...event('leader.acquired'), evidence: { previous: 'b', manner: 'revoked' } },
        { ...event('leader.lost'), member: 'b' },
      ],
    },
  },
  restored: {
    view: { restore: { value: { restored: {} }, revision: 1 } as never },
    history: { events: () => [event('restore.finished')] },
  },
  operation_forgotten: operation({ state: 'interrupted', recovery: 'resume it', ended_at: '2020-01-01T00:00:00Z' }),
  operation_unfinished: operation({ state: 'interrupted', recovery: 'resume it' }),
  machines_fenced: { a: { inspection: { fenced_hosts: ['d'] } } },
  operation_running: operation({}),
  paused_too_long: { config: { pause: true }, history: { pausedMs: 7_200_000 } },
  maintenance_mode: { config: { pause: true }, history: { pausedMs: 7_199_000 } },
  checks_incomplete: { more: { skipped: [{ subject: 'backups', reason: 'HTTP 401' }] } },
  queries_failed: facts({ query_errors: ['collations: lock timeout'] }),
  no_alert_channel: inspection({ alert_channels: 0 }),
  warnings_not_sent: Object.fromEntries(NAMES.map((name) => [name, { inspection: { sends_only_critical: true } }])),
  primary_unhealthy: { a: publishes({ unfit: 'readOnly' }) },
  member_down: { c: DEAD_MACHINE },
  member_starting: { c: { key: { state: 'creating replica' }, status: { state: 'creating replica' } } },
  monitoring_refused: facts({ postgres: null, workload: undefined, postgres_error: 'wrong password' }),
  postgres_slow: facts({ postgres: null, workload: undefined, postgres_timeout_ms: 2500 }),
  commits_blocked: load({ blocked_commits: { count: 3, seconds: 12, since: '' } }),
  no_replica_streaming: { config: { synchronous_mode: false }, b: BROKEN, c: BROKEN },
  no_sync_standby: { a: { status: { replication: [] } } },
  sync_degraded: { config: { synchronous_node_count: 2 } },
  standby_name_reused: {
    a: { postgres: { listed_senders: [{ name: 'b', pid: 71, client_addr: '10.0.0.9', slot: null }] } },
  },
  replica_lagging: { c: { key: { xlogLocation: at(1) }, status: { xlog: { replayed_location: 1 } } } },
  replay_paused: { c: { status: { xlog: { replayed_location: 1e9, paused: true } } } },
  volume_missing: { c: publishes({ unfit: 'failing', concerns: [{ kind: 'volume', detail: '/big is missing' }] }) },
  tablespace_unhealthy: { a: publishes({ concerns: [{ kind: 'tablespace', detail: '/big is slow' }] }) },
  reloads_ignored: { b: publishes({ concerns: [{ kind: 'reload', detail: '/data/a.conf, line 1: syntax error' }] }) },
  primary_incompatible: { a: publishes({ concerns: [{ kind: 'collation', detail: 'version 2, not 1' }] }) },
  replica_incompatible: { c: publishes({ concerns: [{ kind: 'library', detail: 'postgis-3 is not installed' }] }) },
  shared_memory_lost: { a: publishes({ concerns: [{ kind: 'restarted', detail: 'its shared memory was removed' }] }) },
  login_refused: {
    c: publishes({
      refusedLogins: [
        { purpose: 'rewind', server: 'a', user: 'rw', database: 'postgres', cause: 'hba', detail: 'no entry' },
      ],
    }),
  },
  no_candidate: { b: { key: { tags: { nofailover: true } }, status: { tags: { nofailover: true } } } },
  sync_not_remote: { ...sites('east', 'east', 'west'), config: { synchronous_cross_site: 'prefer_remote' } },
  site_unknown: sites('east', 'east'),
  site_loss: sites('east', 'east', 'west'),
  connections_exhausted: load({ connections: { ...CALM.connections, used: 100 } }),
  connections_high: load({ connections: { ...CALM.connections, used: 90 } }),
  lock_queue: load({
    lock_queues: [{ waiting: 5, wait_seconds: 9, seen_seconds: 9, blocker: SESSION, is_blocker_prepared: false }],
  }),
  lock_table_filling: load({ lock_table: { used: 90, limit: 100, holder: SESSION, held: 80, held_advisory: 80 } }),
  idle_transaction: load({ longest_idle_transaction: SESSION }),
  long_transaction: load({ oldest_transaction: SESSION }),
  prepared_transaction: load({ oldest_prepared: { gid: 'g', owner: 'app', database: 'shop', seconds: 601, total: 1 } }),
  vacuum_held_back: { c: holders({ oldest_snapshot: SESSION }) },
  notify_queue: { a: holders({}, GB) },
  sequence_limit: sequenceAt(75),
  sequence_limit_imminent: sequenceAt(95),
  invalid_index: inSchema({
    invalid_indexes: [{ database: 'shop', name: 'public.i', table: 'public.t', is_unique: true, is_leftover: false }],
  }),
  requests_failing: {
    a: {
      facts: {
        trends: {
          minutes: [],
          cores: 2,
          trouble: { since_ms: NOW_MS, symptom: '9 requests a second fail', cause: 'A lock blocked 9 sessions.' },
        },
      },
    },
  },
  always_failing: {
    a: {
      facts: {
        trends: {
          minutes: [],
          cores: 2,
          breakages: [
            { since_ms: NOW_MS, failures: 3, query: 'SELECT ?', database: 'shop', cause: 'It fails.', hint: '' },
          ],
        },
      },
    },
  },
  application_silent: {
    a: {
      facts: {
        trends: {
          minutes: [],
          cores: 2,
          silences: [{ user: 'app', database: 'shop', since_ms: NOW_MS, work_per_s: 20 }],
        },
      },
    },
  },
  cpu_exhausted: machineUse(15, 99, 50),
  cpu_busy: machineUse(1, 99, 50),
  memory_exhausted: machineUse(15, 50, 97),
  proxy_failing: { c: { proxy: { writesTo: 'b' } } },
  proxy_offline: { c: { proxy: { state: 'offline' } } },
  proxy_full: { c: { proxy: { clientLimit: 2000, clientsUsedPercent: 100 } } },
  proxy_clients_high: { c: { proxy: { clientLimit: 2000, clientsUsedPercent: 90 } } },
  pool_queue: { c: { proxy: { kind: 'pgbouncer', waiting: 1, longestWaitSeconds: 5 } } },
  writes_failing: probed('failing', 'failing'),
  endpoint_failing: probed('ok', 'failing'),
  probe_incomplete: probed('ok', 'new'),
  virtual_ip_down: { a: NO_ADDRESS, b: NO_ADDRESS, c: NO_ADDRESS },
  virtual_ip_unreachable: { c: NO_ADDRESS },
  virtual_ip_duplicate: { c: { virtualIp: { is_held: true } } },
  keepalived_stopped: { c: { virtualIp: { is_keepalived_stopped: true } } },
  disk_full: facts({ disks: [disk(5)] }),
  disk_filling: facts({ disks: [disk(15)] }),
  wal_not_archived: facts({
    archive_backlog: { lost: { first: '00000002.history', last: '00000002.history', count: 1, at_ms: NOW_MS } },
  }),
  wal_dropped: facts({ dropped_wal: { file: '000000010000000000000007', at_ms: NOW_MS } }),
  one_named_standby: {
    config: { kornak: { ...LIMITS, require_standby: true } },
    a: SAME_RELEASE,
    b: SAME_RELEASE,
    c: SAME_RELEASE,
  },
  limits_unset: { a: { postgres: { has_temp_file_limit: false } } },
  wal_exceeds_disk: { c: { postgres: { wal: wal(52) } } },
  disk_forecast: facts({
    trends: {
      minutes: [],
      cores: 2,
      growth: {
        observed_ms: 6e8,
        disks: [{ path: '/data', total_bytes: 1e11, free_bytes: 5e10, bytes_per_day: 5e9, full_at_ms: NOW_MS + 864e6 }],
        tables: [{ database: 'shop', table: 'public.events', bytes: 4e10, grown_bytes: 3e10 }],
      },
    },
  }),
  slot_filling_disk: slot(51),
  slot_retention: slot(3),
  slot_lost: slot(0, 'lost'),
  slot_abandoned: slot(0, 'reserved', { xmin_age: 2e7 }),
  import_stalled: facts({
    imports: [
      { database: 'shop', source: 'old/shop', phase: 'following', needs_comparison: false, trouble: 'it stopped' },
    ],
  }),
  slot_inactive: slot(1),
  slot_gap: recordedSlots({ gaps: [{ name: 'feed', cause: 'invalidated', at: '', isAccepted: false }] }),
  slot_gap_possible: recordedSlots({ gaps: [{ name: 'feed', cause: 'ahead', at: '', isAccepted: false }] }),
  slot_consumer_away: recordedSlots({ slots: [{ name: 'feed', database: 'app', plugin: 'pgoutput', idleAt: at(1) }] }),
  slot_not_carried: { a: publishes({ slots: { uncarried: ['feed'] } }) },
  slot_not_ready: { a: publishes({ slots: { carried: ['feed'] } }) },
  archiving_failing: {
    a: { postgres: { archiver: { is_failing: true, waiting_files: 1, last_failed_at: '' } as never } },
  },
  inspection_copy: inspection({ inspection_copy: '/copy' }),
  unreadable_file: inspection({ unreadable_files: ['/data/pg_hba.conf.bak'] }),
  unwritable_directory: inspection({ unwritable_directories: ['/data/old'] }),
  set_aside_copy: inspection({ set_aside: [{ path: '/data.failed', since_ms: 0, bytes: GB }] }),
  wal_at_risk: { c: publishes({ wal: { state: 'ahead' } }) },
  wal_unchecked: { c: publishes({ walUnchecked: true }) },
  wraparound_imminent: load({ multixact_members_percent: 86 }),
  wraparound: load({ multixact_members_percent: 71 }),
  checksum_failure: load({ checksum_failures: [{ database: null, count: 1, seconds_ago: 9 }] }),
  checksums_overdue: checksumPasses({ verified_ms: 0 }),
  checksums_off: checksumPasses({ lacks_checksums: true }),
  collation_mismatch: facts({
    collations: { libc: '2', icu: null, mismatches: [{ database: 'shop', recorded: '1', actual: '2' }] },
  }),
  library_unloadable: facts({ library_errors: ['could not load library "/lib/plpgsql.so"'] }),
  security_update_overdue: facts({
    updates: { security: [{ name: 'libc6', installed: '1', available: '2', seconds: 7e5 }], reboot_seconds: 6e5 },
  }),
  reboot_overdue: facts({
    updates: { security: [{ name: 'libc6', installed: '1', available: '2', seconds: 6e5 }], reboot_seconds: 7e5 },
  }),
  update_stopped: operation({ kind: 'host update', detail: 'b', state: 'failed', recovery: 'repair b' }),
  window_skipped: facts({ updates: { security: [], reboot_seconds: null, window: { missed: 2, would_lose: false } } }),
  updates_installed: facts({
    updates: {
      security: [],
      reboot_seconds: null,
      window: { missed: 1, would_lose: false, summary: { round: 'r', text: 'the window updated a', seconds: 5 } },
    },
  }),
  subscription_failing: {
    a: { facts: { failing_subscriptions: [{ name: 'feed', database: 'shop', is_disabled: false, error: 'no' }] } },
  },
  subscription_unsafe: {
    a: { facts: { unsafe_subscriptions: [{ name: 'feed', database: 'shop', synchronous_commit: 'off' }] } },
  },
  settings_differ: {
    a: { inspection: { altered_settings: { work_mem: '32MB', archive_command: null } } },
    b: { inspection: { altered_settings: {} } },
  },
  outdated_binary: facts({ outdated_programs: [{ program: 'etcd', path: '/etcd' }] }),
  foreign_timeline: { backup: problems(BACKUP_ERRORS.foreignTimeline) },
  archive_held: { backup: problems(BACKUP_ERRORS.archiveHeld) },
  archiving_off: {
    backup: {
      members: [{ name: 'a', problem: BACKUP_ERRORS.ownArchiving({ setting: 'archive_command', source: 'a file' }) }],
    },
  },
  archive_gap: {
    backup: { ...problems(BACKUP_ERRORS.walMissing), listing: { ...LISTING, gaps: [{ is_covered: false } as never] } },
  },
  repository_failing: {
    backup: {
      second: {
        ...emptyStatus('a'),
        ...problems(BACKUP_ERRORS.suspended),
        last_backup: backupAt(-3),
        max_age_seconds: 8 * 86_400,
        suspension: { since: inDays(0), first_missing: '000000010000000000000007' },
      },
    },
  },
  backup_unusable: { backup: { problems: [BACKUP_ERRORS.noBackup()], last_backup: null, last_attempt: FAILED } },
  backup_overdue: { backup: { last_backup: backupAt(-9) } },
  backup_too_old: { backup: { last_backup: backupAt(-2) } },
  feature_host_failing: { a: publishes({ featureHostFailure: 'signal SIGKILL' }) },
  backup_stalled: { backup: problems(BACKUP_ERRORS.stalled) },
  kept_backup_lost: { backup: problems(BACKUP_ERRORS.keptLost) },
  kept_backup_at_risk: { backup: problems(BACKUP_ERRORS.marksUnreadable) },
  expiry_failing: { backup: problems(BACKUP_ERRORS.retentionOverdue) },
  drill_failed: { backup: { last_drill: FAILED } },
  dump_failed: {
    more: { lastDump: { last_success_at: null, problem: DUMP_ERRORS.dumpFailed({ what: 'shop', detail: 'full' }) } },
  },
  full_backup_missed: {
    backup: { full_due_at: '2000-01-01T00:00:00Z', last_backup: { ...backupAt(0), type: 'diff' } },
  },
  verify_failed: { backup: { last_verify: FAILED } },
  member_cannot_archive: {
    backup: { members: [{ name: 'c', problem: BACKUP_ERRORS.memberCannotArchive({ member: 'c' }) }] },
  },
  backup_problem: { backup: problems(BACKUP_ERRORS.restartPending) },
  no_backups: { more: { backup: 'off' } },
  old_debian_cluster: inspection({
    older_debian_clusters: [{ name: '15/main', dir: '/etc/postgresql/15/main', is_in_use: true, data_dir: '/data' }],
  }),
  competing_service: inspection({ other_services: [{ kind: 'systemd-unit', name: 'patroni.service', file: '/unit' }] }),
  settings_rejected: { c: publishes({ settings: { refusedLocal: 'work_mem is invalid' } as never }) },
  pending_restart: { c: { status: { pending_restart: true } } },
  clock_skew: { c: { more: { clock: { minMs: 5000, maxMs: 5001 } } } },
  version_mismatch: inspection({ agent_version: '2' }),
  release_mismatch: {
    b: { inspection: { platform: { distribution: 'debian 13', node_version: '99.0.0' } } },
    c: { inspection: { platform: { distribution: 'debian 14', node_version: '99.0.0' } } },
  },
  platform_mismatch: { c: { endpoint: { version: '3.6' } } },
  certificate_expiry_imminent: {
    more: { certificates: [{ member: null, url: 'https://c:2379', subject: '', expires_at: inDays(1) }] },
  },
  certificate_expiring: facts({
    certificates: [{ setting: 'ctl.cacert', path: '/crt', subject: '', expires_at: inDays(8) }],
  }),
  certificate_expired: {
    more: { certificates: [{ member: null, url: 'https://c:2379', subject: '', expires_at: inDays(-1) }] },
  },
  ca_expiring: facts({ certificates: [{ setting: 'ctl.cacert', path: '/crt', subject: '', expires_at: inDays(364) }] }),
  channel_failing: { more: { failingChannels: [{ id: 'c', name: 'slack', since: inDays(-1), error: 'HTTP 404' }] } },
  known_fault: inspection({ known_faults: ['PgBouncer 1.23.0 can crash after a reload (fixed in 1.23.1)'] }),
  support_ended: inspection({ platform: { distribution: 'debian 11', node_version: '20.19.0' } }),
  api_admits_hosts: inspection({ api: { ...API, is_authenticated: false, has_default_access: true } }),
  etcd_open: {
    more: { etcd: { has_quorum: true, member_count: 3, alarms: [], endpoints: [], open_urls: ['http://a:2379'] } },
  },
  api_unauthenticated: inspection({ api: { ...API, is_authenticated: false } }),
  config_file_invalid: facts({ broken_files: [{ program: 'agent', file: '/etc/a.yml', problem: 'is empty' }] }),
  errors_uncounted: inspection({ unreadable_language: 'PostgreSQL does not log in English' }),
  hba_invalid: hba({ error: 'invalid method' }),
  hba_trust: hba({ method: 'trust' }),
  hba_local_trust: hba({ method: 'trust', type: 'local' }),
  hba_world_open: hba({ address: 'all' }),
  hba_without_tls: hba({ type: 'host' }),
  etcd_unverified: inspection({ skipped_etcd_check: 'verify' }),
  peers_unverified: inspection({ api: { ...API, verifies_peers: false } }),
  pooled_advisory_lock: inspection({
    pooled_locks: [{ key: '42', pid: 7, user: 'shop', database: 'shop', router: 'a' }],
  }),
  pooled_statement_outdated: {
    a: { facts: { trends: { minutes: [], cores: 2, has_outdated_statements: true } }, proxy: { kind: 'pgbouncer' } },
  },
  pooled_login_denied: inspection({ logins: { without_connect: [{ user: 'web', database: 'shop' }] } }),
  second_owner_superuser: inspection({
    logins: { superuser_pairs: [{ user: 'web', owner: 'shop', database: 'shop', reason: 'is a superuser' }] },
  }),
  lookup_exposed: inspection({ unsafe_lookups: { databases: ['shop'], is_complete: true } }),
  hooks_unprivileged: inspection({ has_unprivileged_hooks: true }),
  firewall_missing: inspection({ is_firewall_missing: true }),
};
