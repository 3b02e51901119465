// Serves the dashboard for a `MockCluster`, with answers from the other features.
import { scryptSync } from 'node:crypto';
import { onTestFinished } from 'vitest';
import type { DashboardUser } from '../../src/config/features/dashboard.ts';
import type { JsonRecord } from '../../src/core/basics/json-record.ts';
import { Redacted } from '../../src/core/model/redacted.ts';
import type { AlertsStatus } from '../../src/features/alerts/status.ts';
import { emptyStatus } from '../../src/features/backup/report.ts';
import type { BackupEntry, BackupListing, BackupType } from '../../src/features/repository/status.ts';
import { Dashboard } from '../../src/features/dashboard/dashboard.ts';
import { listen, type Listener } from '../../src/features/dashboard/server/listen.ts';
import type { DoctorReport } from '../../src/features/monitor/doctor/report.ts';
import type { QueryRow } from '../../src/features/monitor/stats/stats.ts';
import { type Outage, type ProbeStatus, VIRTUAL_IP } from '../../src/features/probe/status.ts';
import type { RoutingStatus } from '../../src/features/routing/status.ts';
import type { Advice } from '../../src/features/tables/api.ts';
import type { MockCluster } from './mock-cluster.ts';
import { historyRoutes } from './mock-history.ts';
import { sessionList, sessionRow } from './session-rows.ts';
import { CALM } from './health-cases.ts';
import type { MemberFacts } from '../../src/features/health/facts/member-facts.ts';

export const MARKUP = '<img src=x onerror=alert(1)>';
const HOUR_MS = 3_600_000;

export interface MockDashboard {
  readonly url: string;
  readonly listener: Listener;
}

/** Serves until the test ends. */
export async function serveMock(
  cluster: MockCluster,
  users: readonly DashboardUser[],
  port = 0,
): Promise<MockDashboard> {
  const dashboard = new Dashboard(cluster.source());
  const address = { host: '127.0.0.1', port };
  const listener = await listen(dashboard, {
    address,
    tls: undefined,
    users: () => users,
    hostNames: () => ['db.test'],
    onLogin() {},
  });
  onTestFinished(async () => {
    dashboard.stop();
    await listener.close();
  });
  return { url: `http://127.0.0.1:${listener.port}/`, listener };
}

/** Logs in, and returns the headers of a request in the new session. */
export async function sessionHeaders(
  url: string,
  user: string,
  password = 'secret',
): Promise<{ cookie: string; 'X-CSRF-Token': string }> {
  const response = await fetch(`${url}api/login`, {
    method: 'POST',
    body: JSON.stringify({ user, password }),
    headers: { 'Content-Type': 'application/json' },
  });
  const { csrfToken } = (await response.json()) as { csrfToken: string };
  return { cookie: response.headers.getSetCookie()[0]?.split(';')[0] ?? '', 'X-CSRF-Token': csrfToken };
}

/** The hash has the lowest cost, to keep tests fast. */
export function mockUser(name: string, role: DashboardUser['role'], password: string): DashboardUser {
  const salt = Buffer.alloc(16);
  const key = scryptSync(password, salt, 32, { N: 2, r: 8, p: 1 });
  return { name, role, password: new Redacted({ logCost: 1, blockSize: 8, parallelism: 1, salt, key }) };
}

/** Without `seconds`, it still lasts. */
export function mockOutage(hours: number, seconds: number | undefined, cause: string): Outage {
  return {
    started_at: hoursAgo(hours),
    ended_at: seconds === undefined ? null : hoursAgo(hours - seconds / 3600),
    cause,
  };
}

export function probeResults(outages: readonly Outage[], hours = 48): ProbeStatus {
  return {
    prober: 'pg3',
    endpoints: ['lb1', 'lb2', VIRTUAL_IP].map((host) => ({
      kind: 'write',
      host,
      address: `${host}:5000`,
      state: 'ok',
    })),
    history: { version: 1, since: hoursAgo(hours), outages, gaps: [] },
  };
}

