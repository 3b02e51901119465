// Leader elections: the deciding rule and its explanation.
import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView, Tags } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation, PeerStatus, Vacancy } from '../../../src/core/model/observation.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  voteOf,
  RELEASED,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

/** An agent that started while the cluster had no leader. */
const unwatched: Vacancy = { sinceMs: NOW_MS - 7_000, previous: undefined, manner: 'vanished' };
const longAgo = { candidateSinceMs: NOW_MS - 7_000 };
const MISSED = { value: { leader: 'b', candidate: 'a', scheduledAt: '2026-11-23T03:00:00+00:00' }, revision: 9 };
/** Rule V08 no longer leaves a released lock to the successor. */
const AFTER_HANDOVER = { candidateSinceMs: NOW_MS - LIMITS.successorFirstMs };
const streaming = { status: 'streaming', upstream: undefined, slot: 'a', timeline: 1 };

function self(tags: Tags): Observation['self'] {
  return { ...observation().self, tags };
}

const answers = (name: string, status: PeerStatus, atMs = NOW_MS): Observation['peers'] =>
  new Map([[name, seen(status, atMs)]]);

interface Case {
  readonly name: string;
  readonly cluster?: Partial<ClusterView>;
  readonly more?: Partial<Omit<Observation, 'cluster'>>;
  readonly mem?: Partial<Memory>;
  readonly rule: string;
  readonly why?: string;
}

function run({ cluster, more, mem }: Case) {
  const votes = [voteOf('a', 1000)];
  const obs = observation({
    postgres: standby(),
    vacancy: RELEASED,
    cluster: view({ members: [member('a'), member('c')], votes, ...cluster }),
    ...more,
  });
  return decide(obs, memory({ hasStreamed: true, ...mem }));
}

function table(cases: readonly Case[]): void {
  test.each(cases)('$name', (one) => {
    const decision = run(one);
    expect(decision.rule).toBe(one.rule);
    if (one.why !== undefined) expect(decision.why).toContain(one.why);
  });
}

const both = (own: number, other: number) => [voteOf('a', own), voteOf('c', other)];
const tagged = (tags: Tags) => [member('a'), member('c', { tags })];
const THIRD = {
  members: ['a', 'c', 'd'].map((name) => member(name)),
  votes: [...both(1000, 1200), voteOf('d', 1100)],
};

