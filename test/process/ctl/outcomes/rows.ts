// One row or more for each command that changes something. A new command needs one, or a line in WITHOUT_PEER.
import { createAuthority, issueCertificate } from '../../../../src/features/admin/tls/authority.ts';
import type { Row } from './troubled-cluster.ts';

/** These ask no member, host or server for a change. */
export const WITHOUT_PEER: Readonly<Record<string, string>> = {
  'alerts runbook': 'prints a page',
  'hash-password': 'prints a hash',
  'haproxy check': 'reads a file',
  'migrate config': 'prints a file',
  'migrate status': 'changes nothing',
  'secrets activate': "edits this member's files, while its agent is down",
  'setup render': 'writes files here',
  'setup sync-secrets': 'writes files here',
  'setup window': "starts this node's own update, which reports its outcome through an alert",
  'tls init': 'writes files here',
};

const AT = '2030-01-01T00:00:00Z';
const STARTED = { version: 1, id: 'a', kind: 'work', member: 'pg1', state: 'running', started_at: AT };
const ADMIN = {
  'GET /kornak/admin/status': {
    accepts_secrets: true,
    config_paths: [],
    inbox: { dir: '', marker: '' },
    usernames: { superuser: 'postgres', replication: 'replicator' },
    rotation: null,
  },
  'GET /kornak/admin/users': [{ name: 'ann', attributes: ['LOGIN'], grants: [], memberOf: [], password: 'scram' }],
};
const ALERTS = {
  'GET /kornak/alerts/status': { member: 'pg1', alerts: [], pending: [], resolved: [], silences: [], channels: [] },
};
const NULLS = [
  'query_started_at',
  'transaction_started_at',
  'database',
  'user',
  'application',
  'client_addr',
  'wait_event',
  'lock',
  'session_seconds',
  'transaction_seconds',
  'state_seconds',
  'query',
];
const SESSION = {
  pid: 7,
  started_at: AT,
  backend_type: 'client backend',
  state: 'active',
  blocked_by: [],
  waits_for_standby: false,
  is_kornak: false,
  depth: 0,
  blocking_count: 0,
};
const SESSIONS = {
  'GET /kornak/monitor/sessions': {
    member: 'pg1',
    taken_at: AT,
    max_connections: 9,
    total: 1,
    active: 1,
    idle_in_transaction: 0,
    waiting_for_lock: 0,
    omitted_count: 0,
    crowded_proxies: [],
    rows: [{ ...SESSION, ...Object.fromEntries(NULLS.map((name) => [name, null])) }],
  },
};
const RESTORE = {
  'GET /kornak/restore/status': { unfinished: null, task: null, undo: 'abort', last: null, inspection: null },
  'POST /kornak/restore/plan': {
    cluster: 'shop',
    member: 'pg1',
    mode: 'in_place',
    target: { kind: 'latest', value: '' },
    timeline: 1,
    source: '/backups',
    backup: { label: 'F', finished_at: AT, bytes: 1 },
    wal: { first: '1', last: '2', gap: null },
    replaces: [],
    discarded_wal_bytes: null,
    data_dir: '/data',
    notes: [],
  },
};
const IMPORT = {
  ...ADMIN,
  'GET /kornak/import/status': {
    imports: [{ database: 'shop', source: 'old', phase: 'following', needs_comparison: false }],
  },
  'POST /kornak/import/plan': {
    source: 'old',
    source_version: 15,
    database: 'shop',
    version: 15,
    owner: 'shop',
    bytes: 1,
    tables: 1,
    locale: {},
    extensions: [],
    nodes: [],
    left_out: [],
    source_changes: [],
    notes: [],
    cluster_file: [],
    problems: [],
  },
};
const UPGRADE = {
  'GET /kornak/upgrade/status': { task: null, part: { role: 'kept', stage: 'done', from: 15, to: 18, stopped_at: AT } },
};
const TUNING = {
  'GET /kornak/admin/tuning': {
    hardware: { memoryBytes: 2 ** 32, cores: 2, storage: 'ssd' },
    machine: { memory_bytes: 2 ** 32, cores: 2 },
    settings: [],
  },
};
const RECORD = 'kornak/features/operations/records/1';
const UNFINISHED = {
  [RECORD]: {
    ...STARTED,
    id: '1',
    kind: 'restore',
    state: 'interrupted',
    requested_by: 'ann',
    excludes: [],
    recovery: 'resume it',
  },
};
const RUNNING = {
  [RECORD]: { ...STARTED, id: '1', requested_by: 'ann', excludes: [] },
  'kornak/features/operations/owners/1': '',
};
const PASSWORD = { files: { password: 'a long password' }, responses: ADMIN };

const authority = await createAuthority('shop', new Date());
const { certificate } = await issueCertificate(authority, { commonName: 'pg1', hosts: ['pg1.test'] }, new Date());
const INSTALLED = { services: ['restapi'], certfile: '/crt', keyfile: '/key', certificate, hosts: ['pg1.test'] };

