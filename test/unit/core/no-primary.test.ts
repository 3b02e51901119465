// Situations in which the cluster has no primary: the failover happens when it is safe, and the log explains it otherwise.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import type { RemoteServer } from '../../../src/core/model/inspection.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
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
  voteOf,
  RELEASED,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { observationOf, SITUATIONS } from '../../support/situations.ts';

const LED_BY_B = { value: { name: 'b', timeline: 1 }, revision: 10 };
const lastOfB = (lsn: number, final = false): ClusterView['last'] => ({
  value: { name: 'b', term: 10, timeline: 1, lsn: at(lsn), final },
  revision: 31,
});

/** The decision of replica a, which has voted, some time after the term of b has ended. */
function decideAfter(
  waitedMs: number,
  cluster: Partial<ClusterView>,
  more: Partial<Omit<Observation, 'cluster'>> = {},
  mem: Partial<Memory> = {},
) {
  const obs = observation({
    postgres: standby(),
    vacancy: { ...RELEASED, sinceMs: NOW_MS - waitedMs },
    cluster: view({ members: [member('a')], votes: [voteOf('a', 1000)], term: LED_BY_B, ...cluster }),
    ...more,
  });
  return decide(obs, memory({ candidateSinceMs: NOW_MS - waitedMs, ...mem }));
}

describe('a primary that crashed and cannot start', () => {
  /** What b publishes after its third failed start, as read back from etcd. */
  function resigned(): MemberData {
    const obs = observation({
      self: { ...observation().self, name: 'b' },
      postgres: down(),
      lease: held(),
      cluster: view({ leader: leaderKey('b'), term: LED_BY_B, members: [member('a', { xlogLocation: at(1000) })] }),
    });
    const { plan } = decide(obs, memory({ servingTerm: 10, role: 'primary', startTries: 3 }));
    expect(plan.steps).toMatchObject([{ kind: 'releaseKey' }]);
    if (plan.publish === undefined) throw new Error('b publishes nothing');
    return decodeMember(encodeMember(plan.publish)).value;
  }
  const neverStreamed = { hasStreamed: false };
  const withB = (data: Partial<MemberData>, lsn = 1200) => ({
    members: [member('a'), member('b', data)],
    last: lastOfB(lsn),
  });

  test('is replaced by a replica whose agent started after the crash', () => {
    expect(decideAfter(100, withB(resigned()), {}, neverStreamed).rule).toBe('V80');
  });

  test('does not keep a stopped replica from starting, which it needs before it releases the lock', () => {
    const decideOn = (state: string) => {
      const cluster = view({ leader: leaderKey('b'), term: LED_BY_B, ...withB({ state, role: 'primary' }) });
      return decide(observation({ postgres: down({ state: 'shut down in recovery' }, true), cluster }), memory());
    };
    expect(decideOn('starting').rule).toBe('D53');
    expect(decideOn('start failed').plan.steps).toMatchObject([{ job: { kind: 'startStandby', follow: undefined } }]);
  });

  test('is not replaced by a replica beyond maximum_lag_on_failover', () => {
    const { rule, problem } = decideAfter(20_000, withB(resigned(), 5_000_000), {}, neverStreamed);
    expect(rule).toBe('V70');
    expect(problem?.hint).toContain('kornakctl failover --candidate a');
  });

  test('is waited for after a total outage, also when its agent is back and has released the old lock', () => {
    for (const state of ['stopped', 'starting', 'start failed'])
      expect(decideAfter(20_000, withB({ state, role: 'demoted' }), {}, neverStreamed).rule).toBe('V55');
  });

  test('is waited for when it has led again since it gave up', () => {
    const later = { term: { ...LED_BY_B, revision: 40 }, votes: [voteOf('a', 1000, { term: 40 })] };
    expect(decideAfter(60_000, { ...withB(resigned()), ...later }, { vacancy: undefined }, neverStreamed).rule).toBe(
      'V55',
    );
  });
});

