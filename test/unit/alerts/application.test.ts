import { describe, expect, test } from 'vitest';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { ROUTING_ERRORS } from '../../../src/errors/features/routing.ts';
import type { Problem } from '../../../src/errors/problem.ts';
import { withEarlierWorkload } from '../../../src/features/alerts/collector.ts';
import { pendingChanges, withChange } from '../../../src/features/alerts/ledger/transitions.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import type { MemberFacts } from '../../../src/features/health/facts/member-facts.ts';
import type { SessionFacts, WorkloadFacts } from '../../../src/features/health/facts/workload.ts';
import { keyOf } from '../../../src/features/health/verdict.ts';
import type { ProxyStatus } from '../../../src/features/routing/status.ts';
import { healthyView, ledger, NOW_MS, type Parts, verdictFor } from '../../support/alert-builders.ts';
import { at, configKey, member, patroniMember, syncOf } from '../../support/core-builders.ts';
import { CALM } from '../../support/health-cases.ts';

function alertsOf(facts: Parts): string[] {
  return verdictFor(facts).findings.map(({ alert }) => alert);
}

function server(more: Partial<MemberFacts>, isReplica = false): Parts {
  const postgres = {
    is_in_recovery: isReplica,
    slots: [],
    archiver: {},
    wal: { segment_bytes: 2 ** 24, size_bytes: 0, min_bytes: 0, max_bytes: 0 },
  } as never;
  const base = { member: 'a', clock_ms: NOW_MS, disks: [], certificates: [], postgres, postgres_error: null };
  return { servers: [{ ...base, ...more }] };
}

function session(seconds: number | null, state = 'active'): SessionFacts {
  return {
    pid: 7,
    user: 'app',
    database: 'shop',
    application: null,
    state,
    transaction_seconds: seconds,
    state_seconds: seconds,
  };
}

function queue(waiting: number, seconds: number, blocker: SessionFacts): Partial<WorkloadFacts> {
  return { lock_queues: [{ waiting, wait_seconds: seconds, seen_seconds: 0, blocker, is_blocker_prepared: false }] };
}

function queues(...all: readonly [waiting: number, blocker: SessionFacts, seen?: number][]): Partial<WorkloadFacts> {
  const short = { wait_seconds: 0.2, is_blocker_prepared: false };
  return {
    lock_queues: all.map(([waiting, blocker, seen = 60]) => ({ ...short, waiting, blocker, seen_seconds: seen })),
  };
}

function withB(data: Partial<MemberData>, more: Partial<ClusterView> = {}, make = member): Parts {
  const b = make('b', { replicationState: 'streaming', timeline: 1, xlogLocation: at(1e9), ...data });
  const status = { optime: at(1e9), slots: {}, retainSlots: [] };
  const view = healthyView({ members: [member('a', { role: 'primary' }), b], status, ...more });
  return { view };
}