function hoursAgo(hours: number): string {
  return new Date(Date.now() - hours * HOUR_MS).toISOString();
}

/** The events of a failover from pg2 to pg1 that ended at `endMs`. */
export function failoverEvents(endMs: number): JsonRecord[] {
  const event = (beforeMs: number, member: string, kind: string, [text, evidence = {}]: [string, JsonRecord?]) => ({
    kind,
    member,
    wallAt: new Date(endMs - beforeMs).toISOString(),
    rule: 'V1',
    text,
    evidence,
  });
  return [
    event(1_900, 'pg2', 'postgres.crashed', ['PostgreSQL exited unexpectedly']),
    event(1_300, 'pg2', 'leader.released', ['released the leader lock']),
    event(700, 'pg1', 'leader.acquired', [
      'acquiring the leader lock as the best candidate',
      { previous: 'pg2', vacantMs: 500 },
    ]),
    event(0, 'pg1', 'postgres.promoted', [
      'promoted PostgreSQL',
      { timeline: 3, keyAgoMs: 650, sentAgoMs: 600, openAgoMs: 0 },
    ]),
  ];
}

function listing(): BackupListing {
  const backup = (hours: number, type: BackupType): BackupEntry => ({
    label: `20260101-0${hours}0F`,
    type,
    started_at: hoursAgo(hours + 0.1),
    finished_at: hoursAgo(hours),
    timeline: 3,
    start_lsn: '0/0',
    stop_lsn: '0/0',
    database_bytes: 48e9,
    repository_bytes: type === 'full' ? 11e9 : 7e8,
    state: 'ok',
  });
  const range = (from: number, to: number) => ({
    from: hoursAgo(from),
    to: hoursAgo(to),
    from_lsn: '0/0',
    to_lsn: '0/0',
    backups: [],
  });
  return {
    repository: 's3://backups/shop',
    stanza: 'shop',
    encrypted: true,
    before_upgrade: [
      {
        ...backup(9_000, 'full'),
        postgresql_version: 14,
        end_only: true,
        kept: [{ kind: 'name', name: 'before-upgrade', until: null }],
      },
    ],
    backups: [
      {
        ...backup(900, 'full'),
        end_only: true,
        verified_at: hoursAgo(100),
        kept: [{ kind: 'monthly', name: hoursAgo(900).slice(0, 7), until: hoursAgo(-8_000) }],
      },
      backup(150, 'full'),
      backup(126, 'incr'),
      backup(102, 'diff'),
      backup(70, 'full'),
      backup(46, 'incr'),
      backup(22, 'incr'),
    ],
    restorable: [range(150, 78), range(70, 0.01)],
    gaps: [{ first: '000000020000001A00000031', last: '000000020000001A00000033', files: 3, is_covered: true }],
  };
}

function query(text: string, meanMs: number): QueryRow {
  return {
    query_id: '1',
    database: 'shop',
    user: 'app',
    calls: 1_204,
    total_ms: meanMs * 1_204,
    mean_ms: meanMs,
    max_ms: meanMs * 4,
    rows: 1,
    cache_hit_percent: 99.2,
    query: text,
  };
}

export const NO_ALERTS: AlertsStatus = {
  member: 'pg1',
  alerts: [],
  pending: [],
  resolved: [],
  silences: [],
  channels: [],
};
export const NO_FINDINGS: DoctorReport = {
  cluster: 'shop',
  checked_at: hoursAgo(0),
  status: 'ok',
  members: [],
  findings: [],
  notes: [],
  skipped: [],
};

