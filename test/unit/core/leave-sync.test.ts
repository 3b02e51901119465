import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import {
  at,
  configKey,
  down,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  postgres,
  standby,
  STREAMING,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const asked: Observation['requests'] = [{ kind: 'shutdown', id: 7 }];
const ledByB = (voters: readonly string[], more: Parameters<typeof view>[0] = {}) =>
  view({
    leader: leaderKey('b'),
    members: [member('a'), member('b', { role: 'primary' }), member('c')],
    sync: { value: syncOf('b', voters), revision: 7 },
    ...more,
  });
const shuttingDown = (more: Parameters<typeof observation>[0]) =>
  observation({ postgres: standby(), requests: asked, ...more });

const leavingSince = (sinceMs: number, atMs: number): Partial<Memory> => ({
  syncWatch: { stalls: new Map(), strictHeld: false, leaving: { sinceMs, atMs } },
});

describe('a synchronous standby that shuts down', () => {
  test('first asks to be removed from /sync, and waits', () => {
    const decision = decide(shuttingDown({ cluster: ledByB(['a']) }), memory());
    expect(decision.rule).toBe('X15');
    expect(decision.plan.steps).toEqual([]);
    expect(decision.plan.publish?.tags).toEqual({ nosync: true, sync_priority: 0 });
  });
  test('keeps its own tags meanwhile, and publishes only those afterwards', () => {
    const obs = shuttingDown({ cluster: ledByB(['A']) });
    const self = { ...obs.self, tags: { zone: 'x' } };
    expect(decide({ ...obs, self }, memory()).plan.publish?.tags).toEqual({
      zone: 'x',
      nosync: true,
      sync_priority: 0,
    });
    const later = { ...observation({ postgres: standby(), cluster: ledByB([]), nowMs: NOW_MS + 60_000 }), self };
    const decision = decide(later, memory(leavingSince(NOW_MS, NOW_MS)));
    expect(decision.plan.publish?.tags).toEqual({ zone: 'x' });
  });
  test('is stopped as soon as it is removed', () => {
    expect(decide(shuttingDown({ cluster: ledByB(['c']) }), memory()).rule).toBe('X20');
  });
  test('is stopped after two loop_waits in any case', () => {
    expect(
      decide(shuttingDown({ cluster: ledByB(['a']) }), memory(leavingSince(NOW_MS - 20_001, NOW_MS - 100))).rule,
    ).toBe('X20');
  });
  test('does not wait if there is no leader to remove it', () => {
    const nobody = shuttingDown({ cluster: ledByB(['a'], { leader: undefined }) });
    expect(decide(nobody, memory()).rule).toBe('X20');
    const others = shuttingDown({ cluster: ledByB(['a'], { sync: { value: syncOf('c', ['a']), revision: 7 } }) });
    expect(decide(others, memory()).rule).toBe('X20');
  });
  test('in strict mode waits only if another standby can replace it', () => {
    const config = configKey({ synchronous_mode: true, synchronous_mode_strict: true });
    const ruleWith = (other: Parameters<typeof member>[1]): string => {
      const members = [member('a'), member('b', { role: 'primary' }), member('c', other)];
      return decide(shuttingDown({ cluster: ledByB(['a'], { config, members }) }), memory()).rule;
    };
    expect([{}, { state: 'stopped' }, { tags: { nosync: true } }].map(ruleWith)).toEqual(['X15', 'X20', 'X20']);
  });
  test('does not wait if it is tagged nosync anyway', () => {
    const obs = shuttingDown({ cluster: ledByB(['a']) });
    expect(decide({ ...obs, self: { ...obs.self, tags: { nosync: true } } }, memory()).rule).toBe('X20');
  });
});

describe('a voter that comes back with an empty disk', () => {
  const empty = postgres({ data: { kind: 'empty' }, postmaster: undefined });

  test('leaves /sync before it is cloned, because a copy of another standby may lack commits that it had', () => {
    const decision = decide(observation({ postgres: empty, cluster: ledByB(['A']) }), memory());
    expect({ rule: decision.rule, steps: decision.plan.steps }).toEqual({ rule: 'B65', steps: [] });
    expect(decision.plan.publish?.tags).toEqual({ nosync: true, sync_priority: 0 });
  });
  test('is cloned once /sync no longer lists it', () => {
    const status = { optime: undefined, slots: { a: at(900) }, retainSlots: [] };
    expect(decide(observation({ postgres: empty, cluster: ledByB(['c'], { status }) }), memory()).rule).toBe('B70');
  });
});

describe.each([
  { rule: 'B65', local: postgres({ data: { kind: 'empty' }, postmaster: undefined }) },
  { rule: 'D54', local: down({ state: 'shut down', checkpointLsn: at(1000), checkpointEndLsn: at(1050) }, true) },
])('a member that its leader keeps in /sync although its data must be replaced ($rule)', ({ rule, local }) => {
  const serving = { role: 'primary', timeline: 2 };
  const history = { value: [{ timeline: 1, lsn: at(900), reason: 'r' }], revision: 11 };
  function stepsAfter(waitedMs: number, sync = syncOf('b', ['a']), leader = patroniMember('b', serving)) {
    const cluster = ledByB([], { members: [member('a'), leader], history, sync: { value: sync, revision: 7 } });
    const decision = decide(observation({ postgres: local, cluster }), memory(leavingSince(NOW_MS - waitedMs, NOW_MS)));
    expect(decision.rule).toBe(rule);
    return decision.plan.steps;
  }

  test('removes itself after two loop_waits under a Patroni leader, and touches no data until that is stored', () => {
    expect(stepsAfter(19_000)).toEqual([]);
    expect(stepsAfter(21_000)).toEqual([
      { kind: 'writeSync', leader: 'b', term: 10, revision: 7, value: syncOf('b', []) },
    ]);
  });

  test.each([
    [syncOf('b', ['A', 'c']), syncOf('b', ['c'])],
    [syncOf('b', ['a', 'c', 'd'], 1), syncOf('b', ['c', 'd'], 1)],
    [syncOf('b', ['a', 'c'], 1), syncOf('b', [])],
  ])('never lowers the quorum for the remaining standbys: %j', (before, after) => {
    expect(stepsAfter(21_000, before)).toMatchObject([{ value: after }]);
  });

  test('leaves /sync to a Kornak leader, and to a leader that it does not name yet', () => {
    expect(stepsAfter(21_000, undefined, member('b', serving))).toEqual([]);
    expect(stepsAfter(21_000, syncOf('a', ['b']))).toEqual([]);
  });
});

describe('a synchronous standby that streams', () => {
  const streams = standby(STREAMING);
  const beside = (spare: Parameters<typeof member>[1], voters = ['a']) =>
    ledByB(voters, { members: [member('a'), member('b', { role: 'primary' }), member('c', spare)] });

  test('is stopped for a reinit only after it has left /sync', () => {
    const mem = memory({ reclone: { cause: 'reinitialize', why: 'requested', fromLeader: false } });
    const planWith = (voters: string[]) =>
      decide(observation({ postgres: streams, cluster: beside({ replicationState: 'streaming' }, voters) }), mem).plan;
    expect(planWith(['a', 'c'])).toMatchObject({ steps: [], publish: { tags: { nosync: true } } });
    expect(planWith(['c']).steps).toMatchObject([{ job: { kind: 'stop' } }]);
  });

  test('gives a starting replica 5 s before it asks to be removed', () => {
    const obs = shuttingDown({ postgres: streams, cluster: beside({ state: 'starting' }) });
    const first = decide(obs, memory());
    expect([first.rule, first.plan.publish?.tags]).toEqual(['X15', undefined]);
    expect(decide({ ...obs, nowMs: NOW_MS + 5_000 }, first.memory).plan.publish?.tags).toMatchObject({ nosync: true });
  });
});

describe('if the leader fails while its synchronous standby waits to be replaced', () => {
  const kornak = { protocol: 1, can: [], synchronousCommit: 'on' };
  const members = [member('a', { kornak }), member('b', { role: 'primary', kornak }), member('c', { kornak })];
  const obs = observation({
    postgres: standby(STREAMING),
    cluster: ledByB(['a'], { members, term: { value: { name: 'b', timeline: 1 }, revision: 10 } }),
    leaderSigns: { term: 10, link: 'open', said: 'resigns', beat: undefined, postgres: undefined, lease: undefined },
  });

  test('a requested restart is refused, and the election starts', () => {
    const first = decide(
      { ...obs, requests: [{ kind: 'restart', id: 1, wish: {} }] },
      memory(leavingSince(NOW_MS, NOW_MS)),
    );
    expect(first.plan.steps).toMatchObject([{ kind: 'answer', ok: false }]);
    expect(decide(obs, first.memory).rule).toBe('V10');
  });

  test('a scheduled restart is cancelled, and the election starts', () => {
    const scheduledRestart = { wish: {}, at: 'now', atMs: obs.wallMs, serverStartedAt: undefined };
    const first = decide(obs, memory({ ...leavingSince(NOW_MS, NOW_MS), scheduledRestart }));
    expect(decide(obs, first.memory).rule).toBe('V10');
  });
});