describe('the order of candidates', () => {
  table([
    {
      name: 'at equal positions the higher priority wins',
      cluster: { votes: both(1000, 1000), members: tagged({ failover_priority: 2 }) },
      rule: 'V78',
      why: 'c has equally tolerable WAL position and priority 2, while this node has priority 1',
    },
    {
      name: 'the higher priority wins among several synchronous standbys (known failure 10)',
      cluster: {
        votes: both(1000, 1000),
        members: tagged({ failover_priority: 2 }),
        sync: { value: syncOf('b', ['a', 'c']), revision: 30 },
      },
      rule: 'V78',
      why: 'priority 2',
    },
    {
      name: 'more WAL outweighs any priority',
      cluster: { votes: both(1000, 1001), members: tagged({ failover_priority: 0.5 }) },
      rule: 'V80',
    },
    {
      name: 'a member that is ahead is awaited',
      cluster: { votes: both(1000, 1001) },
      more: { self: self({ failover_priority: 9 }) },
      rule: 'V78',
      why: 'Wal position of c is ahead of my wal position',
    },
    {
      name: 'a former leader with a higher priority delays the election only briefly (known failure 18)',
      cluster: { votes: both(1000, 1000), members: tagged({ failover_priority: 9 }) },
      mem: { better: { name: 'c', sinceMs: NOW_MS - 2_000 } },
      rule: 'V80',
    },
    {
      name: 'a former leader that is ahead of the synchronous standby delays it only briefly (known failure 81)',
      cluster: { votes: both(1000, 1100), sync: { value: syncOf('c', ['a']), revision: 30 } },
      more: { vacancy: { ...RELEASED, previous: { name: 'c', term: 10, leaseTtlMs: 6_000 } } },
      mem: { better: { name: 'c', sinceMs: NOW_MS - 2_000 } },
      rule: 'V80',
    },
    {
      name: 'if the best candidate does not take over, the second gets its turn before the third',
      cluster: THIRD,
      mem: { better: { name: 'c', sinceMs: NOW_MS - 3_999 } },
      rule: 'V78',
      why: 'd ',
    },
    {
      name: 'the third candidate leads after the first two have had their turns',
      cluster: THIRD,
      mem: { better: { name: 'c', sinceMs: NOW_MS - 4_000 } },
      rule: 'V80',
    },
    {
      name: 'a better candidate that is not in /failsafe is not awaited',
      cluster: {
        votes: both(1000, 1100),
        config: configKey({ failsafe_mode: true }),
        failsafe: { value: { a: 'http://a', b: 'http://b' }, revision: 12 },
      },
      rule: 'V80',
    },
    {
      name: 'the old leader of a switchover is awaited if it has more WAL',
      cluster: { votes: both(1000, 1100), failover: { value: { leader: 'c' }, revision: 60 } },
      rule: 'V78',
    },
    {
      name: 'the old leader of a switchover is not awaited for its priority',
      cluster: {
        votes: both(1000, 1000),
        members: tagged({ failover_priority: 2 }),
        failover: { value: { leader: 'c' }, revision: 60 },
        last: { value: { name: 'c', term: 10, timeline: 1, lsn: at(950), final: true }, revision: 61 },
      },
      rule: 'V80',
    },
    {
      name: 'a better candidate that is tagged nofailover is not awaited',
      cluster: { votes: both(1000, 1100), members: tagged({ failover_priority: 0 }) },
      rule: 'V80',
    },
    {
      name: 'a better candidate whose watchdog failed is not awaited',
      cluster: { votes: both(1000, 1100) },
      more: { peers: answers('c', peerStatus({ watchdogFailed: true })) },
      rule: 'V80',
    },
    {
      name: 'the vote of a member that does not answer is not awaited',
      more: { peers: new Map([['c', unknown('connection refused')]]) },
      rule: 'V80',
    },
    {
      name: 'the vote of a member that answers is awaited',
      more: { peers: answers('c', peerStatus()) },
      rule: 'V76',
      why: 'waiting for the vote of c',
    },
  ]);
});