function task(line: string, path: string, more: Partial<Row> = {}): Row {
  return { line, sends: `POST /kornak/${path}`, accepted: [202, STARTED], ...more };
}

export const ROWS: readonly Row[] = [
  { line: 'switchover --force --no-prepare', sends: 'POST /switchover', accepted: [200, 'done'] },
  { line: 'switchover --force --scheduled 2040-01-01T00:00Z', sends: 'POST /switchover' },
  { line: 'failover --force --candidate pg2', sends: 'POST /failover', accepted: [200, 'done'] },
  { line: 'restart shop pg2 --force', sends: 'POST /restart' },
  { line: 'restart shop pg2 --force --scheduled 2040-01-01T00:00Z', sends: 'POST /restart' },
  { line: 'restart shop --rolling --force --no-prepare --timeout 5', sends: 'GET /patroni' },
  { line: 'reload shop --force', sends: 'POST /reload' },
  { line: 'reinit shop pg2 --force', sends: 'POST /reinitialize' },
  { line: 'reinit shop pg2 --force --wait', sends: 'POST /reinitialize', accepted: [200, 'started'] },
  { line: 'pause', sends: 'PATCH /config' },
  { line: 'pause --wait', sends: 'PATCH /config', accepted: [200, {}] },
  {
    line: 'resume --wait',
    sends: 'PATCH /config',
    accepted: [200, {}],
    keys: { config: { pause: true } },
    replica: { pause: true },
  },
  { line: 'flush shop restart --force', sends: 'DELETE /restart', replica: { scheduled_restart: { schedule: AT } } },
  { line: 'flush shop switchover', sends: 'etcd failover', keys: { failover: { leader: 'pg1', scheduled_at: AT } } },
  { line: 'demote-cluster --host other --force', sends: 'PATCH /config', accepted: [200, {}] },
  {
    line: 'promote-cluster --force',
    sends: 'PATCH /config',
    accepted: [200, {}],
    keys: { config: { standby_cluster: { host: 'other' } }, leader: 'pg2' },
    replica: { role: 'standby_leader' },
  },
  {
    line: 'bootstrap shop',
    sends: 'POST /kornak/bootstrap',
    accepted: [202, 'accepted'],
    responses: { 'GET /patroni': { state: 'stopped', patroni: { scope: 'shop', name: 'pg1' } } },
  },
  { line: 'edit-config --force --set ttl=40', sends: 'etcd config' },
  { line: 'tune --apply --force', sends: 'etcd config', responses: TUNING },
  { line: 'remove shop', sends: 'etcd *', typed: ['shop', 'Yes I am aware', 'pg1'] },
  {
    line: 'continue-alone --force',
    sends: 'etcd kornak/alone',
    keys: { config: { synchronous_mode: true, kornak: { require_standby: true } } },
  },
  {
    line: 'accept-gap --slot feed --force',
    sends: 'etcd kornak/slots',
    keys: {
      'kornak/slots': { version: 1, leader: 'pg1', timeline: 1, gaps: [{ name: 'feed', cause: 'missing', at: AT }] },
    },
  },
  {
    line: 'divergence discard shop pg2 a --force',
    sends: 'DELETE /kornak/divergence/a',
    responses: { 'GET /kornak/divergence': { divergences: [{ id: 'a' }] }, 'GET /kornak/divergence/a': { id: 'a' } },
  },
  { line: '-c DIR/member.yml release-reserve --force', sends: 'POST /kornak/disk/release' },
  { line: 'operations cancel 1 --force', sends: `etcd ${RECORD}`, keys: RUNNING },
  task('operations resume 1 --force', 'restore/resume', { keys: UNFINISHED }),
  task('operations undo 1 --force', 'restore/undo', { keys: UNFINISHED, responses: RESTORE }),

  { line: 'query --command truncate', sends: 'sql' },
  { line: '-c DIR/member.yml psql --command truncate', sends: 'sql' },
  {
    line: 'sessions cancel --pid 7 --force',
    sends: 'POST /kornak/monitor/sessions/7/cancel',
    responses: SESSIONS,
    accepted: [200, { has_stopped: false }],
  },
  {
    line: 'sessions end --pid 7 --force',
    sends: 'POST /kornak/monitor/sessions/7/end',
    responses: SESSIONS,
    accepted: [200, { has_stopped: false }],
  },
  {
    line: 'stats queries --enable',
    sends: 'POST /kornak/monitor/statements',
    responses: {
      'GET /kornak/monitor/statements': {
        member: 'pg1',
        is_available: true,
        is_loaded: false,
        schema: null,
        preload: '',
        is_set_by_alter_system: false,
        is_set_locally: false,
        has_exec_columns: true,
      },
    },
  },

  task('backup create', 'backup/backups'),
  { line: 'backup create --no-wait', sends: 'POST /kornak/backup/backups' },
  task('backup verify', 'backup/verify'),
  task('backup expire --force', 'backup/expire'),
  task('backup drill', 'backup/drill'),
  task('backup keep --name audit', 'backup/keep'),
  task('backup release --name audit --force', 'backup/release'),
  { line: 'backup take-over --force', sends: 'POST /kornak/backup/take-over' },
  task('restore --latest --force', 'restore/start', { responses: RESTORE }),
  task('restore --table orders --database shop --latest --force', 'dump/tables', {
    responses: {
      'POST /kornak/dump/tables/plan': {
        database: 'shop',
        copy: RESTORE['POST /kornak/restore/plan'],
        tables: [{ table: 'public.orders', as: null, bytes: null, is_unlogged: false }],
        sequence_margin: 1,
        copy_ms: 1,
        is_from_drill: false,
        load_ms_per_gb: 1,
        notes: [],
      },
    },
  }),
  task('restore --resume --force', 'restore/resume'),
  task('restore --undo --force', 'restore/undo', { responses: RESTORE }),
  { line: 'restore --end-inspection', sends: 'DELETE /kornak/restore/inspection', accepted: [200, { removed: true }] },
  task('dump create', 'dump/dumps'),
  task('dump restore --file /shop.dump', 'dump/restore'),
  // After an abandonment, an import looks for a new primary for 90 s of real time.
  { line: 'import --from postgres://app@old.test/shop --force', sends: 'POST /kornak/import/start', responses: IMPORT },
  ...['compare', 'finish', 'abort', 'cleanup'].map((step) => ({
    line: `import --${step} --force`,
    sends: `POST /kornak/import/${step}`,
    responses: IMPORT,
  })),
  task('upgrade --to 18 --force', 'upgrade/plan'),
  ...['resume', 'undo', 'finish'].map((step) =>
    task(`upgrade --${step} --force`, `upgrade/${step}`, { responses: UPGRADE }),
  ),

  { line: 'alerts test', sends: 'POST /kornak/alerts/test' },
  { line: 'alerts silence no_primary --for 1h', sends: 'POST /kornak/alerts/silences', responses: ALERTS },
  { line: 'alerts unsilence a', sends: 'DELETE /kornak/alerts/silences/a', responses: ALERTS },
  { line: 'alerts forget pg3', sends: 'POST /kornak/alerts/forget', responses: ALERTS },
  { line: 'alerts retry a', sends: 'POST /kornak/alerts/retry', responses: ALERTS },
  { line: 'probe --repair', sends: 'POST /kornak/probe/run' },
  { line: 'routing forget proxy', sends: 'DELETE /kornak/routing/routers/proxy' },
  { line: 'pgbouncer reconnect', sends: 'POST /kornak/routing/reconnect' },
  { line: '-c DIR/member.yml pgbouncer generate --create-auth --auth-file DIR/users.txt', sends: 'sql' },

  ...[
    'database create shop',
    'database owner shop ann',
    'user create bob --password-file DIR/password',
    'user access ann --database shop --access read-only',
    'user password ann --password-file DIR/password',
    'user drop ann',
  ].map((line): Row => ({
    line: `${line} --force`,
    sends: 'POST /kornak/admin/access',
    accepted: [200, { plan: ['SQL'] }],
    ...PASSWORD,
  })),
  { line: 'secrets rotate --force', sends: 'POST /kornak/admin/rotation', accepted: [200, {}], responses: ADMIN },
  {
    line: '-c DIR/member.yml secrets stage DIR/rotation.json',
    sends: 'GET /kornak/admin/status',
    files: {
      'rotation.json': JSON.stringify({
        version: 1,
        id: '0123abcd',
        scope: 'shop',
        members: ['pg1'],
        passwords: { superuser: 'a long password' },
      }),
    },
  },
  {
    line: 'tls renew --all --dir DIR/tls --force',
    sends: 'POST /kornak/admin/certificates',
    accepted: [200, {}],
    responses: { ...ADMIN, 'GET /kornak/admin/certificates': [INSTALLED] },
    files: { 'tls/ca.crt': authority.certificate, 'tls/ca.key': authority.key },
  },

  ...['start --etcd3 ADDRESS --force', 'finish', 'abort'].map((step) => ({
    line: `-c DIR/patroni.yml migrate ${step}`,
    sends: 'http',
  })),
  ...[
    'init DIR/new.yml --from HOST',
    'plan DIR/cluster.yml',
    'apply DIR/cluster.yml --force',
    'replace-ca DIR/cluster.yml --force',
    'replace-secrets DIR/cluster.yml --force',
    'recover DIR/cluster.yml --force',
    'update DIR/cluster.yml --force',
    'drill DIR/cluster.yml --force',
  ].map((step) => ({ line: `setup ${step}`, sends: 'ssh' })),
];
