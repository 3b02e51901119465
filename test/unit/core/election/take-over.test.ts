// The last checks before a member acquires the leader lock, and the conditions of that transaction.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../../src/core/decide/decide.ts';
import { LIMITS } from '../../../../src/core/decide/context/limits.ts';
import type { ClusterView } from '../../../../src/core/model/cluster.ts';
import type { Memory } from '../../../../src/core/model/memory.ts';
import type { Observation } from '../../../../src/core/model/observation.ts';
import { seen, unknown } from '../../../../src/core/model/seen.ts';
import {
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  peerStatus,
  primary,
  RELEASED,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../../support/core-builders.ts';

const own = voteOf('a', 1000);
const waited = (ms: number) => ({ candidateSinceMs: NOW_MS - ms });
const named = (candidate: string) => ({ failover: { value: { candidate }, revision: 60 } });

/** b has released the lock, and by default this member wins. */
function decided(keys: Partial<ClusterView>, obs: Partial<Observation> = {}, mem: Partial<Memory> = {}) {
  const cluster = view({
    members: [member('a')],
    votes: [own],
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    ...keys,
  });
  return decide(observation({ cluster, postgres: standby(), vacancy: RELEASED, ...obs }), memory(mem));
}

test('an asynchronous winner records its position, and creates no /sync', () => {
  expect(decided({}).plan.steps).toMatchObject([
    { kind: 'takeKey', takeOver: { from: own.position, sync: undefined } },
  ]);
});

test('a vote below the end of the WAL is replaced, and remembered before etcd shows it', () => {
  const { plan, memory: after } = decided({ votes: [voteOf('a', 900)] });
  expect(plan.steps).toMatchObject([{ kind: 'putVote', position: own.position }]);
  expect(after.vote).toEqual({ term: 10, position: own.position });
});

test("a manual failover outside /sync outlasts the old leader's lease, and depends on the member's own vote", () => {
  const keys = { ...named('a'), sync: { value: syncOf('b', ['c']), revision: 7 }, votes: [own, voteOf('d', 900)] };
  const mem = waited(LIMITS.outsiderWaitMs);
  expect(decided(keys, {}, mem).plan.steps).toMatchObject([{ kind: 'takeKey', takeOver: { votes: [own] } }]);
  expect(decided(keys, { vacancy: { ...RELEASED, manner: 'vanished' } }, mem).rule).toBe('V50');
});

test("a Patroni member's answer counts only if it came after the leader had gone", () => {
  const keys = { members: [member('a'), patroniMember('c')], sync: { value: syncOf('b', ['a', 'c'], 1), revision: 7 } };
  const ruleAt = (atMs: number) => decided(keys, { peers: new Map([['c', seen(peerStatus(), atMs)]]) }).rule;
  expect([NOW_MS, NOW_MS - 500].map(ruleAt)).toEqual(['V80', 'V76']);
});

describe('the lock is left to others for a limited time', () => {
  const withC = (lsn: number) => ({ members: [member('a'), member('c')], votes: [own, voteOf('c', lsn)] });

  test('if another member is named', () => {
    const ruleAfter = (ms: number) => decided({ ...withC(900), ...named('c') }, {}, waited(ms)).rule;
    expect([0, LIMITS.successorFirstMs, LIMITS.namedCandidateWaitMs].map(ruleAfter)).toEqual(['V08', 'V60', 'V80']);
  });

  test('if another member has more WAL', () => {
    const first = decided(withC(2000));
    const second = decided(withC(2000), { nowMs: NOW_MS + 100 }, first.memory);
    const third = decided(withC(2000), { nowMs: NOW_MS + LIMITS.betterWaitMs }, second.memory);
    expect([first.rule, second.rule, third.rule]).toEqual(['V78', 'V78', 'V80']);
  });

  test('if this member has just given it up', () => {
    const ruleUntil = (standAsideUntilMs: number) => decided({}, {}, { standAsideUntilMs }).rule;
    expect([NOW_MS + 1, NOW_MS].map(ruleUntil)).toEqual(['V60', 'V80']);
  });
});

describe('a primary at the end of maintenance mode', () => {
  const keys = { term: view().term, votes: [], unguarded: [{ name: 'a', term: 10, revision: 20 }] };
  const postgres = { ...primary(), pauseNoted: true };
  const guard = { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 2_000 } as const;

  test('acquires only the free lock of its own cluster', () => {
    const changes = [{}, { leader: leaderKey('b', 30) }, { initialize: { value: '7000000000000000001', revision: 3 } }];
    expect(changes.map((change) => decided({ ...keys, ...change }, { postgres }).rule === 'Y88')).toEqual([
      true,
      false,
      false,
    ]);
  });

  test('keeps its marker until the guard is armed for this term', () => {
    const clears = (term: number) =>
      decided({ ...keys, leader: leaderKey('a') }, { postgres, lease: held(), guard: { ...guard, term } }).rule ===
      'Y86';
    expect([10, 9].map(clears)).toEqual([true, false]);
  });

  test('relies on its marker without etcd only if it cannot have cleared it', () => {
    const relies = (obs: Partial<Observation>) =>
      decided({}, { postgres, cluster: unknown('down'), ...obs }, { lastConfig: view().config.value }).rule === 'Y89';
    expect([{}, { guard }, { lease: held() }].map(relies)).toEqual([true, false, false]);
  });
});