describe('ineligible members', () => {
  table([
    {
      name: 'nofailover',
      more: { self: self({ nofailover: true }) },
      rule: 'V35',
      why: 'following a different leader because I am not allowed to promote',
    },
    { name: 'a priority of 0', more: { self: self({ failover_priority: 0 }) }, rule: 'V35' },
    {
      name: 'a priority of 0 is overridden by nofailover: false',
      cluster: { members: [member('a')] },
      more: { self: self({ nofailover: false, failover_priority: 0 }) },
      rule: 'V80',
    },
    {
      name: 'a member beyond maximum_lag_on_failover',
      cluster: { status: { optime: at(1000 + 1_048_577), slots: {}, retainSlots: [] } },
      rule: 'V70',
    },
    ...[
      {
        name: 'lag does not exclude a member that was promoted by manual failover and published nothing (soak seed 108220)',
        timeline: 3,
        rule: 'V80',
      },
      { name: 'lag excludes a member whose manual failover has not promoted it yet', timeline: 1, rule: 'V70' },
      { name: 'lag behind a later Patroni leader excludes the member', timeline: 3, optime: 2_000_000, rule: 'V70' },
    ].map(({ name, timeline, optime = 3_000_000, rule }) => ({
      name,
      cluster: {
        members: [member('a')],
        votes: [{ ...voteOf('a', 1000), position: { timeline, lsn: at(1000) } }],
        status: { optime: at(optime), slots: {}, retainSlots: [] },
        last: { value: { name: 'b', term: 4, timeline: 2, lsn: at(3_000_000), final: false }, revision: 5 },
        term: { value: { name: 'a', timeline: 3, from: { timeline: 1, lsn: at(900) } }, revision: 10 },
      },
      more: { postgres: standby({ timeline }) },
      rule,
    })),
    {
      name: 'a lagging member that is the candidate of a scheduled switchover',
      cluster: {
        status: { optime: at(1000 + 1_048_577), slots: {}, retainSlots: [] },
        failover: { value: { leader: 'b', candidate: 'a', scheduledAt: '2026-11-25T00:00:00+00:00' }, revision: 9 },
      },
      rule: 'V70',
    },
    ...(['expired', 'released'] as const).map((manner) => ({
      name: `the lagging candidate of an overdue switchover, after a crash that left the leader key ${manner}`,
      cluster: {
        members: [member('a')],
        status: { optime: at(1000 + 1_048_577), slots: {}, retainSlots: [] },
        failover: MISSED,
      },
      more: { vacancy: { ...RELEASED, manner } },
      mem: longAgo,
      rule: 'V70',
    })),
    {
      name: 'a member behind the last leader position, even without /status',
      cluster: {
        last: { value: { name: 'b', term: 10, timeline: 1, lsn: at(2_000_000), final: false }, revision: 5 },
      },
      rule: 'V70',
    },
    {
      name: 'WAL on an older timeline counts only up to the fork',
      cluster: {
        votes: [voteOf('a', 5_000_000)],
        last: { value: { name: 'b', term: 10, timeline: 2, lsn: at(3_000_000), final: false }, revision: 5 },
        history: { value: [{ timeline: 1, lsn: at(500), reason: 'r' }], revision: 6 },
      },
      more: { postgres: standby({ receivedLsn: at(5_000_000) }) },
      rule: 'V70',
    },
    {
      name: 'WAL on a timeline outside the last leader’s history counts only up to a known fork',
      cluster: {
        votes: [voteOf('a', 5_000_000, { timeline: 2 })],
        last: { value: { name: 'b', term: 10, timeline: 3, lsn: at(3_000_000), final: false }, revision: 5 },
        history: { value: [{ timeline: 1, lsn: at(500), reason: 'r' }], revision: 6 },
      },
      more: { postgres: standby({ timeline: 2, receivedLsn: at(5_000_000) }) },
      rule: 'V70',
    },
    {
      name: 'WAL on a timeline that forked earlier counts only up to that earlier fork',
      cluster: {
        votes: [voteOf('a', 3_000_000, { timeline: 4 })],
        last: { value: { name: 'b', term: 10, timeline: 5, lsn: at(3_000_500), final: false }, revision: 5 },
        history: { value: [{ timeline: 2, lsn: at(500), reason: 'r' }], revision: 6 },
        term: { value: { name: 'b', timeline: 5, from: { timeline: 3, lsn: at(3_000_100) } }, revision: 10 },
      },
      more: { postgres: standby({ timeline: 4, receivedLsn: at(3_000_000) }) },
      rule: 'V70',
    },
    {
      name: 'without /history, a timeline before the last fork may have diverged anywhere (soak seed 109061)',
      cluster: {
        votes: [voteOf('a', 3_000_000, { timeline: 2 })],
        last: { value: { name: 'b', term: 10, timeline: 5, lsn: at(3_000_500), final: false }, revision: 5 },
        term: { value: { name: 'b', timeline: 5, from: { timeline: 4, lsn: at(3_000_100) } }, revision: 10 },
      },
      more: { postgres: standby({ timeline: 2, receivedLsn: at(3_000_000) }) },
      rule: 'V70',
    },
    {
      name: 'WAL on an older timeline counts only up to the fork before /history records it',
      cluster: {
        votes: [voteOf('a', 5_000_000)],
        last: { value: { name: 'b', term: 10, timeline: 2, lsn: at(3_000_000), final: false }, revision: 5 },
        term: { value: { name: 'b', timeline: 2, from: { timeline: 1, lsn: at(500) } }, revision: 10 },
      },
      more: { postgres: standby({ receivedLsn: at(5_000_000) }) },
      rule: 'V70',
    },
    {
      name: 'check_timeline',
      cluster: {
        config: configKey({ check_timeline: true }),
        history: { value: [{ timeline: 1, lsn: at(2_000), reason: 'r' }], revision: 6 },
      },
      rule: 'V72',
    },
    ...[
      {
        name: 'check_timeline does not undo the manual failover by which a member acquired the lock (soak seed 105031)',
        ledOn: 2,
        rule: 'V80',
      },
      { name: 'check_timeline excludes that member once it has led on a later timeline', ledOn: 3, rule: 'V72' },
    ].map(({ name, ledOn, rule }) => ({
      name,
      cluster: {
        config: configKey({ check_timeline: true }),
        history: { value: [{ timeline: ledOn - 1, lsn: at(2_000), reason: 'r' }], revision: 6 },
        term: { value: { name: 'a', timeline: 3, from: { timeline: 1, lsn: at(1000) } }, revision: 10 },
        sync: { value: syncOf('a', []), revision: 10 },
      },
      rule,
    })),
    {
      name: 'an asynchronous member in a synchronous cluster (known failure 61)',
      cluster: {
        sync: { value: syncOf('b', ['c']), revision: 30 },
        failover: { value: { leader: 'b' }, revision: 60 },
      },
      mem: AFTER_HANDOVER,
      rule: 'V65',
      why: 'not one of the synchronous members (b, c)',
    },
    {
      name: 'too few votes',
      cluster: { members: [member('a')], sync: { value: syncOf('b', ['a', 'c'], 1), revision: 30 } },
      rule: 'V85',
    },
    {
      name: 'any member while the old leader is still running as primary (known failure 54)',
      cluster: { members: [member('a'), member('b')] },
      more: { peers: answers('b', peerStatus({ role: 'primary', location: at(1000) })) },
      rule: 'V85',
      why: 'b is still running as primary',
    },
    {
      name: 'a status from before the leader key disappeared is ignored',
      more: { peers: answers('c', peerStatus({ role: 'primary' }), NOW_MS - 500) },
      cluster: { members: [member('a')] },
      rule: 'V80',
    },
  ]);

  test('any member while WAL still arrives, with primary_race_backoff', () => {
    const one = (waitedMs: number, movedMs: number) =>
      run({
        name: '',
        rule: '',
        cluster: { config: configKey({ primary_race_backoff: 5 }) },
        more: {
          vacancy: { ...RELEASED, manner: 'expired' },
          postgres: standby({ receiver: streaming, receiverRuns: true }),
        },
        mem: { candidateSinceMs: NOW_MS - waitedMs, received: { lsn: at(1000), movedMs: NOW_MS - movedMs } },
      });
    expect(one(1_000, 200)).toMatchObject({ rule: 'V05', why: 'wal position moved since last heart beat loop' });
    expect(one(5_000, 200).rule).toBe('V10');
    expect(one(1_000, 1_000).rule).toBe('V10');
  });
});

