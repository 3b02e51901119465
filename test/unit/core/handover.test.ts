// The shortcuts of a change of leader. Member a decides; b was the leader in term 10.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView, Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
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
  patroniMember,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';

interface Scene {
  readonly cluster?: Partial<ClusterView>;
  readonly obs?: Partial<Omit<Observation, 'cluster'>>;
  readonly mem?: Partial<Memory>;
}

const current = (name: string, data: Partial<MemberData> = {}): Member =>
  member(name, { kornak: { protocol: 1, can: [] }, ...data });
const sync = (leader: string, voters: readonly string[], quorum = 0) => ({
  value: syncOf(leader, voters, quorum),
  revision: 30,
});
const config = (more: Record<string, unknown> = {}) =>
  configKey({ synchronous_mode: true, failsafe_mode: true, ...more });
const A_AND_B = [current('a'), current('b', { state: 'stopped', role: 'demoted' })];
const VACANCY = { manner: 'released', sinceMs: NOW_MS, previous: { name: 'b', term: 10, leaseTtlMs: 6_000 } } as const;
const LOST_STREAM = standby({ upstream: { host: 'b', port: 5432 } });

function released({ cluster, obs, mem }: Scene = {}) {
  const seen = view({
    config: config(),
    members: [...A_AND_B, current('c')],
    sync: sync('b', ['a']),
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    last: { value: { name: 'b', term: 10, timeline: 1, lsn: at(900), final: true }, revision: 90 },
    ...cluster,
  });
  return decide(
    observation({ postgres: standby(), vacancy: VACANCY, cluster: seen, ...obs }),
    memory({ isCutOff: true, hasStreamed: true, ...mem }),
  );
}

describe('a standby leader that released the lock for the promotion of its cluster', () => {
  const LAST = { value: { name: 'b', term: 10, timeline: 1, lsn: at(900), final: false }, revision: 90 };
  const ASYNC = { config: configKey({}), sync: view().sync };
  const ruleWith = (cluster: Partial<ClusterView>, waitedMs = 0) =>
    released({
      cluster: { members: [current('a'), current('b')], last: LAST, ...cluster },
      mem: { candidateSinceMs: NOW_MS - waitedMs, better: { name: 'b', sinceMs: NOW_MS - waitedMs } },
      obs: { vacancy: { ...VACANCY, sinceMs: NOW_MS - waitedMs } },
    }).rule;

  test.each([
    ['synchronous', {}],
    ['asynchronous', ASYNC],
  ])('is awaited in %s mode, because it may have more WAL', (_, mode) => {
    const own = voteOf('a', 1000);
    expect(ruleWith(mode)).toBe('V30');
    expect(ruleWith({ ...mode, votes: [own] }, 3_000)).toBe('V76');
    expect(ruleWith({ ...mode, votes: [own, voteOf('b', 2000)] })).toBe('V78');
    expect(ruleWith({ ...mode, votes: [own] }, 5_000)).toBe('V80');
  });

  test('gets only one turn to acquire the lock again', () => {
    expect(ruleWith({ ...ASYNC, votes: [voteOf('a', 1000), voteOf('b', 2000)] }, 2_500)).toBe('V80');
  });

  test('differs from a primary that has resigned and restarted as a standby', () => {
    const crashed = current('b', { kornak: { protocol: 1, can: [], resigned: 10 } });
    expect(ruleWith({ members: [current('a'), crashed] })).toBe('V28');
  });
});

describe('the successor of a leader that released the lock', () => {
  test('acquires it with the transaction of an election, without voting or asking other members', () => {
    const vote = voteOf('a', 1000);
    const [elected] = released({ cluster: { votes: [vote] } }).plan.steps;
    const takeOver = elected?.kind === 'takeKey' && { ...elected.takeOver, votes: [{ name: 'a', revision: 0 }] };
    expect(released()).toMatchObject({ rule: 'V28', plan: { probe: [], steps: [{ kind: 'takeKey', takeOver }] } });
  });

  test('asks other members at once only if the election can do without one of their votes', () => {
    const asked = (quorum: number, waitedMs: number) =>
      released({ cluster: { sync: sync('b', ['a', 'c'], quorum) }, mem: { candidateSinceMs: NOW_MS - waitedMs } }).plan
        .probe.length;
    expect([asked(1, 0), asked(1, 500), asked(0, 0)]).toEqual([0, 2, 2]);
  });

  test('stops its WAL receiver first', () => {
    expect(released({ obs: { postgres: LOST_STREAM } }).rule).toBe('V10');
  });

  test.each<[string, Scene]>([
    ['it needs a quorum', { cluster: { sync: sync('b', ['a', 'c'], 1) } }],
    ['another member is ahead', { cluster: { sync: sync('b', ['a', 'c']), votes: [voteOf('c', 2000)] } }],
    ['a member runs Patroni', { cluster: { members: [...A_AND_B, patroniMember('c')] } }],
    ['the lock expired', { obs: { vacancy: { ...VACANCY, manner: 'expired' } } }],
    ['it has missed a term', { cluster: { term: { value: { name: 'c', timeline: 2 }, revision: 95 } } }],
    ['an earlier vote may still arrive', { obs: { unsettled: new Set(['vote']) } }],
    ['its attempt failed', { obs: { undone: 'takeKey' } }],
    ['its guard does not answer', { obs: { guard: { kind: 'unanswered', why: 'timeout' } } }],
  ])('votes if %s', (_, scene) => {
    expect(released(scene).rule).toBe('V30');
  });

  test('need not wait after its own start, but only if the leader shut down and deleted /failsafe', () => {
    const obs = { grant: { kind: 'unread', sinceMs: NOW_MS } } as const;
    expect(released({ obs }).rule).toBe('V28');
    expect(released({ obs, cluster: { last: { value: undefined, revision: 0 } } }).rule).toBe('V02');
    expect(released({ obs, cluster: { failsafe: { value: { a: 'http://a' }, revision: 5 } } }).rule).toBe('V02');
    expect(released({ obs: { ...obs, vacancy: { ...VACANCY, manner: 'vanished' } } }).rule).toBe('V02');
  });
});

