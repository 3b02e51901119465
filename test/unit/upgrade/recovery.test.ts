import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import type { RestorePhase } from '../../../src/core/model/restore.ts';
import { commitVersion, restartUnchanged } from '../../../src/core/stop/upgrade-writes.ts';
import { preventCommit, type StopWrite } from '../../../src/core/stop/writes.ts';
import { fileAction, isAtCheckpoint, requestAction } from '../../../src/features/upgrade/decide.ts';
import type { Journal } from '../../../src/features/upgrade/journal.ts';
import {
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  primary,
  standby,
  SYSTEM_ID,
  view,
} from '../../support/core-builders.ts';

const NEW_ID = '7000000000000000018';
const COMMITTED = { initialize: { value: NEW_ID, revision: 10 } };
const NEW_DATA = { systemId: NEW_ID, timeline: 1, major: 18, replicas: ['c'] };
const keys = keysFor('service', 'shop');

function during(phase: RestorePhase, more: Partial<ClusterView> = {}, by = 'a'): ClusterView {
  return view({
    restore: { value: { run: { id: 'u1', member: by, phase, kind: 'upgrade' }, restored: undefined }, revision: 10 },
    term: { value: { name: by, timeline: 1 }, revision: 10 },
    members: ['a', 'b', 'c'].map((name) => member(name)),
    ...more,
  });
}

function journal(stage: Journal['stage'], role: Journal['role']): Journal {
  const from = { major: 15, system_id: SYSTEM_ID, bin_dir: '/old' };
  const to = { major: 18, system_id: NEW_ID, bin_dir: '/new' };
  return { id: 'u1', role, stage, from, to, tablespaces: [] };
}

const stateOf = (cluster: ClusterView) => ({
  view: cluster,
  keys,
  request: { id: 'u1', member: 'a', other: { kind: 'upgrade', members: [] } },
});

function written(write: StopWrite, key: string): unknown {
  const change = write.kind === 'write' ? write.txn.success.find((each) => each.key === key) : undefined;
  return change?.kind === 'put' ? JSON.parse(change.value) : change?.kind;
}

test.each([
  ['prepared', 'replica', 'wait revert revert revert wait'],
  ['held', 'replica', 'wait revert revert revert wait'],
  ['held', 'kept', 'wait wait revert revert wait'],
  ['linked', 'replica', 'wait switch revert revert wait'],
  ['switching', 'primary', 'switch switch switch switch switch'],
  ['switched', 'primary', 'wait wait wait wait wait'],
] as const)(
  'a %s %s, when the request is open, committed, rolled back, released, or lost with etcd',
  (stage, role, expected) => {
    const views = [
      during('switching'),
      during('starting', COMMITTED),
      during('starting'),
      view(),
      view({ initialize: { value: undefined, revision: 0 } }),
    ];
    expect(views.map((each) => fileAction(journal(stage, role), each) ?? 'wait').join(' ')).toBe(expected);
  },
);

test('only its own member ends an open request, unless that member is gone', () => {
  expect(requestAction(during('switching'), 'a', 0)).toBe('abort');
  expect(requestAction(during('switching'), 'b', 1e9)).toBeUndefined();
  const gone = during('switching', { members: [member('b')] });
  expect([0, 10_000].map((ms) => requestAction(gone, 'b', ms))).toEqual([undefined, 'release']);
  expect([0, 60_000].map((ms) => requestAction(during('starting'), 'b', ms))).toEqual([undefined, 'release']);
});

test('a replica is linked only after a clean stop at the last checkpoint', () => {
  const matches = (more: Parameters<typeof down>[0]): boolean => {
    const { data } = down({
      state: 'shut down in recovery',
      checkpointLsn: lsn(0x100),
      checkpointTimeline: 2,
      ...more,
    });
    return data.kind === 'cluster' && isAtCheckpoint(data.control, SYSTEM_ID, { lsn: '0/100', timeline: 2 });
  };
  expect(matches({})).toBe(true);
  const others = [
    { checkpointLsn: lsn(0xf8) },
    { checkpointTimeline: 1 },
    { state: 'in archive recovery' },
    { systemId: NEW_ID },
  ] as const;
  expect(others.filter((each) => matches(each))).toEqual([]);
});