describe('a Patroni member, which cannot vote,', () => {
  const { kornak: _, ...plain } = memberData();
  const patroni = { ...member('c'), data: { ...plain, apiUrl: 'http://c:8008/patroni' } };
  const sync = { value: syncOf('b', ['a', 'c'], 1), revision: 30 };
  table([
    { name: 'is asked first', cluster: { members: [member('a'), patroni] }, rule: 'V76' },
    {
      name: 'is awaited if it is ahead',
      cluster: { members: [member('a'), patroni] },
      more: { peers: answers('c', peerStatus({ receivedLsn: at(1001) })) },
      rule: 'V78',
    },
    {
      name: 'is not awaited forever',
      cluster: { members: [member('a'), patroni] },
      more: { peers: answers('c', peerStatus({ receivedLsn: at(1001) })) },
      mem: { ...longAgo, better: { name: 'c', sinceMs: NOW_MS - 2_000 } },
      rule: 'V80',
    },
    {
      name: 'causes no delay if it does not answer',
      cluster: { members: [member('a'), patroni] },
      more: { peers: new Map([['c', unknown('refused')]]) },
      rule: 'V80',
    },
    {
      name: 'counts with its reported position if it is synchronous',
      cluster: { members: [member('a'), patroni], sync },
      more: { peers: answers('c', peerStatus()) },
      rule: 'V80',
      why: '2 votes from synchronous members',
    },
    {
      name: 'does not count if it is ahead',
      cluster: { members: [member('a'), patroni], sync },
      more: { peers: answers('c', peerStatus({ receivedLsn: at(1001) })) },
      mem: { ...longAgo, better: { name: 'c', sinceMs: NOW_MS - 2_000 } },
      rule: 'V85',
    },
    {
      name: 'prevents the leader in /sync from returning alone',
      cluster: {
        members: [member('a'), patroni],
        sync: { value: syncOf('a', ['c'], 1), revision: 30 },
      },
      more: { peers: new Map([['c', unknown('refused')]]) },
      rule: 'V85',
    },
  ]);
});

