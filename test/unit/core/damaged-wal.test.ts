import { describe, expect, test } from 'vitest';
import {
  at,
  configKey,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  primary,
  RELEASED,
  runningJob,
  sender,
  standby,
  STREAMING,
  syncOf,
  SYSTEM_ID,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { lacksRecord } from '../../../src/core/election/wal-evidence.ts';
import { contenders } from '../../../src/core/election/contenders.ts';
import { planRecovery } from '../../../src/core/explain/recovery-plan.ts';
import { WAL_PROBLEMS, type WalReport } from '../../../src/core/model/wal-report.ts';
import type { WalPosition } from '../../../src/core/model/lsn.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeTerm, encodeTerm } from '../../../src/core/layout/own-keys.ts';
import { confirmedNow } from '../../../src/core/decide/questions/wal/record-evidence.ts';
import { makeContext } from '../../../src/core/decide/context/context.ts';

const on1 = (lsn: number): WalPosition => ({ timeline: 1, lsn: at(lsn) });
const sync = (leader: string, ...voters: string[]) => ({ value: syncOf(leader, voters), revision: 7 });
const waited = (ms: number): Partial<Memory> => ({ candidateSinceMs: NOW_MS - ms });
const forced = (candidate: string) => ({ failover: { value: { candidate }, revision: 60 } });
const reportOf = ({ plan }: Decision) => plan.publish?.kornak?.wal;
const reporting = (name: string, wal: WalReport) => member(name, { kornak: { protocol: 1, can: [], wal } });
const config = configKey({ synchronous_mode: true, kornak: { last_leader_wait: 20 } });

function lastOf(name: string, lsn: number): ClusterView['last'] {
  return { value: { name, term: 10, ...on1(lsn), final: false, confirmed: on1(lsn) }, revision: 20 };
}

test.each([
  ['the end of a later record', 9_000, 70_000, true],
  ['a page boundary inside the next record', 16_384, 70_000, false],
  ['a page boundary after the next record', 16_384, 2_000, true],
  ['a page boundary, if the next record is unknown', 16_384, undefined, false],
  ['the same position', 1_000, 1_000, false],
])('whether %s proves a loss', (_, flushed, next, expected) => {
  expect(lacksRecord({ ...on1(1_000), nextEndLsn: next === undefined ? next : at(next) }, on1(flushed))).toBe(expected);
});

describe('a primary after the crash of a backend', () => {
  const cluster = view({ config, leader: leaderKey('a'), sync: sync('a', 'b') });
  const answers = (lsn: number) =>
    new Map([['b', seen(peerStatus({ receivedLsn: at(lsn), replayedLsn: at(lsn) }), NOW_MS)]]);
  const crashed = (mem: Partial<Memory>, more: Partial<Observation> = {}): Decision =>
    decide(
      observation({
        cluster,
        lease: held(),
        postgres: { ...down(), exitedAfterCrash: true },
        peers: answers(1_000),
        ...more,
      }),
      memory({
        role: 'primary',
        servingTerm: 10,
        synchronousCommit: 'on',
        syncNamesSeen: 'b',
        lastStandbys: ['b'],
        crashedWal: on1(1_000),
        ...mem,
      }),
    );

  test('has its WAL checked before recovery', () => {
    expect(jobOf(crashed({ isWalChecked: false }))).toEqual({ kind: 'checkWal' });
    expect(crashed({ isWalChecked: false }, { cluster: unknown('down') }).rule).toBe('K50');
  });

  test('restarts in place if it is intact, also without etcd', () => {
    const restart = { kind: 'startPrimary', settings: { exitsAfterCrash: true } };
    expect(jobOf(crashed({}))).toMatchObject(restart);
    expect(jobOf(crashed({}, { cluster: unknown('down') }))).toMatchObject(restart);
  });

  test('hands over without the check if the postmaster was killed', () => {
    expect(crashed({ isWalChecked: false }, { postgres: down() }).rule).toBe('D12');
  });

  test('asks its standbys for at most a second', () => {
    expect(crashed({}, { peers: new Map() }).rule).toBe('K60');
    expect(crashed({ goneMs: NOW_MS - 1_000 }, { peers: new Map() }).rule).toBe('D20');
  });

  test.each([
    ['still shows streaming', seen(peerStatus({ receivedLsn: at(900), replicationState: 'streaming' }), NOW_MS)],
    ['has no position', seen(peerStatus({ receivedLsn: undefined, replayedLsn: undefined }), NOW_MS)],
    ['could not be read', unknown('no answer')],
  ])('asks again for at most a second if the status of a standby %s', (_, answer) => {
    const asked = (agoMs: number): Decision =>
      crashed({ goneMs: NOW_MS - agoMs, probedMs: NOW_MS - agoMs }, { peers: new Map([['b', answer]]) });
    expect(asked(20)).toMatchObject({ rule: 'K60', plan: { probe: [] } });
    expect(asked(100)).toMatchObject({ rule: 'K60', plan: { probe: [{ name: 'b' }] } });
    expect(asked(1_000).rule).toBe('D20');
  });

  test('asks its standbys again after a long check', () => {
    const outcome = { kind: 'done', facts: { readable: on1(1_000) } } as const;
    const ended = { job: { kind: 'checkWal' }, outcome, startedMs: NOW_MS - 8_000, endedMs: NOW_MS } as const;
    expect(crashed({ goneMs: ended.startedMs }, { peers: new Map(), ended }).rule).toBe('K60');
  });

  test('cancels the check after primary_start_timeout if a standby can take over', () => {
    const late = { startingSinceMs: NOW_MS - 301_000, isWalChecked: false };
    const job = runningJob({ kind: 'checkWal' });
    expect([crashed({}, { job }).rule, crashed(late, { job }).rule]).toEqual(['J20', 'J10']);
    expect(crashed(late).plan.steps).toMatchObject([{ kind: 'releaseKey' }]);
  });

  test('is checked although its last start job did not finish', () => {
    expect(crashed(crashed({ crashRecovered: true }, { postgres: primary() }).memory).rule).toBe('K50');
  });

  test('resigns if a standby or its own memory shows more WAL', () => {
    expect(crashed({}, { peers: answers(2_000) }).rule).toBe('K20');
    expect(crashed({ flushed: on1(2_000) })).toMatchObject({
      rule: 'K20',
      plan: { steps: [{ kind: 'releaseKey' }] },
      memory: { resignedTerm: 10 },
    });
    expect(crashed({ flushed: on1(2_000) }, { cluster: unknown('down') }).rule).toBe('K40');
  });

  test('does not compare the old result with WAL written since', () => {
    const { memory: after } = crashed({}, { postgres: primary({ flushLsn: at(2_000) }), peers: answers(2_000) });
    expect(after).toMatchObject({ walLoss: undefined, crashedWal: undefined, isWalChecked: false });
  });
});

describe('a crashed primary whose WAL cannot be checked', () => {
  const outcome = { kind: 'failed', why: 'pg_waldump could not be started' } as const;
  const ended = { job: { kind: 'checkWal' }, outcome, startedMs: NOW_MS, endedMs: NOW_MS } as const;
  const answer = (atMs: number) => new Map([['b', seen(peerStatus(), atMs)]]);
  const clusterWith = (more: Partial<ClusterView>) =>
    view({ config, leader: leaderKey('a'), sync: sync('a', 'b'), ...more });
  const failed = (more: Partial<Observation> = {}, mem: Partial<Memory> = {}): Decision =>
    decide(
      observation({
        cluster: clusterWith({}),
        lease: held(),
        postgres: { ...down(), exitedAfterCrash: true },
        peers: answer(NOW_MS),
        ended,
        ...more,
      }),
      memory({ role: 'primary', servingTerm: 10, synchronousCommit: 'on', syncNamesSeen: 'b', ...mem }),
    );

  test('hands over to a synchronous standby, and reports the failure', () => {
    expect(failed()).toMatchObject({
      rule: 'K55',
      plan: { steps: [{ kind: 'releaseKey' }], publish: { kornak: { walUnchecked: true } } },
    });
    expect(failed().events).toMatchObject([{ code: 'KN8326' }, { kind: 'leader.released' }]);
  });

  test('waits a second for an answer from after the crash', () => {
    const peers = answer(NOW_MS - 5_000);
    expect(failed({ peers })).toMatchObject({ rule: 'K60', plan: { probe: [{ name: 'b' }] } });
    expect(failed({ peers, ended: { ...ended, endedMs: NOW_MS - 1_000 } }, { goneMs: NOW_MS - 1_000 }).rule).toBe(
      'D20',
    );
  });

  test.each([
    ['without a synchronous standby', { cluster: clusterWith({ sync: sync('a') }) }, {}],
    [
      'if too few standbys for an election answer',
      { cluster: clusterWith({ sync: { value: syncOf('a', ['b', 'gone'], 1), revision: 7 } }) },
      {},
    ],
    [
      'if the standby may not lead',
      { cluster: clusterWith({ members: [member('b', { tags: { nofailover: true } })] }) },
      {},
    ],
    ['at once without etcd, if it had no synchronous standby', { cluster: unknown('down') }, { syncNamesSeen: '' }],
    ['after ten seconds without etcd', { cluster: unknown('down'), ended: { ...ended, endedMs: NOW_MS - 10_000 } }, {}],
    ['if commits did not wait for the standby', {}, { synchronousCommit: 'local' }],
  ])('recovers in place %s', (_, more, mem) => {
    expect(jobOf(failed(more, mem))).toMatchObject({ kind: 'startPrimary' });
  });

  test('waits out a short interruption of etcd', () => {
    expect(failed({ cluster: unknown('down') })).toMatchObject({ rule: 'K55', plan: { steps: [] } });
  });

  test('repeats a check that was cancelled', () => {
    expect(failed({ ended: { ...ended, wasCancelled: true } }).rule).toBe('K50');
  });

  test('reports the failure for a day, and is checked after the next crash', () => {
    const running = (agoMs: number): Decision =>
      failed({ ended: undefined, postgres: primary() }, { walCheckFailedMs: NOW_MS - agoMs });
    expect([1_000, 86_400_000].map((agoMs) => running(agoMs).plan.publish?.kornak?.walUnchecked)).toEqual([
      true,
      undefined,
    ]);
    expect(failed({ ended: undefined }, running(1_000).memory).rule).toBe('K50');
  });

  test('stays down for a limited time after the handover', () => {
    const vacant = observation({ cluster: clusterWith({ leader: undefined }), postgres: down() });
    const after = failed().memory;
    expect(decide(vacant, after).rule).toBe('K55');
    expect(jobOf(decide(vacant, { ...after, standAsideUntilMs: NOW_MS }))).toBeDefined();
  });

  test('finds a loss from its replay if it starts as a standby during a slow election', () => {
    const endingAt = (lsn: number) => ({ receivedLsn: at(lsn), replayedLsn: at(lsn) });
    const cluster = clusterWith({ leader: undefined, last: lastOf('a', 500) });
    const postgres = standby({ ...endingAt(1_000), replayedAll: true, mayLackWal: true });
    const lossWith = (lsn: number) => {
      const peers = new Map([['b', seen(peerStatus(endingAt(lsn)), NOW_MS)]]);
      return decide(observation({ cluster, postgres, peers }), failed().memory).memory.walLoss;
    };
    expect([lossWith(1_000), lossWith(2_000)]).toEqual([undefined, { end: on1(1_000), flushed: on1(2_000) }]);
  });

  test('finds that loss even if the next term begins while it starts', () => {
    const crashed = failed({ cluster: clusterWith({ last: lastOf('a', 500) }) }).memory;
    const postgres = standby({ receivedLsn: at(1_000), replayedLsn: at(1_000), replayedAll: true, mayLackWal: true });
    const lossWithFork = (lsn: number, mem = crashed) => {
      const history = { value: [{ ...on1(lsn), reason: '' }], revision: 11 };
      const cluster = clusterWith({ leader: leaderKey('b'), sync: sync('b'), last: lastOf('b', lsn), history });
      return decide(observation({ cluster, postgres }), mem).memory.walLoss;
    };
    expect([lossWithFork(1_000), lossWithFork(2_000)]).toEqual([undefined, { end: on1(1_000), flushed: on1(2_000) }]);
    // A replica that merely lags has lost nothing, even if a check failed in an earlier term.
    expect(lossWithFork(2_000, memory({ walCheckFailedMs: NOW_MS - 1_000 }))).toBeUndefined();
  });

  test('finds a loss from the end of its crash recovery', () => {
    const recovered = observation({
      cluster: clusterWith({ leader: leaderKey('b') }),
      postgres: down({ state: 'shut down', checkpointLsn: at(2 ** 24 + 40), beforeCheckpointLsn: at(1_200) }),
      ended: { ...ended, job: { kind: 'recoverCrash' }, outcome: { kind: 'done', facts: {} } },
    });
    const lossWith = (lsn: number) => decide(recovered, { ...failed().memory, flushed: on1(lsn) }).memory.walLoss;
    expect([lossWith(1_000), lossWith(2_000)]).toEqual([undefined, { end: on1(1_200), flushed: on1(2_000) }]);

    const history = { value: [{ ...on1(2 ** 24), reason: '' }], revision: 11 };
    const forked = { ...recovered, cluster: seen(clusterWith({ leader: leaderKey('b'), history }), NOW_MS) };
    expect(decide(forked, failed().memory).memory.walLoss).toEqual({ end: on1(1_200), flushed: on1(2 ** 24) });
  });
});

describe('a last leader that went backwards', () => {
  const booted = (more: Partial<ClusterView>, mem: Partial<Memory> = {}): Decision =>
    decide(
      observation({
        cluster: view({ config, sync: sync('a', 'b'), last: lastOf('a', 2_000), ...more }),
        postgres: down(),
      }),
      memory({ crashedWal: on1(1_000), ...mem }),
    );

  test('stays down while /sync names a standby, until an operator names a candidate', () => {
    expect(booted({}, waited(900_000))).toMatchObject({
      rule: 'K40',
      plan: { publish: { kornak: { resigned: 10, wal: { state: 'lost' } } } },
    });
    for (const name of ['a', 'b']) expect(booted(forced(name)).rule).toBe('D70');
  });

  test.each([{ leader: 'a' }, { scheduledAt: '2030-01-01T00:00:00+00:00' }])(
    'does not take a request with %j as consent to the loss',
    (request) => {
      expect(booted({ failover: { value: { candidate: 'b', ...request }, revision: 60 } }).rule).toBe('K40');
    },
  );

  test('starts at once only if it knows of no other member', () => {
    const ruleWith = (...retainSlots: string[]) =>
      booted({ sync: sync('a'), members: [member('a')], status: { ...view().status, retainSlots } }).rule;
    expect([ruleWith('a'), ruleWith('a', 'b')]).toEqual(['D70', 'K40']);
  });

  test('is checked before the crash recovery for a rewind, which would hide the loss', () => {
    const replaced = { leader: leaderKey('b', 30), members: [member('b', { role: 'primary' })] };
    expect(booted(replaced, { crashedWal: undefined, isWalChecked: false }).rule).toBe('K50');
  });

  test('waits for last_leader_wait if /sync names none', () => {
    expect([19_000, 20_000].map((ms) => booted({ sync: sync('a') }, waited(ms)).rule)).toEqual(['K40', 'D70']);
  });

  test('leads an asynchronous cluster only after that wait, however much it lost', () => {
    const cluster = view({ members: [member('a')], last: lastOf('a', 50_000_000), votes: [voteOf('a', 1_000)] });
    const postgres = standby({ receivedLsn: at(1_000), replayedLsn: at(1_000), mayLackWal: true });
    expect(decide(observation({ cluster, postgres }), memory(waited(900_000))).rule).toBe('V80');
    const withReplica = { ...cluster, members: [member('a'), member('b')] };
    expect(decide(observation({ cluster: withReplica, postgres }), memory()).rule).toBe('V26');
  });

  test('is cloned, also if only the fork proves the loss', () => {
    const cluster = {
      leader: leaderKey('b', 30),
      members: [member('a'), member('b', { role: 'primary', timeline: 2 })],
      sync: sync('b'),
      last: lastOf('b', 3_000),
      term: { value: { name: 'b', timeline: 2, from: on1(2_000) }, revision: 30 },
    };
    const first = booted(cluster);
    expect(first.rule).toBe('K30');
    const recorded = { id: '1', verdict: 'diverged', isHeld: false, leader: 'b', atMs: NOW_MS } as const;
    expect(jobOf(booted(cluster, { ...first.memory, recorded }))).toEqual({
      kind: 'setAside',
      work: 'diverged',
      record: '1',
    });
  });
});

describe('a restarted voter', () => {
  const at1000 = { receivedLsn: at(1_000), replayedLsn: at(1_000) };
  const base = {
    config,
    sync: sync('b', 'a'),
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    members: [member('a'), member('c')],
  };
  const alone = { members: [member('a')] };
  const ahead = { votes: [voteOf('c', 2_000)] };
  const electing = (
    more: Partial<ClusterView>,
    mem: Partial<Memory> = {},
    postgres = standby({ ...at1000, mayLackWal: true }),
  ): Decision =>
    decide(observation({ cluster: view({ ...base, ...more }), postgres }), memory({ hasStreamed: false, ...mem }));

  test('fetches WAL from a member outside /sync before it votes', () => {
    expect(electing(ahead).rule).toBe('V09');
    expect(jobOf(electing(ahead))).toMatchObject({ kind: 'follow', follow: { member: 'c', slot: undefined } });
  });

  test('votes at once if it has caught up since its start', () => {
    expect(electing(ahead, {}, standby(at1000)).rule).toBe('V30');
  });

  test('waits a bounded time for the other positions', () => {
    expect([4_999, 5_000].map((ms) => electing(alone, waited(ms)).rule)).toEqual(['V26', 'V30']);
    expect([29_999, 30_000].map((ms) => electing({}, waited(ms)).rule)).toEqual(['V26', 'V30']);
  });

  describe('whose source sends nothing', () => {
    const sinceMs = NOW_MS - 10_000;
    const stalled = {
      ...waited(10_000),
      progress: { ...at1000, atMs: sinceMs },
      walFetch: { term: 10, source: 'c', sinceMs, failed: [] },
    };
    const afterGivingUp = (more: Partial<ClusterView>) => electing(more, electing(ahead, stalled).memory);

    test('does not vote while that member runs, and names it as the candidate', () => {
      expect(afterGivingUp(ahead)).toMatchObject({
        rule: 'V26',
        problem: { code: 'KN8329', hint: expect.stringContaining('--candidate c') },
      });
    });

    test('votes if that member is in /sync and can win, if it is gone, or in a manual failover', () => {
      expect(afterGivingUp({ ...ahead, sync: { value: syncOf('b', ['a', 'c'], 1), revision: 7 } }).rule).toBe('V30');
      expect(afterGivingUp(alone).rule).toBe('V30');
      expect(afterGivingUp({ ...ahead, ...forced('c') }).rule).toBe('V30');
    });
  });

  test('keeps a source that is new, or still sends WAL', () => {
    const first = electing(ahead, { progress: { ...at1000, atMs: 0 } }).memory;
    const sending = { walFetch: { term: 10, source: 'c', sinceMs: 0, failed: [] } };
    const fetching = standby({ ...STREAMING, upstream: { host: 'c', port: 5432 } });
    for (const mem of [first, sending])
      expect(electing(ahead, mem, fetching)).toMatchObject({
        rule: 'V09',
        plan: { steps: [] },
        memory: { walFetch: { source: 'c' } },
      });
  });

  test('must reach the position that it had, or voted with, before the restart', () => {
    expect(electing(alone, { ...waited(900_000), flushed: on1(2_000) }).rule).toBe('V26');
    expect(electing({ ...alone, votes: [voteOf('a', 2_000)] }, waited(900_000)).rule).toBe('V26');
  });

  test('fetches after its vote only if WAL is known to be missing', () => {
    const fetches = (lsn: number) => electing({ votes: [voteOf('a', lsn), ...ahead.votes] }).rule === 'V09';
    expect([1_000, 1_500].map(fetches)).toEqual([false, true]);
  });

  test('votes despite missing WAL only if another member in /sync has voted with it', () => {
    const ruleWith = (name: string, lsn: number) =>
      electing({ ...alone, last: lastOf('b', 2_000), votes: [voteOf(name, lsn)] }, waited(900_000)).rule;
    expect([ruleWith('b', 2_000), ruleWith('b', 1_999), ruleWith('c', 2_000)]).toEqual(['V30', 'V26', 'V26']);
  });

  test('publishes the state and the end of its WAL during an election', () => {
    const unreadable = standby({ receivedLsn: at(2_000), hasUnreadableWal: true });
    const end = on1(1_000);
    expect(reportOf(electing({}))).toEqual({ state: 'unverified', end });
    expect(reportOf(electing({ last: lastOf('b', 2_000) }))).toEqual({ state: 'incomplete', end });
    expect(reportOf(electing({}, { unreadableSinceMs: 0 }, unreadable))).toEqual({ state: 'unreadable', end });
    for (const quiet of [
      electing({}, {}, unreadable),
      electing({ leader: leaderKey('b') }),
      electing({ sync: sync('b', 'c') }),
    ])
      expect(reportOf(quiet)).toBeUndefined();
  });

  test('without /sync, lets a member that can read more WAL go first for a while', () => {
    const postgres = standby({ receivedLsn: at(3_000), hasUnreadableWal: true });
    const cluster = view({ votes: [voteOf('a', 3_000), ...ahead.votes] });
    const obs = observation({ cluster, postgres, vacancy: RELEASED });
    expect([9_999, 10_000].map((ms) => decide(obs, memory(waited(ms))).rule === 'V62')).toEqual([true, false]);
  });

  test('neither votes nor leads below the confirmed position', () => {
    const short = { ...alone, last: lastOf('b', 2_000) };
    const voted = { ...short, votes: [voteOf('a', 1_000)] };
    expect(electing(short, waited(900_000))).toMatchObject({ rule: 'V26', problem: { code: 'KN8322' } });
    expect(electing(voted, waited(900_000), standby(at1000)).rule).toBe('V62');
    expect(electing({ ...voted, ...forced('a') }).plan.steps).toMatchObject([
      { kind: 'takeKey', takeOver: { wal: undefined } },
    ]);
  });

  test('is restarted for unreadable WAL only if a source has all of it', () => {
    const postgres = standby({ ...at1000, receivedLsn: at(2_000), hasUnreadableWal: true });
    const mem = { ...waited(5_000), unreadableSinceMs: 0 };
    expect([2_000, 1_500].map((lsn) => electing({ votes: [voteOf('c', lsn)] }, mem, postgres).rule)).toEqual([
      'V22',
      'V30',
    ]);
    const restart = electing(ahead, mem, postgres);
    expect([restart, electing(ahead, restart.memory, postgres)].map((each) => jobOf(each)?.kind)).toEqual([
      'stop',
      undefined,
    ]);
    for (const change of [forced('c'), { sync: sync('b', 'c') }, { votes: [] }])
      expect(electing({ ...ahead, ...change }, mem, postgres).rule).not.toBe('V22');
  });

  test('gets an upstream if it cannot finish starting, unless it has voted or was the primary', () => {
    const postgres = { ...standby(), sql: unknown('starting'), starting: true };
    const slow = { startingSinceMs: NOW_MS - 10_000 };
    const first = electing(ahead, slow, postgres);
    expect(jobOf(first)).toMatchObject({ kind: 'follow', follow: { member: 'c', slot: undefined }, isStarting: true });
    expect(electing({ votes: [voteOf('a', 900), ...ahead.votes] }, slow, postgres).rule).not.toBe('K05');
    for (const mem of [first.memory, { ...slow, crashedWal: on1(2_000) }])
      expect(electing(ahead, mem, postgres).rule).not.toBe('K05');
    expect(electing(ahead, {}, postgres).plan.steps).toEqual([]);
  });
});

describe('a replica with WAL that the leader lacks', () => {
  const led = {
    config,
    leader: leaderKey('b', 30),
    members: [member('a'), member('b', { role: 'primary', timeline: 2 })],
    history: { value: [{ ...on1(1_000), reason: '' }], revision: 31 },
  };
  const stopped = down(
    { state: 'shut down in recovery', minRecoveryEndLsn: at(3_000), minRecoveryEndTimeline: 1 },
    true,
  );

  test('is held only if the winner should have had that WAL', () => {
    const isProtected = [
      { expected: on1(2_000) },
      { missed: on1(2_000) },
      { expected: on1(1_000) },
      { expected: on1(8_192) },
      undefined,
    ].map((wal) => {
      const cluster = view({ ...led, term: { value: { name: 'b', timeline: 2, wal }, revision: 30 } });
      const job = jobOf(decide(observation({ cluster, postgres: stopped }), memory()));
      return job?.kind === 'recordDivergence' ? job.protect === true : job;
    });
    expect(isProtected).toEqual([true, true, false, false, false]);
  });

  test('publishes that it is held, so that no restore overwrites it', () => {
    const recorded = {
      id: '1',
      verdict: 'diverged',
      isHeld: true,
      isProtected: true,
      leader: 'b',
      atMs: NOW_MS,
    } as const;
    expect(reportOf(decide(observation({ cluster: view(led), postgres: stopped }), memory({ recorded })))).toEqual({
      state: 'held',
    });
  });

  describe('on the same timeline', () => {
    const postgres = { ...standby(), isAheadOfPrimary: true } as const;
    const ahead = (more: Partial<ClusterView>, obs: Partial<Observation> = {}, mem: Partial<Memory> = {}): Decision =>
      decide(observation({ cluster: view({ ...led, ...more }), postgres, ...obs }), memory(mem));

    test('refuses a restart, also without etcd', () => {
      const requests = [{ kind: 'restart', id: 1, wish: {} }] as const;
      expect(ahead({}, { requests }).plan.steps).toMatchObject([{ kind: 'answer', ok: false }]);
      expect(ahead({}, { requests, cluster: unknown('down') }).plan.steps).toMatchObject([
        { kind: 'answer', ok: false },
      ]);
    });

    test('leaves /sync', () => {
      expect(ahead({ sync: sync('b', 'a') }).plan.publish?.tags).toMatchObject({ nosync: true });
    });

    test('is neither repaired nor started because of a manual failover', () => {
      expect(ahead(forced('c')).rule).toBe('K10');
      expect(
        ahead({ ...forced('c'), leader: undefined }, { postgres: { ...stopped, isAheadOfPrimary: true } }).rule,
      ).toBe('K10');
    });

    test('leads only if an operator names it', () => {
      const vacant = { leader: undefined, history: view().history, votes: [voteOf('a', 1_000)] };
      const mem = waited(LIMITS.successorFirstMs);
      const rules = [{}, forced('c'), forced('a')].map(
        (request) => ahead({ ...vacant, ...request }, { vacancy: RELEASED }, mem).rule,
      );
      expect(rules).toEqual(['K10', 'V62', 'V80']);
    });
  });

  test('is disconnected and not started again if it is ahead on the same timeline', () => {
    const ruled = (postgres: Observation['postgres'], mem: Partial<Memory> = {}): Decision =>
      decide(observation({ cluster: view(led), postgres: { ...postgres, isAheadOfPrimary: true } }), memory(mem));
    expect(jobOf(ruled(standby({ ...STREAMING, upstream: { host: 'b', port: 5432 } })))?.kind).toBe('cutOff');
    expect(ruled(stopped)).toMatchObject({
      rule: 'K10',
      plan: { steps: [], publish: { kornak: { wal: { state: 'ahead' } } } },
    });
    expect(ruled(stopped, { reclone: { cause: 'reinitialize', why: '', fromLeader: false } }).rule).toBe('D55');
  });
});

test('the confirmed position includes a standby that is being added to /sync', () => {
  const senders = [sender('b', { flushLsn: at(900) }), sender('c', { flushLsn: at(700) })];
  const postgres = primary({ senders, sync: { names: '2 (b,c)', synchronousCommit: 'on', checkpointerAgrees: true } });
  const cluster = view({ sync: sync('a', 'b') });
  expect(confirmedNow(makeContext(observation({ cluster, postgres }), memory()), cluster)).toEqual(on1(700));
});

test('the election and the recovery plan both rank by readable WAL', () => {
  const members = [reporting('b', { state: 'unreadable', end: on1(500) }), member('c')];
  const cluster = view({ sync: sync('a', 'b'), members, votes: [voteOf('b', 2_000), voteOf('c', 1_000)] });
  const field = contenders({ view: cluster, peers: new Map(), maximumLagBytes: 0, checkTimeline: false });
  expect(field).toMatchObject([{ name: 'c' }, { name: 'b', rank: undefined }]);
  const facts = field.map(({ name, position }) => ({
    name,
    position,
    systemId: SYSTEM_ID,
    server: 'standby',
    controlState: undefined,
    isExact: true,
    wasPrimary: false,
    priority: 1,
    neverLeader: undefined,
    why: undefined,
    walProblem: name === 'b' ? WAL_PROBLEMS.unreadable : undefined,
  }));
  expect(planRecovery(facts, cluster)).toMatchObject({ winner: undefined, fallback: { name: 'c' } });
});

test('the member key and the term record keep their WAL fields', () => {
  const { data } = reporting('b', { state: 'lost', end: on1(500) });
  expect(decodeMember(encodeMember(data)).value).toEqual(data);
  const term = { name: 'a', timeline: 2, wal: { confirmed: on1(1), expected: on1(2), missed: on1(3) } };
  expect(decodeTerm(encodeTerm(term)).value).toEqual(term);
});
