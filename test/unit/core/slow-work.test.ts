// Large and busy databases: jobs that make progress are not cancelled, and positions can differ by megabytes within a
// moment.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  postgres,
  primary,
  runningJob,
  sender,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };

function leading(
  more: Parameters<typeof observation>[0],
  cluster: Partial<ClusterView> = {},
  mem: Partial<Memory> = {},
) {
  const obs = observation({ lease: held(), cluster: view({ leader: leaderKey('a'), ...cluster }), ...more });
  return decide(obs, memory({ role: 'primary', servingTerm: 10, checkpointTerm: 10, ...mem }));
}

test.each([
  [{}, 3_600_000],
  [{ primary_stop_timeout: 7 }, 3_600_000],
  [{ primary_stop_timeout: 7, synchronous_mode: true }, 7_000],
])('with %j a primary has %i ms to stop', (config, totalMs) => {
  const requests = [{ kind: 'restart', wish: {}, id: 1 }] as const;
  const { plan } = leading({ postgres: primary(), requests }, { config: configKey(config) });
  expect(plan.steps).toMatchObject([{ job: { patience: { idleMs: 60_000, totalMs } } }]);
});

const synchronous = {
  config: configKey({ synchronous_mode: true, postgresql: { use_pg_rewind: true } }),
  sync: { value: syncOf('a', ['b']), revision: 30 },
};

const DAMAGED = { kornak: { protocol: 1, can: [], concerns: [{ kind: 'damage', detail: 'one page' }] } } as const;
const damagedStandby = { ...synchronous, members: [member('a'), member('b', DAMAGED)] };

test.each([
  ['within primary_start_timeout', {}, 60_000, 'renew'],
  ['beyond it', {}, 301_000, 'withhold'],
  ['beyond it, alone', { members: [member('a')] }, 301_000, 'renew'],
  ['with a standby that has all WAL', synchronous, 6_000, 'withhold'],
  ['with a damaged standby', damagedStandby, 6_000, 'renew'],
  ['with a damaged standby, beyond primary_start_timeout', damagedStandby, 301_000, 'withhold'],
])('the lease during recovery from a backend crash, %s', (_, cluster, forMs, verdict) => {
  const mem = { answeredMs: NOW_MS - forMs, synchronousCommit: 'on' };
  expect(leading({ postgres: postgres({ recovers: true }) }, cluster, mem).plan.verdict.kind).toBe(verdict);
});

test('a recovery is not abandoned because of one late observation', () => {
  const first = leading({ postgres: postgres({ recovers: true }) }, {}, { answeredMs: NOW_MS - 60_000 });
  const verdictAfter = (ms: number) =>
    leading({ postgres: postgres(), nowMs: NOW_MS + ms }, {}, first.memory).plan.verdict.kind;
  expect([1_000, 6_000].map(verdictAfter)).toEqual(['renew', 'withhold']);
});

test.each([{ recovers: true }, { starting: true }])(
  'a member that cannot reach etcd does not assume that no other member can take over: %j',
  (state) => {
    const longAgo = { answeredMs: NOW_MS - 301_000, startingSinceMs: NOW_MS - 301_000 };
    expect(leading({ postgres: postgres(state), cluster: unknown('silent') }, {}, longAgo).plan.verdict.kind).toBe(
      'withhold',
    );
  },
);

test('a promotion with much WAL to replay has no time limit while replay advances', () => {
  const positions = { receivedLsn: at(1e10), replayedLsn: at(1e9) };
  const behind = standby({ ...positions, upstream: undefined, receiver: undefined, receiverRuns: false });
  const term = { value: { name: 'a', timeline: 2 }, revision: 10 };
  const begun = leading({ postgres: behind }, { term }, { role: 'replica', servingTerm: undefined, isCutOff: true });
  expect(begun.plan.steps).toMatchObject([{ job: { kind: 'promote' }, deadlineMs: NOW_MS + 86_400_000 }]);
  const job = runningJob({ kind: 'promote', term: 10, aboveTimeline: 1, settings });
  const lease = held(10, { takenMs: NOW_MS - 900_000 });
  for (const server of [behind, postgres()]) {
    const verdictAfter = (stillMs: number) =>
      leading({ postgres: server, job, lease }, {}, { progress: { ...positions, atMs: NOW_MS - stillMs } }).plan.verdict
        .kind;
    expect([1_000, 301_000].map(verdictAfter)).toEqual(['renew', 'withhold']);
  }
});

test('a hung primary yields to a standby that streams with little lag, even if its published position is old', () => {
  const status = { optime: at(1e9), slots: {}, retainSlots: [] };
  const verdictAt = (lsn: number) => {
    const server = primary({ flushLsn: at(1e9), senders: [sender('b', { flushLsn: at(lsn) })] });
    const health = { ...server.health, server: { ...server.health.server, stuckSinceMs: NOW_MS - 6_000 } };
    return leading({ postgres: { ...server, health } }, { status }).plan.verdict.kind;
  };
  expect([1e9, 9e8].map(verdictAt)).toEqual(['withhold', 'renew']);
});

test('a switchover is refused for lasting lag, but not for momentary lag', () => {
  const more = {
    postgres: primary({ flushLsn: at(2e6), senders: [sender('b')] }),
    peers: new Map([['b', seen(peerStatus(), NOW_MS)]]),
  };
  const cluster = { failover: { value: { leader: 'a', candidate: 'b' }, revision: 50 } };
  expect(leading(more, cluster).rule).toBe('S35');
  const later = leading(more, cluster, { switchoverAsked: { revision: 50, sinceMs: NOW_MS - 2_000 } });
  expect(later.why).toMatch(/refused: b is \d+ bytes behind/);
});

test.each([
  ['rewind', 'primary', 1_000, 'J20'],
  ['rewind', 'primary', 11_000, 'J10'],
  ['clone', 'primary', 1_000, 'J20'],
  ['clone', 'primary', 11_000, 'J10'],
  ['clone', 'replica', 11_000, 'J20'],
] as const)('a long %s from a %s, %i ms after the leader key disappeared: %s', (kind, role, vacantMs, rule) => {
  const from = { member: 'b', upstream: { host: 'b', port: 5432 }, slot: 'a' };
  const job = { ...runningJob({ kind, from, settings, record: 'r' }), startedMs: NOW_MS - 900_000 };
  const obs = observation({ cluster: view({ members: [member('a'), member('b', { role })] }), postgres: down(), job });
  expect(decide(obs, memory({ candidateSinceMs: NOW_MS - vacantMs })).rule).toBe(rule);
});