describe('another replica', () => {
  const term = { value: { name: 'c', timeline: 2, from: { timeline: 1, lsn: at(1000) } }, revision: 95 };
  const won = ({ cluster, obs, mem = {} }: Scene) =>
    released({
      cluster: { leader: leaderKey('c', 95), term, sync: sync('c', ['b']), ...cluster },
      obs: { vacancy: undefined, postgres: LOST_STREAM, ...obs },
      mem,
    });
  const voter = { sync: sync('c', ['a', 'b'], 1) };

  test('joins the election only if the successor does not act', () => {
    const scene = { cluster: { sync: sync('b', ['c']) }, obs: { postgres: LOST_STREAM } };
    expect(released(scene)).toMatchObject({ rule: 'V08', plan: { steps: [], wakeMs: NOW_MS + 500 } });
    expect(released({ ...scene, mem: { candidateSinceMs: NOW_MS - 500 } }).rule).toBe('V10');
  });

  test('disconnects from the old leader if the promotion is slow, or a WAL receiver is running', () => {
    expect(won({}).rule).toBe('R18');
    expect(won({ mem: { termSeen: { revision: 95, sinceMs: NOW_MS - 500 } } }).rule).toBe('R20');
    const postgres = standby({ upstream: { host: 'b', port: 5432 }, receiverRuns: true });
    expect(won({ obs: { postgres } }).rule).toBe('R20');
  });

  test.each([voter, { config: config({ synchronous_mode_strict: true }) }])(
    'follows the winner before its promotion if commits will wait for it (%#)',
    (cluster) => {
      expect(won({ cluster }).plan.steps).toMatchObject([{ job: { kind: 'follow', follow: { member: 'c' } } }]);
    },
  );

  test('does not follow early with a vote, or with WAL that the winner may lack', () => {
    expect(won({ cluster: { ...voter, votes: [voteOf('a', 1000)] } }).rule).toBe('R10');
    for (const more of [{ receivedLsn: at(1001) }, { timeline: 2 }, { replayedAll: false }])
      expect(won({ cluster: voter, obs: { postgres: standby(more) } }).rule).toBe('R18');
  });
});

describe('a crashed primary that has released the lock', () => {
  const crashed = (others: readonly string[], agoMs: number, settings = {}, more = {}) =>
    released({
      cluster: {
        config: config(settings),
        sync: sync('a', ['b']),
        members: ['a', ...others].map((name) => current(name)),
        ...more,
      },
      obs: { postgres: down() },
      mem: { role: 'primary', synchronousCommit: 'on', goneMs: NOW_MS - agoMs, standAsideUntilMs: NOW_MS + 100 },
    }).rule;

  test('stays down for a limited time', () => {
    expect([crashed(['b', 'c'], 50), crashed(['b', 'c'], 2_000)]).toEqual(['D32', 'D70']);
  });

  test('stays down during the first logins too, except in strict mode', () => {
    const promoted = {
      leader: leaderKey('b'),
      members: [current('a'), current('b', { role: 'primary' }), current('c')],
    };
    expect(crashed(['b', 'c'], 600, {}, promoted)).toBe('D32');
    expect(crashed(['b', 'c'], 600, { synchronous_mode_strict: true }, promoted)).not.toBe('D32');
  });

  test('starts at once if its successor may have no other standby', () => {
    expect(crashed(['b'], 50)).toBe('D70');
    expect(crashed(['b', 'c'], 50, { synchronous_cross_site: 'remote_only' })).toBe('D70');
  });
});

test('a standby that still streams skips the archive once its leader is stopping for a switchover', () => {
  const useWith = (state) =>
    released({
      cluster: {
        leader: leaderKey('b'),
        failover: { value: { leader: 'b', candidate: 'c' }, revision: 60 },
        members: [current('a'), current('b', { role: 'primary', state }), current('c')],
      },
      obs: { vacancy: undefined, postgres: standby({ hasArchive: true, receiver: { status: 'streaming' } }) },
    }).plan.archive;
  expect([useWith('running'), useWith('stopping')]).toEqual([undefined, { streamsFirstIn: 10, isAhead: true }]);
});

test('a stopped leader asks for the positions only if they are not published soon', () => {
  const askedAfter = (ms) =>
    released({
      cluster: {
        leader: leaderKey('a'),
        sync: sync('a', ['c']),
        failover: { value: { leader: 'a', candidate: 'c' }, revision: 60 },
      },
      obs: { vacancy: undefined, lease: held(), postgres: down({ state: 'shut down', checkpointLsn: at(5_000) }) },
      mem: {
        role: 'primary',
        switchover: { term: 10, revision: 60, candidate: 'c', shutdownLsn: at(5_000), stoppedMs: NOW_MS - ms },
      },
    });
  expect(askedAfter(0)).toMatchObject({ rule: 'S15', plan: { probe: [] } });
  expect(askedAfter(100)).toMatchObject({ rule: 'S15', plan: { probe: [{ name: 'c' }] } });
});