describe('after a total outage', () => {
  const term = { value: { name: 'c', timeline: 1 }, revision: 10 };
  const last = (final: boolean, position = 1000) => ({
    value: { name: 'c', term: 10, timeline: 1, lsn: at(position), final },
    revision: 11,
  });
  const alone = { members: [member('a')], term };
  const back = { vacancy: unwatched };
  table([
    {
      name: 'the last leader is awaited',
      cluster: { ...alone, last: last(false, 13_000_000) },
      more: back,
      mem: longAgo,
      rule: 'V55',
      why: '293 s for the last leader, c: it has at least 12.4 MB',
    },
    {
      name: 'kornak.last_leader_wait sets the time',
      cluster: { ...alone, last: last(false), config: configKey({ kornak: { last_leader_wait: '10min' } }) },
      more: back,
      mem: longAgo,
      rule: 'V55',
      why: '593 s',
    },
    {
      name: 'it is not awaited with kornak.last_leader_wait: 0',
      cluster: { ...alone, last: last(false), config: configKey({ kornak: { last_leader_wait: 0 } }) },
      more: back,
      mem: longAgo,
      rule: 'V80',
    },
    ...[
      { slot: 'a', rule: 'V80' },
      { slot: 'b', rule: 'V55' },
    ].map(({ slot, rule }) => ({
      name: `in failsafe mode, that applies only to a member that the last leader knew (${slot})`,
      cluster: {
        ...alone,
        last: last(false),
        status: { optime: undefined, slots: { [slot]: at(1000) }, retainSlots: [] },
        config: configKey({ failsafe_mode: true, kornak: { last_leader_wait: 0 } }),
      },
      more: back,
      mem: longAgo,
      rule,
    })),
    {
      name: 'it is awaited even by a member at its last published position',
      cluster: { ...alone, last: last(false) },
      more: back,
      mem: longAgo,
      rule: 'V55',
      why: 'it may have WAL',
    },
    {
      name: 'the last leader takes over at once',
      cluster: { members: [member('a')], last: last(false) },
      more: back,
      mem: longAgo,
      rule: 'V80',
    },
    {
      name: 'a member with all WAL up to a clean shutdown takes over at once',
      cluster: { ...alone, last: last(true) },
      more: back,
      mem: longAgo,
      rule: 'V80',
    },
    {
      name: 'a clean shutdown in an earlier term does not count',
      cluster: { ...alone, last: { ...last(true), value: { ...last(true).value, term: 9 } } },
      more: back,
      mem: longAgo,
      rule: 'V55',
    },
    {
      name: 'a clean shutdown does not count if Patroni published a later position',
      cluster: { ...alone, last: last(true), status: { optime: at(1001), slots: {}, retainSlots: [] } },
      more: back,
      mem: longAgo,
      rule: 'V55',
    },
    {
      name: 'a member that is behind a clean shutdown waits',
      cluster: { ...alone, last: last(true, 1001) },
      more: back,
      mem: longAgo,
      rule: 'V55',
    },
    {
      name: 'a member that saw the term end does not wait',
      cluster: { ...alone, last: last(false) },
      mem: longAgo,
      rule: 'V80',
    },
    {
      name: 'a member that saw only the leader key waits',
      cluster: { ...alone, last: last(false) },
      mem: { ...longAgo, hasStreamed: false },
      rule: 'V55',
    },
    {
      name: 'a member that saw an earlier term end waits',
      cluster: { ...alone, last: last(false) },
      more: { vacancy: { ...unwatched, previous: { name: 'b', term: 9, leaseTtlMs: 6_000 } } },
      mem: { ...longAgo, termSeen: { revision: 10, sinceMs: NOW_MS - 7_000 } },
      rule: 'V55',
    },
    {
      name: 'with synchronous replication only the votes decide',
      cluster: { ...alone, last: last(false, 13_000_000), sync: { value: syncOf('c', ['a']), revision: 30 } },
      more: back,
      rule: 'V80',
    },
    {
      name: 'the wait ends once the last leader has voted',
      cluster: { ...alone, last: last(false), votes: both(1000, 900) },
      more: back,
      mem: longAgo,
      rule: 'V80',
    },
    {
      name: 'the last leader wins if its vote is ahead',
      cluster: { ...alone, last: last(false), votes: both(1000, 1100) },
      more: back,
      mem: { ...longAgo, candidateSinceMs: NOW_MS - 60_000 },
      rule: 'V78',
    },
    {
      name: 'a vote that has outlived the last leader does not show that it is back (soak seed 104894)',
      cluster: { ...alone, last: last(false), votes: both(1000, 1100) },
      more: { ...back, peers: new Map([['c', unknown('no answer')]]) },
      mem: { ...longAgo, better: { name: 'c', sinceMs: NOW_MS - 60_000 } },
      rule: 'V55',
    },
    {
      name: 'nor does an agent that answers while its PostgreSQL is down',
      cluster: { ...alone, last: last(false), votes: both(1000, 1100) },
      more: { ...back, peers: new Map([['c', seen(peerStatus({ state: 'stopped' }), NOW_MS)]]) },
      mem: { ...longAgo, better: { name: 'c', sinceMs: NOW_MS - 60_000 } },
      rule: 'V55',
    },
    {
      name: 'the last leader does not wait for its own lease',
      cluster: {
        members: [member('a')],
        term: { ...term, value: { name: 'a', timeline: 1 } },
        last: { ...last(false), value: { ...last(false).value, name: 'a' } },
      },
      more: { vacancy: { ...unwatched, sinceMs: NOW_MS - 20 } },
      rule: 'V80',
    },
    {
      name: 'the last leader waits for the lease of a later Patroni leader',
      cluster: {
        members: [member('a')],
        term: { ...term, value: { name: 'a', timeline: 1 } },
        last: { ...last(false), value: { ...last(false).value, name: 'a' } },
        status: { optime: at(1001), slots: {}, retainSlots: [] },
      },
      more: { vacancy: { ...unwatched, sinceMs: NOW_MS - 20 } },
      rule: 'V50',
    },
    {
      name: 'primary_start_timeout limits the wait',
      cluster: { ...alone, last: last(false) },
      more: back,
      mem: { candidateSinceMs: NOW_MS - 300_000 },
      rule: 'V80',
    },
    {
      name: 'maximum_lag_on_failover still applies after the wait',
      cluster: { ...alone, last: last(false, 13_000_000) },
      more: back,
      mem: { candidateSinceMs: NOW_MS - 300_000 },
      rule: 'V70',
    },
    {
      name: 'a manual failover ends the wait',
      cluster: { ...alone, last: last(false, 13_000_000), failover: { value: { candidate: 'a' }, revision: 60 } },
      more: back,
      mem: longAgo,
      rule: 'V80',
    },
  ]);
});