function memberFacts(member: string): MemberFacts {
  const [cpu, used] = member === 'pg1' ? [55, 40] : [14, 9];
  return {
    member,
    clock_ms: Date.now(),
    disks: [{ path: '/data', uses: ['data', 'wal'], total_bytes: 2e11, free_bytes: 78e9 }],
    certificates: [],
    postgres: null,
    postgres_error: null,
    workload: { ...CALM, connections: { ...CALM.connections, used } },
    trends: { cores: 4, minutes: [{ cpu_percent: cpu }] },
  };
}

/** Gives every page something to show. */
export function withFeatures(cluster: MockCluster): MockCluster {
  const drill = {
    ok: true,
    member: 'pg3',
    started_at: hoursAgo(30.2),
    finished_at: hoursAgo(30),
    duration_ms: 712_000,
  };
  cluster.events = failoverEvents(Date.now() - 2 * HOUR_MS);
  const outage = mockOutage(2 + 2 / 3600, 2.3, 'the cluster had no primary');
  cluster.members.pg3.lagBytes = 183_000;
  Object.assign(cluster.routes, {
    'GET /kornak/alerts/status': () => NO_ALERTS,
    'GET /kornak/monitor/doctor': () => NO_FINDINGS,
    'GET /kornak/monitor/status': ({ url }: { url: string }) => memberFacts(new URL(url).hostname.replace('.test', '')),
    'GET /kornak/probe/status': () => probeResults([outage]),
    'GET /kornak/routing/status': (): RoutingStatus => ({
      proxies: ['lb1', 'lb2'].map((router) => ({
        kind: 'haproxy',
        router,
        address: '',
        state: 'ok',
        writesTo: cluster.leader,
      })),
    }),
    'GET /kornak/backup/status': () => ({
      ...emptyStatus('pg1'),
      configured: true,
      listing: listing(),
      last_drill: drill,
      last_successful_drill: drill,
    }),
    'GET /kornak/dashboard/status': () => ({
      url: 'http://db.test:1/',
      login_required: true,
      problem: null,
      virtual_ip: { address: '10.0.0.100', is_held: false },
    }),
    ...historyRoutes(),
    'GET /kornak/tables/advice': (): Advice => ({
      view: 'advice',
      taken_at: hoursAgo(0),
      members: ['pg1', 'pg2', 'pg3'],
      rows: [
        {
          kind: 'unused_index',
          database: 'shop',
          table: 'public.orders',
          index: 'public.orders_note',
          bytes: 2e9,
          observed_seconds: 9e5,
          summary: 'No member has used the index public.orders_note',
          evidence: ['All three members have counted for 10 days.'],
          fix: 'Drop it, unless a rare job needs it.',
          sql: 'DROP INDEX CONCURRENTLY public.orders_note;',
        },
      ],
      notes: [],
    }),
    'GET /kornak/monitor/stats/queries': () => ({
      view: 'queries',
      member: 'pg1',
      taken_at: hoursAgo(0),
      rows: [
        query(
          'select o.id, sum(l.price) from orders o join lines l on l.order_id = o.id where o.customer_id = $1 group by 1',
          412.7,
        ),
        query(`select '${MARKUP}'`, 0.31),
      ],
    }),
    'GET /kornak/monitor/databases': () => ['postgres', 'shop'],
    'GET /kornak/monitor/sessions': () =>
      sessionList(
        sessionRow(4711, [], { application: MARKUP, state: 'idle in transaction' }),
        sessionRow(4802, [4711], { query: `select ${'price, '.repeat(60)}id from orders` }),
        sessionRow(4810, [4802], { pool_client: { address: '10.0.4.17', router: 'lb1' } }),
        sessionRow(4820, [], { waits_for_standby: true, query: 'commit' }),
      ),
    'GET /kornak/config': () => [
      { key: 'loop_wait', value: 10, source: '/config' },
      {
        key: 'postgresql.data_dir',
        value: '/var/lib/postgresql/17/shop',
        source: '/etc/kornak/kornak.yml line 14 column 3',
      },
      { key: 'postgresql.parameters.max_connections', value: '100', source: 'default' },
    ],
  });
  return cluster;
}