describe('a server', () => {
  const prepared = { gid: 'g', owner: 'app', database: 'shop', seconds: 601, total: 1 };

  test.each<[string, Partial<WorkloadFacts>, string[]]>([
    ['ordinary load', {}, []],
    ['90% of its connections', { connections: { ...CALM.connections, used: 90 } }, ['connections_high']],
    ['all of them', { connections: { ...CALM.connections, used: 100 } }, ['connections_exhausted', 'connections_high']],
    ["half of a role's limit", { fullest_limit: { kind: 'role', name: 'app', used: 10, limit: 20 } }, []],
    ['all of it', { fullest_limit: { kind: 'role', name: 'app', used: 20, limit: 20 } }, ['connections_high']],
    ['a queue for a busy row', queue(50, 3, session(4)), []],
    ['one statement behind a report', queue(1, 900, session(1000)), []],
    ['waiters with a timeout behind an old transaction', queue(5, 2, session(30)), ['lock_queue']],
    ['queries behind a replayed lock', queue(5, 40, session(null, 'startup')), ['lock_queue']],
    ['a busy row beside one statement behind a report', queues([50, session(0.1)], [1, session(900)]), []],
    ['a busy row beside a stuck queue', queues([50, session(0.1)], [5, session(30)]), ['lock_queue']],
    ['short queues behind two old transactions', queues([3, session(40)], [2, session(30)]), ['lock_queue']],
    ['a new queue behind replay', queues([5, session(null, 'startup'), 5]), []],
    ['a lasting one of short waits', queues([5, session(null, 'startup'), 30]), ['lock_queue']],
    ['commits that are being confirmed', { unconfirmed_commits: { count: 40, seconds: 0 } }, []],
    ['cancelled commits and a stuck standby', { unconfirmed_commits: { count: 1, seconds: 10 } }, ['commits_blocked']],
    ['transactions at the limits', { oldest_transaction: session(3600), longest_idle_transaction: session(600) }, []],
    ['a long transaction', { oldest_transaction: session(3601) }, ['long_transaction']],
    ['an idle one', { longest_idle_transaction: session(601) }, ['idle_transaction']],
    ['a prepared one', { oldest_prepared: prepared }, ['prepared_transaction']],
    ['old multixacts', { oldest_multixact: { database: 'shop', age: 1.1e9 } }, ['wraparound']],
    ['very old transactions', { oldest_xid: { database: 'shop', age: 1.9e9 } }, ['wraparound_imminent', 'wraparound']],
    ['large multixacts', { multixact_members_percent: 71 }, ['wraparound']],
    ['little room for them', { multixact_members_percent: 86 }, ['wraparound_imminent', 'wraparound']],
    ['a damaged page', { checksum_failures: [{ database: null, count: 1, seconds_ago: 9 }] }, ['checksum_failure']],
    [
      'one from last month',
      { checksum_failures: [{ database: null, count: 1, seconds_ago: 3e6 }] },
      ['checksum_failure'],
    ],
  ])('with %s', (_, workload, expected) => {
    expect(alertsOf(server({ workload: { ...CALM, ...workload } }))).toEqual(expected);
  });

  test('may run long reports if it is a replica', () => {
    expect(alertsOf(server({ workload: { ...CALM, oldest_transaction: session(9000) } }, true))).toEqual([]);
  });

  test('is full if it says so, and unknown if it is slow or has no workload', () => {
    expect(alertsOf(server({ postgres: null, is_full: true }))).toContain('connections_exhausted');
    for (const facts of [server({ postgres: null, postgres_timeout_ms: 2500 }), server({})]) {
      expect(alertsOf(facts)).toEqual([]);
      expect(verdictFor(facts).covers({ alert: 'connections_exhausted', member: 'a' })).toBe(false);
    }
  });

  test.each<[string, Partial<MemberFacts>, Partial<MemberData>, string[]]>([
    ['answers', { workload: CALM }, {}, []],
    ['times out', { postgres: null, postgres_timeout_ms: 2500 }, {}, ['postgres_slow']],
    ['fails to list its sessions', { query_errors: ['sessions: lock timeout'] }, {}, ['postgres_slow']],
    ['reports no workload', {}, {}, []],
    [
      'times out while it starts',
      { postgres: null, postgres_timeout_ms: 2500 },
      { state: 'starting' },
      ['member_down'],
    ],
    [
      'hangs',
      { postgres: null, postgres_timeout_ms: 2500 },
      { kornak: { protocol: 1, can: [], unfit: 'hung' } },
      ['member_down'],
    ],
    ['has a failing disk', { workload: CALM }, { kornak: { protocol: 1, can: [], unfit: 'failing' } }, ['member_down']],
  ])('that %s', (_, own, data, expected) => {
    const alerts = alertsOf({ ...withB(data), ...server({ member: 'b', ...own }, true) });
    expect(alerts.filter((alert) => alert !== 'no_candidate')).toEqual(expected);
  });

  test('that answers only every other time keeps its findings in between', () => {
    const [full] = server({ workload: { ...CALM, connections: { ...CALM.connections, used: 100 } } }).servers ?? [];
    const late = server({ postgres: null, postgres_timeout_ms: 2500 }).servers ?? [];
    const stopped = server({ postgres: null }).servers ?? [];
    expect(alertsOf({ servers: late.map((each) => withEarlierWorkload(each, full)) })).toContain(
      'connections_exhausted',
    );
    expect(alertsOf({ servers: stopped.map((each) => withEarlierWorkload(each, full)) })).toEqual([]);
  });

  test.each([
    [1e9, true],
    [50, false],
  ])('blames a slot of age %i for wraparound: %s', (age, isBlamed) => {
    const holder = { kind: 'replication slot', name: 'cdc', age } as const;
    const workload = { ...CALM, oldest_xid: { database: 'shop', age: 1.1e9 }, vacuum_holder: holder };
    expect(verdictFor(server({ workload })).findings[0]?.summary.includes('slot cdc')).toBe(isBlamed);
  });

  test('blames a transaction for old multixacts, because a slot does not keep them', () => {
    const holder = { kind: 'replication slot', name: 'cdc', age: 1e8 } as const;
    const old = { oldest_multixact: { database: 'shop', age: 1.1e9 }, oldest_transaction: session(3000) };
    const { findings } = verdictFor(server({ workload: { ...CALM, ...old, vacuum_holder: holder } }));
    expect(findings[0]?.summary).toContain('session 7');
  });
});