describe('a manual failover', () => {
  const sync = { value: syncOf('b', ['c']), revision: 30 };
  const failover = { value: { candidate: 'a' }, revision: 60 };
  const members = [member('a')];
  table([
    {
      name: 'to a member outside /sync first waits for the members in /sync',
      cluster: { members, sync, failover },
      mem: longAgo,
      rule: 'V65',
      why: 'the manual failover proceeds in',
    },
    {
      name: 'to a member outside /sync proceeds if they do not take over',
      cluster: { members, sync, failover },
      mem: { candidateSinceMs: NOW_MS - 15_000 },
      rule: 'V65',
      why: 'manual failover; commits that exist only on b, c are lost',
    },
    {
      name: 'is required for a member outside /sync: a switchover is not enough',
      cluster: { members, sync, failover: { value: { leader: 'b', candidate: 'a' }, revision: 60 } },
      mem: { candidateSinceMs: NOW_MS - 60_000 },
      rule: 'V65',
      why: 'not one of the synchronous members',
    },
  ]);

  test('starts a term without synchronous standbys that may be ahead of its leader', () => {
    const one = {
      name: '',
      rule: '',
      cluster: { members, sync, failover },
      mem: { candidateSinceMs: NOW_MS - 15_000 },
    };
    expect(run(one).plan.steps).toMatchObject([{ takeOver: { sync: { leader: 'a', voters: [], quorum: 0 } } }]);
  });

  test('needs no quorum for a candidate that has all WAL (known failure 19)', () => {
    const named = { name: '', rule: '', cluster: { failover, sync: { value: syncOf('b', ['a']), revision: 30 } } };
    expect(run(named).plan.steps.map((step) => step.kind)).toEqual(['takeKey']);
  });
});

