// Replay on a candidate: the wait before a switchover, and the order of an election.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeVote, encodeVote } from '../../../src/core/layout/own-keys.ts';
import type { ClusterView, FailoverRequest, Vote } from '../../../src/core/model/cluster.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import type { Readiness, ReplayStall } from '../../../src/core/model/readiness.ts';
import { seen } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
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
  sender,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';

interface Moment {
  readonly afterMs?: number;
  readonly revision?: number;
  readonly flushed?: number;
  readonly replayed?: { readonly b: number; readonly c: number };
  readonly cluster?: Partial<ClusterView>;
  readonly isUnanswered?: true;
}

/** One decision of leader a. Its replicas have received everything. */
function lead(request: FailoverRequest | undefined, moment: Moment = {}, before?: Decision): Decision {
  const { afterMs = 0, revision = 60, flushed = 1000, replayed = { b: 500, c: 500 } } = moment;
  const nowMs = NOW_MS + afterMs;
  const replicas = Object.entries(replayed);
  const senders = replicas.map(([name, lsn]) => sender(name, { flushLsn: at(flushed), replayLsn: at(lsn) }));
  const answers = replicas.map(([name]) => [name, seen(peerStatus({ replayedLsn: at(1) }), nowMs)] as const);
  const obs = observation({
    nowMs,
    wallMs: observation().wallMs + afterMs,
    postgres: primary({ flushLsn: at(flushed), senders }),
    lease: held(10, { deadlineMs: nowMs + 4_000 }),
    peers: new Map(moment.isUnanswered === true ? [] : answers),
    self: { ...observation().self, site: 'east' },
    cluster: view({
      leader: leaderKey('a'),
      failover: { value: request, revision },
      status: STATUS,
      ...moment.cluster,
    }),
  });
  return decide(
    obs,
    before?.memory ?? memory({ checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: nowMs }),
  );
}

const STATUS = {
  currentSite: 'east',
  optime: at(1000),
  slots: { a: at(1000), b: at(900), c: at(900) },
  retainSlots: ['a', 'b', 'c'],
};
const TO_B = { leader: 'a', candidate: 'b' };
const AWAY = { leader: 'a' };
const ONLY_C = { b: 500, c: 1000 };
/** The leader's routine work continues during the wait. */
const WAITS = /^(S36|P10)$/;
const stalled = (replayStall: ReplayStall) => member('b', { kornak: { protocol: 1, can: [], replayStall } });