describe('the only replica', () => {
  const kornak = { protocol: 1, can: [], replayStall: 'blocked' } as const;
  const unlisted = { config: configKey({ synchronous_mode: true }), sync: { value: syncOf('a', [], 0), revision: 1 } };
  const withoutWatchdog = { protocol: 1, can: [], concerns: [{ kind: 'watchdog', detail: 'ENOENT' }] } as const;

  test.each<[string, Parts, RegExp]>([
    ['is healthy', withB({}), /^$/],
    ['runs Patroni', withB({}, {}, patroniMember), /^$/],
    ['published its position a while ago', withB({ xlogLocation: at(0.99e9) }), /^$/],
    ['is blocked briefly', withB({ kornak, replayLsn: at(0.99e9) }), /^$/],
    ['is being created', withB({ state: 'creating replica' }), /^$/],
    ['is stopped for maintenance', withB({ state: 'stopped' }, { config: configKey({ pause: true }) }), /^$/],
    ['never existed', withB({}, { members: [member('a', { role: 'primary' })] }), /^$/],
    ['is blocked far behind', withB({ kornak, replayLsn: at(1) }), /b: replay is blocked/],
    ['lacks much WAL', withB({ xlogLocation: at(1) }), /maximum_lag_on_failover/],
    ['is stopped', withB({ state: 'stopped' }), /stopped/],
    ['lacks its watchdog', withB({ kornak: withoutWatchdog }), /b: its required watchdog.*ENOENT/],
    ['is tagged', withB({ tags: { nofailover: true } }), /nofailover/],
    ['is not synchronous', withB({}, unlisted), /synchronous/],
  ])('%s', (_, facts, reason) => {
    expect(verdictFor(facts).findings.find(({ alert }) => alert === 'no_candidate')?.summary ?? '').toMatch(reason);
  });

  const problem = BACKUP_ERRORS.restartPending({ member: 'b', scope: 'shop' });

  test.each<[string, Parts, Problem | null, boolean]>([
    ['by itself', {}, null, true],
    ['like the primary', {}, problem, false],
    ['just after backups were turned on', { backupsOnForMs: 0 }, null, false],
    ['but is never promoted', withB({ tags: { nofailover: true } }), null, false],
  ])('could not archive, %s', (_, facts, ofPrimary, fires) => {
    const backup = {
      ...emptyStatus('a'),
      members: [
        { name: 'a', problem: ofPrimary },
        { name: 'b', problem },
      ],
    };
    const { findings } = verdictFor({ ...withB({}), backup, backupsOnForMs: 1e6, ...facts });
    expect(findings.map(keyOf).includes('member_cannot_archive/b')).toBe(fires);
  });
});

test.each<[string, Partial<ProxyStatus>, string[]]>([
  ['leads to the primary', { writesTo: 'a' }, []],
  ['has no route', {}, ['proxy_failing']],
  ['leads to a replica', { writesTo: 'b' }, ['proxy_failing']],
  ['is down', { problem: ROUTING_ERRORS.socketMissing({ socket: '/s', detail: 'refused' }) }, ['proxy_failing']],
  [
    'is slow',
    { problem: ROUTING_ERRORS.proxySlow({ proxy: 'HAProxy', address: '/s', seconds: 2 }) },
    ['proxy_offline'],
  ],
  ['has lost its router', { state: 'offline', waiting: 9, longestWaitSeconds: 60 }, ['proxy_offline']],
  ['has a queue that moves', { kind: 'pgbouncer', waiting: 200, longestWaitSeconds: 1 }, []],
  ['drops the clients of a stuck queue', { kind: 'pgbouncer', waiting: 3, stalledSeconds: 5 }, ['pool_queue']],
  ['has a slow queue', { kind: 'pgbouncer', waiting: 1, longestWaitSeconds: 5 }, ['pool_queue']],
])('a proxy that %s', (_, more, expected) => {
  const proxy: ProxyStatus = { kind: 'haproxy', router: 'a', address: '/s', state: 'ok', ...more };
  expect(alertsOf({ view: healthyView(), routing: { primary: 'a', proxies: [proxy] } })).toEqual(expected);
});

test('the alert of a crash starts at the crash, and not at the reading that finds it', () => {
  const crashes = [{ at_ms: NOW_MS - 25_000, process: 'postmaster', pid: 7, signal: 9 }];
  const changes = pendingChanges(ledger(), verdictFor(server({ crashes })), [], 0);
  expect(changes.flatMap((change) => withChange(ledger(), change, 'main', NOW_MS).incidents)).toMatchObject([
    { alert: 'postgres_crashed', startedMs: NOW_MS - 25_000 },
  ]);
});