describe('a leader whose agent stopped in maintenance mode', () => {
  const address = { host: 'b', port: 5432 };
  const cluster = {
    config: configKey({ synchronous_mode: true }),
    sync: { value: syncOf('b', ['a']), revision: 20 },
    unguarded: [{ name: 'b', term: 10, revision: 25, connUrl: 'postgres://b:5432/postgres' }],
  };
  const running = (syncNames: string, synchronousCommit = 'on'): RemoteServer => ({
    kind: 'running',
    syncNames,
    synchronousCommit,
  });
  const decideOn = (server: RemoteServer, more: Partial<ClusterView> = {}, ageMs = 100) =>
    decideAfter(5_000, { ...cluster, ...more }, { inspection: { address, askedMs: NOW_MS - ageMs, server } });
  const quorum = {
    sync: { value: syncOf('b', ['a', 'c'], 1), revision: 20 },
    members: [member('a'), member('c')],
    votes: [voteOf('a', 1000), voteOf('c', 1000)],
  };

  test('has its PostgreSQL checked first', () => {
    const { rule, level, plan } = decideAfter(100, cluster);
    expect({ rule, level, inspect: plan.inspect }).toEqual({ rule: 'V48', level: undefined, inspect: address });
  });

  test.each([
    ['is down', { kind: 'down' } as const, {}],
    ['still waits for this standby', running('a'), {}],
    ['still waits for a quorum', running('ANY 1 (a,c)'), quorum],
  ])('is replaced when its PostgreSQL %s', (_, server, more) => {
    expect(decideOn(server, more).rule).toBe('V80');
  });

  const patroniVoter = {
    ...quorum,
    members: [member('a'), { ...member('c'), data: decodeMember('{"state":"running"}').value }],
  };
  test.each([
    ['cannot be reached', { kind: 'unknown', why: 'no answer' } as const, {}],
    ['waits for no standby', running(''), {}],
    ['accepts any standby', running('*'), {}],
    ['accepts a standby that does not vote', running('ANY 1 (a,backup)'), {}],
    [
      'waits for fewer standbys than /sync requires',
      running('ANY 1 (a,c)'),
      { sync: { value: syncOf('b', ['a', 'c']), revision: 20 } },
    ],
    ['has synchronous_commit = local', running('a', 'local'), {}],
    ['can be acknowledged by a Patroni member', running('ANY 1 (a,c)'), patroniVoter],
    ['is down in asynchronous mode', { kind: 'down' } as const, { sync: { value: syncOf(undefined), revision: 0 } }],
  ])('is not replaced, with an error in the log, when its PostgreSQL %s', (_, server, more) => {
    const { rule, level, problem } = decideOn(server, more);
    expect({ rule, level }).toEqual({ rule: 'V48', level: 'ERROR' });
    expect(problem?.code).toBe('KN7102');
    expect(problem?.hint).toContain('kornakctl failover --candidate');
  });

  test('is not replaced on an old confirmation', () => {
    expect(decideOn(running('a'), {}, 4_000).rule).toBe('V48');
  });
});

describe('a member that is slow to vote', () => {
  const silent = { peers: new Map([['c', unknown('no answer in time')]]) };
  const answering = { peers: new Map([['c', seen(peerStatus(), NOW_MS - 200)]]) };
  const withC = (tags: MemberData['tags'], final = true) => ({
    members: [member('a'), member('c', tags === undefined ? {} : { tags })],
    last: lastOfB(900, final),
  });
  const preferred = withC({ failover_priority: 2 });
  const expired = { vacancy: { ...RELEASED, manner: 'expired' } } as const;

  test('is waited for after a clean shutdown if it is preferred, even when its REST API is slow too', () => {
    expect(decideAfter(600, preferred, silent).rule).toBe('V76');
    expect(decideAfter(3_000, preferred, silent).rule).toBe('V76');
  });

  test('is waited for after a crash if it answers and may be ahead', () => {
    expect(decideAfter(3_000, withC(undefined, false), { ...answering, ...expired }).rule).toBe('V76');
  });

  test('has the same time to take the lock once it has voted', () => {
    const voted = { ...preferred, votes: [voteOf('a', 1000), voteOf('c', 1000)] };
    const waiting = { better: { name: 'c', sinceMs: NOW_MS - 2_500 } };
    expect(decideAfter(3_000, voted, silent, waiting).rule).toBe('V78');
    expect(decideAfter(4_000, voted, silent, waiting).rule).toBe('V80');
  });

  test('is waited for only a few seconds', () => {
    expect(decideAfter(4_000, preferred, answering).rule).toBe('V80');
  });

  test('does not delay the failover if it can be neither ahead nor preferred', () => {
    expect(decideAfter(1_000, withC(undefined), answering).rule).toBe('V80');
    expect(decideAfter(1_000, withC({ nofailover: true }, false), answering).rule).toBe('V80');
  });

  test('does not delay the failover if it may have died with the leader', () => {
    expect(decideAfter(100, withC({ failover_priority: 2 }, false), { ...silent, ...expired }).rule).toBe('V80');
  });
});

describe('the log of a cluster without a primary', () => {
  const leaderless = SITUATIONS.filter(({ lead, server }) => lead === 'nobody' && server !== 'primary');

  test.each(leaderless.map((situation) => ({ ...situation })))('names a command: $mode, $server', (situation) => {
    const { obs, mem } = observationOf(situation);
    const { why, level, problem, plan } = decide(obs, memory({ ...mem, candidateSinceMs: NOW_MS - 20_000 }));
    expect(why).not.toContain('nothing to do');
    expect(
      plan.steps.length > 0 ||
        (problem?.hint.includes('kornakctl') === true && (level === 'WARNING' || level === 'ERROR')),
    ).toBe(true);
  });

  test('says why PostgreSQL cannot be used', () => {
    const postgres = { ...standby(), sql: unknown('sorry, too many clients already') };
    expect(decideAfter(100, {}, { postgres }, { role: 'replica' }).why).toContain('too many clients');
  });

  test('has no warning during an ordinary election', () => {
    const outsider = { sync: { value: syncOf('b', ['c']), revision: 20 } };
    expect(decideAfter(500, outsider)).toMatchObject({ rule: 'V65', level: undefined });
    expect(decideAfter(20_000, outsider)).toMatchObject({ rule: 'V65', level: 'WARNING' });
  });
});