describe('a switchover', () => {
  test('keeps the primary running, and holds no clients, while the candidate replays', () => {
    expect(lead(TO_B)).toMatchObject({ rule: 'S36', plan: { steps: [], publish: { state: 'running' } } });
  });

  test('needs only the position at the request, however much is written afterwards', () => {
    expect(lead(TO_B, { afterMs: 100, flushed: 9000, replayed: { b: 1000, c: 0 } }, lead(TO_B)).rule).toBe('S38');
  });

  test.each([
    ['blocked', 'a query'],
    ['paused', 'paused'],
    ['delayed', 'recovery_min_apply_delay'],
  ] as const)('is refused after 30 s if replay is %s', (stall, reason) => {
    const candidate = stalled(stall);
    expect(decodeMember(encodeMember(candidate.data)).value).toMatchObject({ kornak: { replayStall: stall } });
    const cluster = { members: [member('a'), candidate] };
    expect(lead(TO_B, { afterMs: 29_999, cluster }, lead(TO_B)).rule).toMatch(WAITS);
    const { plan, events } = lead(TO_B, { afterMs: 30_000, cluster }, lead(TO_B));
    expect(plan.steps).toEqual([{ kind: 'writeFailover', value: undefined, revision: 60 }]);
    expect(events).toMatchObject([{ code: 'KN7303', evidence: { revision: 60 } }]);
    expect(events[0]?.text).toContain(reason);
  });

  test('asks the candidate again when its answer expires, and is refused if none comes', () => {
    const waiting = lead(TO_B, { afterMs: 10 }, lead(TO_B, { isUnanswered: true }));
    const asking = lead(TO_B, { afterMs: 6_000, isUnanswered: true }, waiting);
    expect(asking.rule).toBe('S35');
    expect(lead(TO_B, { afterMs: 8_000, isUnanswered: true }, asking).events).toMatchObject([{ code: 'KN7301' }]);
  });

  test('starts a new wait for a new request, and forgets a withdrawn one', () => {
    expect(lead(TO_B, { afterMs: 31_000, revision: 70 }, lead(TO_B)).rule).toMatch(WAITS);
    expect(lead(undefined, { revision: 70 }, lead(TO_B)).memory.replayTarget).toBeUndefined();
  });

  test('without a candidate chooses one that has replayed', () => {
    expect(lead(AWAY, { replayed: ONLY_C }).plan.steps).toMatchObject([{ value: { candidate: 'c' } }]);
  });

  test.each([
    ['a higher priority', { tags: { failover_priority: 2 } }, {}],
    ["the leader's site", { site: 'east' }, { tags: { failover_priority: 2 } }],
  ])('without a candidate gives %s 5 s to replay', (_, b, c) => {
    const members = [member('a'), member('b', b), member('c', c)];
    const moment = { replayed: ONLY_C, cluster: { members } };
    const first = lead(AWAY, moment);
    expect(first.rule).toMatch(WAITS);
    expect(lead(AWAY, { ...moment, afterMs: 5_000 }, first).plan.steps).toMatchObject([{ value: { candidate: 'c' } }]);
  });

  test('that is scheduled takes its position when it is due, and does not become stale while it waits', () => {
    const request = { ...AWAY, scheduledAt: '2026-11-24T00:01:00+00:00' };
    const due = lead(request, { afterMs: 60_000 }, lead(request, { flushed: 500 }));
    expect(due.rule).toMatch(WAITS);
    const late = { afterMs: 85_000, flushed: 9000, replayed: ONLY_C };
    const named = lead(request, late, due);
    expect(named.rule).toBe('S37');
    expect(lead({ ...request, candidate: 'c' }, { ...late, revision: 61 }, named).rule).toBe('S38');
  });

  test('does not wait for a record that is only partly flushed', () => {
    const moment = { flushed: 16_384, replayed: { b: 16_000, c: 0 } };
    expect(lead(TO_B, moment).rule).toBe('S38');
    expect(lead(TO_B, { ...moment, cluster: { members: [member('a'), stalled('blocked')] } }).rule).toMatch(WAITS);
  });

  test('is not delayed if it is a manual failover', () => {
    expect(lead({ candidate: 'b' }).rule).toBe('S38');
  });
});

const READY = { backlogBytes: 0, isStalled: false };
const BLOCKED = { backlogBytes: 100, isStalled: true };
const BEHIND = { backlogBytes: 500_000_000, isStalled: false };
const vote = (name: string, readiness?: Readiness, lsn = 1000): Vote => ({ ...voteOf(name, lsn), readiness });

/** The voters that would acquire the lock at once. */
function winners(votes: readonly Vote[], members = votes.map(({ name }) => member(name))): readonly string[] {
  const peers = new Map(members.map(({ name, data }) => [name, seen(peerStatus({ tags: data.tags ?? {} }), NOW_MS)]));
  const wins = ({ name, position }: Vote): boolean => {
    const self = { ...observation().self, name, tags: members.find((each) => each.name === name)?.data.tags ?? {} };
    const postgres = standby({ receivedLsn: position.lsn });
    const obs = observation({ self, postgres, peers, vacancy: RELEASED, cluster: view({ members, votes }) });
    return decide(obs, memory()).rule === 'V80';
  };
  return votes.filter((each) => wins(each)).map(({ name }) => name);
}

