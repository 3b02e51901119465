// Interleavings in which an earlier form of the protocol lost commits (test/tables/safety-findings.md), decision by decision.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { seen } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  voteOf,
  primary,
  RELEASED,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const sync = (quorum: number): ClusterView['sync'] => ({ value: syncOf('b', ['a', 'c'], quorum), revision: 30 });

/** The decision of a, which has voted, after its leader b has gone and while c does not answer. */
function run(cluster: Partial<ClusterView>, more: Partial<Observation> = {}): Decision {
  const votes = [voteOf('a', 1000, { revision: 77 })];
  const seenCluster = view({
    members: [member('a')],
    votes,
    term: { value: { name: 'b', timeline: 3 }, revision: 10 },
    ...cluster,
  });
  const obs = observation({ postgres: standby(), vacancy: RELEASED, cluster: seenCluster, ...more });
  return decide(obs, memory({ hasStreamed: true }));
}

const takeOverOf = ({ plan }: Decision) => {
  const [step] = plan.steps;
  return step?.kind === 'takeKey' ? step.takeOver : undefined;
};

test.each([1, 2, 3])('F1: the quorum in /sync decides, even if synchronous_node_count is now %i', (count) => {
  const config = configKey({ synchronous_mode: 'quorum', synchronous_node_count: count }, 4);
  expect(run({ sync: sync(1), config }).rule).toBe('V85');
  expect(run({ sync: sync(0), config }).rule).toBe('V80');
});

test('F5: a reported position is not a vote, even if the leader lock is free', () => {
  const answer = {
    role: 'replica',
    state: 'running',
    location: undefined,
    receivedLsn: at(900),
    replayedLsn: at(900),
    timeline: 1,
    tags: {},
    watchdogFailed: false,
  };
  const peers = new Map([['c', seen(answer, NOW_MS)]]);
  const members = [member('a'), member('c')];
  const patience = { candidateSinceMs: NOW_MS - 60_000 };
  const obs = (votes: ClusterView['votes']): Observation =>
    observation({
      postgres: standby(),
      vacancy: { ...RELEASED, manner: 'expired' },
      cluster: view({ members, votes, sync: sync(1) }),
      peers,
    });
  const mine = voteOf('a', 1000);
  expect(decide(obs([mine]), memory({ hasStreamed: true, ...patience })).rule).toBe('V85');
  expect(decide(obs([mine, voteOf('c', 900)]), memory({ hasStreamed: true, ...patience })).rule).toBe('V80');
});

test('F8: an ineligible member that is ahead does not count, which leaves too few votes', () => {
  const members = [member('a'), member('c', { tags: { nofailover: true } })];
  const ahead = run({ members, sync: sync(1), votes: [voteOf('a', 1000), voteOf('c', 2000)] });
  expect(ahead.rule).toBe('V85');
  const behind = run({ members, sync: sync(1), votes: [voteOf('a', 1000), voteOf('c', 1000)] });
  expect(behind.rule).toBe('V80');
  expect(
    takeOverOf(behind)
      ?.votes.map(({ name }) => name)
      .toSorted(),
  ).toEqual(['a', 'c']);
});

test('F13: the reserved timeline is above every one that a member has used, reserved or published', () => {
  const votes = [voteOf('a', 1000), voteOf('c', 900, { timeline: 1 })];
  const told = (name: string, timeline: number) => member(name, { timeline });
  expect(takeOverOf(run({ votes, members: [told('a', 1), told('c', 1)] }))?.timeline).toBe(4);
  expect(takeOverOf(run({ votes, members: [told('a', 1), told('c', 6)] }))?.timeline).toBe(7);
  const history = { value: [{ timeline: 8, lsn: at(500), reason: 'r' }], revision: 6 };
  expect(takeOverOf(run({ votes, history, members: [told('a', 1), told('c', 1)] }))?.timeline).toBe(10);
});

test('F17: a vote counts only for the term that it was cast about', () => {
  const votes = [voteOf('a', 1000), voteOf('c', 900, { term: 9 })];
  expect(run({ sync: sync(1), votes }).rule).toBe('V85');
  expect(run({ sync: sync(1), votes: [voteOf('a', 1000, { term: 9 })] }).rule).toBe('V30');
});

test('F19: /sync keeps its members and quorum, so that a winner that fails can be replaced', () => {
  const votes = [voteOf('a', 1000), voteOf('c', 900)];
  const takeOver = takeOverOf(run({ sync: sync(1), votes }));
  expect(takeOver?.sync).toEqual(syncOf('a', ['b', 'c'], 1));
  expect(takeOver?.syncRevision).toBe(30);
});

test('F21: a leader key in this member’s name proves nothing without the local guard', () => {
  const cluster = view({ leader: leaderKey('a') });
  const guarded = (term: number): Observation['guard'] => ({
    kind: 'armed',
    term,
    leaseId: 'lease-leader',
    deadlineMs: NOW_MS + 2_000,
  });
  const rule = (guard: Observation['guard']) =>
    decide(observation({ postgres: primary(), cluster, guard }), memory()).rule;
  expect(rule(guarded(10))).toBe('F10');
  expect(rule(guarded(9))).toBe('F30');
  expect(rule({ kind: 'disarmed' })).toBe('F30');
});

test('F22, F27: a takeover is conditional on /config and /failover, so a new pause or request fails it', () => {
  const failover = { value: undefined, revision: 60 };
  expect(takeOverOf(run({ failover, config: configKey({}, 41) }))).toMatchObject({
    configRevision: 41,
    failoverRevision: 60,
    termRevision: 10,
    votes: [{ name: 'a', revision: 77 }],
  });
});