test('reports the lost WAL with the takeover', () => {
  const { events } = run({
    name: '',
    rule: '',
    cluster: { members: [member('a')], status: { optime: at(1300), slots: {}, retainSlots: [] } },
  });
  expect(events[0]).toMatchObject({ kind: 'leader.acquired', evidence: { behindBytes: '300' } });
  expect(events[0]?.evidence).toMatchObject({ behindBytes: '300' });
  expect(events[0]?.text).toContain('300 bytes behind');
});

test('the loser logs the reason when it follows the winner', () => {
  const cluster = {
    leader: leaderKey('c', 20),
    term: { value: { name: 'c', timeline: 2, from: { timeline: 1, lsn: at(1000) }, priority: 2 }, revision: 20 },
  };
  const mem = { vote: { term: 10, position: { timeline: 1, lsn: at(1000) } } };
  const one = { name: '', rule: '', cluster, mem, more: { vacancy: undefined } };
  expect(run(one)).toMatchObject({ rule: 'R10' });
  expect(run(one).why).toContain('c has equally tolerable WAL position and priority 2, while this node has priority 1');
  const more = { vacancy: undefined, self: self({ failover_priority: 0 }) };
  expect(run({ ...one, more }).why).toContain('because I am not allowed to promote');
});

test('peers are polled as soon as replication breaks, at a limited rate', () => {
  const ledByB = { leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' }), member('c')] };
  const upstream = { host: 'b', port: 5432 };
  const asked = (receiver: typeof streaming | undefined, probedMs: number) =>
    decide(
      observation({ postgres: standby({ upstream, receiverRuns: true, receiver }), cluster: view(ledByB) }),
      memory({ probedMs }),
    ).plan.probe.map(({ name }) => name);
  expect(asked(streaming, 0)).toEqual([]);
  expect(asked(undefined, 0)).toEqual(['b', 'c']);
  expect(asked(undefined, NOW_MS - 500)).toEqual([]);
});

describe('a switchover that became due while its leader was down is not a manual failover', () => {
  const cluster = {
    members: [member('a')],
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    failover: MISSED,
  };
  const afterOutage = { more: { vacancy: unwatched }, mem: { ...longAgo, hasStreamed: false } };
  table([
    { name: 'the leader is awaited', cluster, ...afterOutage, rule: 'V55' },
    {
      name: 'no member takes over while the leader may write unguarded',
      cluster: { ...cluster, unguarded: [{ name: 'b', term: 10, revision: 11 }] },
      ...afterOutage,
      rule: 'V48',
    },
    ...[{ scheduledAt: MISSED.value.scheduledAt }, {}].map((time) => ({
      name: `the leader takes part in the election when it returns with the most WAL: ${JSON.stringify(time)}`,
      cluster: { votes: both(1000, 900), failover: { value: { leader: 'a', ...time }, revision: 9 } },
      ...afterOutage,
      rule: 'V80',
    })),
  ]);
});

describe('a Patroni leader releases the lock for a scheduled switchover before it reports that it has stopped', () => {
  const { kornak: _, ...patroni } = memberData({ state: 'stopping', role: 'demoted' });
  table([
    {
      name: 'the requested candidate has precedence',
      cluster: {
        members: [member('a'), { ...member('b'), data: patroni }, member('c')],
        sync: { value: syncOf('b', ['a', 'c']), revision: 8 },
        votes: both(1000, 1000),
        failover: { ...MISSED, value: { ...MISSED.value, candidate: 'c' } },
      },
      more: { vacancy: { ...RELEASED, manner: 'vanished' } },
      rule: 'V60',
    },
  ]);
});

describe('a member with all WAL, when a switchover request names another', () => {
  const cluster = {
    failover: { value: { leader: 'b', candidate: 'c' }, revision: 60 },
    last: { value: { name: 'b', term: 10, timeline: 1, lsn: at(950), final: true }, revision: 61 },
  };
  const more = { vacancy: RELEASED };
  const outdated = [voteOf('a', 1000), { ...voteOf('c', 900), term: 9 }];
  table([
    {
      name: 'takes over at once if that one lacks WAL',
      cluster: { ...cluster, votes: both(1000, 900) },
      more,
      rule: 'V80',
    },
    {
      name: 'waits if that one has all WAL too',
      cluster: { ...cluster, votes: both(1000, 1000) },
      more,
      mem: AFTER_HANDOVER,
      rule: 'V60',
    },
    {
      name: 'does not judge by a vote of an earlier term',
      cluster: { ...cluster, votes: outdated },
      more,
      mem: AFTER_HANDOVER,
      rule: 'V60',
    },
  ]);
});

describe('the leader of a scheduled switchover', () => {
  const cluster = {
    votes: both(1000, 990),
    failover: { ...MISSED, value: { ...MISSED.value, leader: 'a', candidate: 'c' } },
  };
  const last = { value: { name: 'a', term: 10, timeline: 1, lsn: at(950), final: true }, revision: 11 };
  // It sees its own release as such only until it publishes its position again.
  const own: Vacancy = { ...RELEASED, previous: { name: 'a', term: 10, leaseTtlMs: 6_000 }, manner: 'vanished' };
  table([
    {
      name: 'stays out of the election after releasing the lock',
      cluster: { ...cluster, last },
      more: { vacancy: own },
      rule: 'V60',
    },
    {
      name: 'stays out of the election in a standby cluster, where nothing is shut down',
      cluster: { ...cluster, config: configKey({ standby_cluster: { host: 'far' } }) },
      more: { vacancy: own },
      rule: 'V60',
    },
    {
      name: 'takes part if the switchover became due during a clean shutdown of the cluster',
      cluster: { ...cluster, last },
      more: { vacancy: unwatched },
      mem: longAgo,
      rule: 'V80',
    },
  ]);
});

describe('a member that would win leaves the lock to others', () => {
  const concerns = [{ kind: 'reindex', detail: 'glibc 2.36 instead of 2.31' }] as const;
  const fitness = { missingVolumes: [], isCheckingVolumes: false, concerns, refusedLogins: [] };
  const switchedAway = {
    votes: both(1000, 990),
    failover: { value: { leader: 'a' }, revision: 9 },
    last: { value: { name: 'a', term: 10, timeline: 1, lsn: at(950), final: true }, revision: 11 },
  };
  table([
    {
      name: 'if it would have to rebuild the indexes',
      cluster: { votes: both(1000, 990), term: { value: { name: 'b', timeline: 1 }, revision: 10 } },
      more: { postgres: { ...standby(), fitness } },
      rule: 'V60',
      why: 'another collation library',
    },
    {
      name: 'after its switchover without a candidate',
      cluster: switchedAway,
      rule: 'V60',
      why: 'after the switchover',
    },
    {
      name: 'but not if no other member may lead',
      cluster: { ...switchedAway, members: tagged({ nofailover: true }) },
      rule: 'V80',
    },
  ]);
});
