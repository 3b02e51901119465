// A manual failover to a, after the leader b and the other quorum standby c were lost together.
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import {
  member,
  memory,
  NOW_MS,
  observation,
  RELEASED,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';

function decision(change: Partial<ClusterView> = {}, waitedMs: number = LIMITS.outsiderWaitMs, vacancy = RELEASED) {
  const cluster = view({
    members: [member('a')],
    votes: [voteOf('a', 1000)],
    sync: { value: syncOf('b', ['a', 'c'], 1), revision: 30 },
    failover: { value: { candidate: 'a' }, revision: 60 },
    ...change,
  });
  const mem = memory({ hasStreamed: true, candidateSinceMs: NOW_MS - waitedMs });
  return decide(observation({ postgres: standby(), vacancy, cluster }), mem);
}

test('it first waits for the others', () => {
  expect(decision({}, 7_000)).toMatchObject({
    rule: 'V65',
    why: expect.stringMatching(/too few of.*proceeds in/) as unknown,
  });
});

test('it then proceeds, and drops the absent members from /sync because they may be ahead', () => {
  const { why, plan } = decision();
  expect(why).toContain('commits that exist only on b, c are lost');
  expect(plan.steps).toMatchObject([{ takeOver: { sync: { leader: 'a', voters: [], quorum: 0 } } }]);
});

test("it waits until the old leader's lease has certainly expired", () => {
  const vanished = { sinceMs: NOW_MS - 100, previous: undefined, manner: 'vanished' } as const;
  expect(decision({}, LIMITS.outsiderWaitMs, vanished).rule).toBe('V50');
});

test.each<[string, Partial<ClusterView>, string]>([
  ['nobody has asked for it', { failover: view().failover }, 'V85'],
  ['it is a switchover', { failover: { value: { leader: 'b', candidate: 'a' }, revision: 60 } }, 'V85'],
  ['c is running, and may yet vote', { members: [member('a'), member('c')] }, 'V85'],
  ['c is in crash recovery, and will vote', { members: [member('a'), member('c', { state: 'starting' })] }, 'V85'],
  ['c has voted with more WAL', { votes: [voteOf('a', 1000), voteOf('c', 1100)] }, 'V85'],
  ['c has voted with less WAL', { votes: [voteOf('a', 1000), voteOf('c', 900)] }, 'V80'],
])('the votes decide if %s', (_, change, rule) => {
  expect(decision(change).rule).toBe(rule);
});