describe('the writes', () => {
  test('the commit lets the primary go on alone only if no replica was upgraded', () => {
    const permission = (voters: readonly string[], replicas: readonly string[]) => {
      const sync = { value: { leader: 'a', voters, quorum: 0 }, revision: 3 };
      return written(commitVersion(stateOf(during('switching', { sync })), { ...NEW_DATA, replicas }), keys.alone);
    };
    expect([permission(['b'], ['c']), permission([], ['c'])]).toEqual(['delete', 'delete']);
    expect(permission(['b'], [])).toEqual({ version: 1, member: 'a', reason: 'upgrade' });
  });

  test('the commit resets the history, and leaves only linked replicas in /sync', () => {
    for (const value of [
      { leader: 'a', voters: ['b'], quorum: 0 },
      { leader: 'a', voters: ['b', 'c'], quorum: 1 },
    ]) {
      const write = commitVersion(stateOf(during('switching', { sync: { value, revision: 3 } })), NEW_DATA);
      expect(written(write, keys.sync)).toEqual({ leader: 'a', sync_standby: 'c', quorum: 0 });
      expect([keys.history, keys.last, keys.status].map((key) => written(write, key))).toEqual([
        'delete',
        'delete',
        'delete',
      ]);
    }
  });

  test('nothing can be committed after a rollback, and the rollback is not repeated', () => {
    for (const state of [during('starting'), view()].map((each) => stateOf(each)))
      expect([
        commitVersion(state, NEW_DATA).kind,
        preventCommit(state, NEW_DATA).kind,
        restartUnchanged(state, 1).kind,
      ]).toEqual(['refused', 'none', 'none']);
  });

  test('only the last leader skips the election after a rollback, and only after a clean stop', () => {
    const result = (more: Partial<ClusterView>, timeline?: number) =>
      written(restartUnchanged(stateOf(during('stopping', more)), timeline), keys.restore);
    expect(result({}, 1)).toMatchObject({ run: { phase: 'starting' } });
    const term = { value: { name: 'b', timeline: 1 }, revision: 9 };
    expect([result({}), result({}, 2), result({ term }, 1), result({ leader: leaderKey('a') }, 1)]).toEqual([
      'delete',
      'delete',
      'delete',
      'delete',
    ]);
  });
});

const ruleFor = (given: Parameters<typeof observation>[0]) => decide(observation(given), memory()).rule;

describe('the HA loop', () => {
  test('leaves held data alone', () => {
    const postgres = { ...down(), data: { kind: 'unreadable', why: '', hold: 'upgrading' } } as const;
    for (const cluster of [view(), during('starting', COMMITTED)]) expect(ruleFor({ cluster, postgres })).toBe('Q35');
  });

  test('does not make the last leader wait for a failsafe grant', () => {
    const grant = { kind: 'given', leader: 'b', connUrl: undefined, sinceMs: 0, untilMs: 1e12, slots: {} } as const;
    const rules = ['a', 'b'].map((leader) => {
      const cluster = during('stopping', { config: configKey({ failsafe_mode: true }) }, leader);
      return decide({ ...observation({ cluster, postgres: down({ state: 'shut down' }) }), grant }, memory()).rule;
    });
    expect(rules).toEqual(['Q30', 'Q25']);
  });

  test('lets a replica replay until the upgrade stops it', () => {
    expect(ruleFor({ cluster: during('stopping', {}, 'b'), postgres: standby() })).toBe('Q30');
    expect(ruleFor({ cluster: during('switching', {}, 'b'), postgres: standby() })).toBe('Q10');
  });

  test("starts only the cluster's version as the primary", () => {
    const stopped = down({ state: 'shut down', checkpointTimeline: 1 });
    const postgres = { ...stopped, data: { ...stopped.data, standbySignal: false } };
    expect(ruleFor({ cluster: during('starting'), postgres })).toBe('Q40');
    expect(ruleFor({ cluster: during('starting', COMMITTED), postgres })).not.toBe('Q40');
  });

  test('keeps a synchronous standby that is still starting the new version, but not for long', () => {
    const cluster = during('starting', {
      config: configKey({ synchronous_mode: true }),
      leader: leaderKey('a'),
      term: { value: { name: 'a', timeline: 1 }, revision: 11 },
      sync: { value: { leader: 'a', voters: ['b'], quorum: 0 }, revision: 10 },
      members: [member('a'), member('b', { state: 'starting' })],
    });
    const postgres = primary({ sync: { names: 'b', synchronousCommit: 'on', checkpointerAgrees: true } });
    const dropsAfter = (ms: number): boolean =>
      decide(observation({ cluster, postgres, lease: held(10, { takenMs: NOW_MS - ms }) }), memory()).plan.steps.some(
        ({ kind }) => kind === 'writeSync',
      );
    expect([dropsAfter(5_000), dropsAfter(11_000)]).toEqual([false, true]);
  });

  test('does not take a linked replica for a diverged primary', () => {
    const restore = {
      value: { run: undefined, restored: { systemId: SYSTEM_ID, timeline: 1, checkpoint: '0/100' } },
      revision: 1,
    };
    const cluster = view({
      restore,
      leader: leaderKey('b'),
      members: [member('a'), member('b', { role: 'primary', timeline: 1 })],
    });
    const at = (position: number) => down({ state: 'shut down', checkpointTimeline: 1, checkpointLsn: lsn(position) });
    expect(ruleFor({ cluster, postgres: at(0x100) })).toBe('D70');
    expect(ruleFor({ cluster, postgres: at(0x200) })).not.toBe('D70');
  });
});