describe('an election', () => {
  test('has the readiness in each vote, and reads votes without it', () => {
    const postgres = standby({ replayedLsn: at(900), replayStall: 'blocked' });
    const { plan } = decide(observation({ postgres, vacancy: RELEASED }), memory());
    expect(plan.steps).toMatchObject([{ kind: 'putVote', readiness: BLOCKED }]);
    const position = { timeline: 1, lsn: at(9) };
    expect(decodeVote(encodeVote(3, position, BLOCKED)).value).toEqual({ term: 3, position, readiness: BLOCKED });
    expect(decodeVote('{"reign":3,"timeline":1,"lsn":9}').value).toEqual({ term: 3, position });
  });

  test('prefers the member that can be promoted soonest', () => {
    expect(winners([vote('c', BLOCKED), vote('d', BEHIND), vote('e', READY)])).toEqual(['e']);
    expect(winners([vote('c', BEHIND), vote('d', BLOCKED)])).toEqual(['d']);
    expect(winners([vote('c', { ...READY, backlogBytes: 4_000 }), vote('d', READY)])).toEqual(['c']);
  });

  test('never passes over more WAL or a higher priority', () => {
    expect(winners([vote('c', READY), vote('d', BEHIND, 1001)])).toEqual(['d']);
    const members = [member('c'), member('d', { tags: { failover_priority: 2 } })];
    expect(winners([vote('c', READY), vote('d', BEHIND)], members)).toEqual(['d']);
  });

  test('does not favor the candidate of a switchover whose leader failed during the wait', () => {
    const vacancy = { ...RELEASED, manner: 'expired' } as const;
    const ruleFor = (value: FailoverRequest): string => {
      const cluster = view({ votes: [vote('a', BLOCKED), vote('c', READY, 1001)], failover: { value, revision: 60 } });
      return decide(observation({ postgres: standby(), vacancy, cluster }), memory()).rule;
    };
    expect(ruleFor({ leader: 'b', candidate: 'a' })).toBe('V78');
    expect(ruleFor({ candidate: 'a' })).toBe('V80');
  });

  test('has one winner for any votes, the first by name if a vote lacks readiness', () => {
    const kinds = [READY, BLOCKED, BEHIND, undefined];
    const fields = kinds.flatMap((c) =>
      kinds.flatMap((d) => kinds.map((e) => [vote('c', c), vote('d', d), vote('e', e)])),
    );
    for (const votes of fields) expect(winners(votes)).toHaveLength(1);
    const mixed = fields.filter((votes) => votes.some(({ readiness }) => readiness === undefined));
    for (const votes of mixed) expect(winners(votes)).toEqual(['c']);
  });

  test('breaks a tie with a Patroni member by name, and ignores an older member that is behind', () => {
    const votes = [vote('c', BLOCKED), vote('e', READY)];
    expect(winners(votes, [member('c'), patroniMember('d'), member('e')])).toEqual(['c']);
    expect(winners([...votes, vote('d', undefined, 900)])).toEqual(['e']);
  });
});

describe('a standby that cannot read the WAL that it received', () => {
  const postgres = standby({ replayedLsn: at(900), hasUnreadableWal: true });
  const sync = { value: syncOf('b', ['a']), revision: 30 };
  const elect = (more: Partial<ClusterView>): Decision => {
    const cluster = view({ members: [member('a')], votes: [vote('a')], status: STATUS, ...more });
    return decide(observation({ postgres, vacancy: RELEASED, cluster }), memory({ candidateSinceMs: NOW_MS - 5_000 }));
  };

  test('votes with all that it acknowledged, so that no member with less can count its vote', () => {
    expect(elect({ sync, votes: [] }).plan.steps).toMatchObject([{ position: { lsn: at(1000) }, readiness: BLOCKED }]);
  });

  test('leads a synchronous cluster only by manual failover', () => {
    const asked = (value: FailoverRequest): string => elect({ sync, failover: { value, revision: 60 } }).rule;
    expect(elect({ sync })).toMatchObject({ rule: 'V60', problem: { code: 'KN8317' }, plan: { steps: [] } });
    expect([asked({ leader: 'b', candidate: 'a' }), asked({ candidate: 'a' })]).toEqual(['V60', 'V80']);
  });

  test('leads an asynchronous cluster only if its readable WAL is within maximum_lag_on_failover', () => {
    const rules = [99, 100].map((bytes) => elect({ config: configKey({ maximum_lag_on_failover: bytes }) }).rule);
    expect(rules).toEqual(['V60', 'V80']);
  });
});
