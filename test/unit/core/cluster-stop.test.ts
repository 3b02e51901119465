import { describe, expect, test } from 'vitest';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { encodeTerm } from '../../../src/core/layout/own-keys.ts';
import { decodeRestore, encodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { formerSystemIds, type Restored, type RestorePhase, type RestoreRun } from '../../../src/core/model/restore.ts';
import { awaitedForStop, vacancyAt, whyNotStoppable } from '../../../src/core/stop/obstacles.ts';
import {
  announce,
  commitData,
  highestTimelineIn,
  preventCommit,
  release,
  releaseAbandoned,
  requestStop,
  reserveTimeline,
  type StopState,
  type StopWrite,
} from '../../../src/core/stop/writes.ts';
import { at, configKey, leaderKey, member, patroniMember, SYSTEM_ID, view } from '../../support/core-builders.ts';

const RESTORE = { member: 'a' };
const UNGUARDED = { unguarded: [{ name: 'b', term: 7, revision: 8 }] };
const UPGRADE = { member: 'a', other: { kind: 'upgrade', members: ['a', 'b'] } };

function cluster(more: Partial<ClusterView> = {}, run?: RestoreRun): ClusterView {
  const restore = { value: decodeRestore(encodeRestore({ run, restored: undefined })).value, revision: 10 };
  const term = { value: { name: 'b', timeline: 1, grantedTtlMs: 5_000 }, revision: 7 };
  return view({ members: [member('a'), member('b')], term, restore, ...more });
}

test('any operation may stop a cluster whose members all understand the request', () => {
  expect(whyNotStoppable(cluster(), UPGRADE, undefined)).toBeUndefined();
});

test.each<[string, Partial<ClusterView>]>([
  ['is expected but absent', { members: [member('a')], term: { value: undefined, revision: 0 } }],
  ['is only in /sync', { sync: { value: { leader: 'a', voters: ['c'], quorum: 0 }, revision: 1 } }],
  ['is only in /failsafe', { failsafe: { value: { c: 'http://c' }, revision: 1 } }],
  ['has only a slot', { status: { optime: undefined, slots: {}, retainSlots: ['a', 'c'] } }],
])('only a restore may stop the cluster if a member %s', (_, more) => {
  expect(whyNotStoppable(cluster(more), UPGRADE, undefined)?.code).toBe('KN7404');
  expect(whyNotStoppable(cluster(more), RESTORE, undefined)).toBeUndefined();
});

test('nothing may stop a cluster in which a member runs Patroni', () => {
  const mixed = cluster({ members: [member('a'), patroniMember('b')] });
  for (const by of [UPGRADE, RESTORE])
    expect(whyNotStoppable(mixed, by, undefined)?.message).toContain('b runs Patroni');
});

test("a lost member's request is replaced only by an operation of the same kind", () => {
  const run = { id: 'r1', member: 'lost', phase: 'switching' } as const;
  expect(whyNotStoppable(cluster({}, run), RESTORE, undefined)).toBeUndefined();
  expect(whyNotStoppable(cluster({}, run), UPGRADE, undefined)?.code).toBe('KN0235');
  const upgrading = cluster({}, { ...run, kind: 'upgrade' });
  expect(whyNotStoppable(upgrading, RESTORE, undefined)?.code).toBe('KN7405');
  expect(JSON.stringify(whyNoPrimary(upgrading))).toContain('upgrade');
});

test('a pause does not fail an operation that is already stopping the cluster', () => {
  const request = { id: 'r1', member: 'a' };
  const paused = cluster({ config: configKey({ pause: true }) }, { ...request, phase: 'stopping' });
  expect(requestStop({ view: paused, keys: keysFor('service', 'shop'), request })).toEqual({ kind: 'none' });
});

test.each([
  [8, 0, true],
  [6, 4_999, false],
  [6, 5_000, true],
])('a leader that reported its stop at revision %i, after %i ms, has stopped: %s', (modRevision, vacantMs, has) => {
  const members = [{ ...member('b', { state: 'stopped' }), modRevision }];
  expect(awaitedForStop(cluster({ members }), { member: 'a', isStoppedHere: true, vacantMs }) === undefined).toBe(has);
});

test.each([
  ['4', ['3', '2', '1']],
  ['3', ['2', '1']],
  ['1', ['3', '2']],
])('committing system identifier %s after 1, 2 and 3 marks %j as replaced', (systemId, expected) => {
  const request = { id: 'r1', member: 'a' };
  const restored = { systemId: '3', timeline: 5, replacedSystemId: '2', earlierSystemIds: ['1'] };
  const restore = { value: { run: { ...request, phase: 'switching' }, restored }, revision: 10 } as const;
  const stopped = cluster({ restore, initialize: { value: '3', revision: 1 } });
  const write = commitData({ view: stopped, keys: keysFor('service', 'shop'), request }, { systemId, timeline: 6 });
  const [put] = write.kind === 'write' ? write.txn.success : [];
  expect(formerSystemIds(decodeRestore(put?.kind === 'put' ? put.value : '').value?.restored)).toEqual(expected);
});

test.each<[string, Partial<ClusterView>]>([
  ['is a standby cluster', { config: configKey({ standby_cluster: { host: 'remote' } }) }],
  ['is paused', { config: configKey({ pause: true }) }],
  ['may have an unguarded primary', UNGUARDED],
  ['would not let this member lead', { members: [member('b'), member('a', { tags: { nofailover: true } })] }],
])('a restore does not stop a cluster that %s', (_, more) => {
  expect(whyNotStoppable(cluster(more), RESTORE, undefined)).toBeDefined();
});

test('a restore does not replace one that can be resumed', () => {
  const isRefused = (name: string, resumable?: string) =>
    whyNotStoppable(cluster({}, { id: 'r1', member: name, phase: 'switching' }), RESTORE, resumable) !== undefined;
  expect([isRefused('b'), isRefused('a', 'r1'), isRefused('a')]).toEqual([true, true, false]);
});

test('the cluster has not stopped while any primary may be running', () => {
  const late = { member: 'a', isStoppedHere: true, vacantMs: 60_000 };
  for (const more of [{ leader: leaderKey('b') }, UNGUARDED]) expect(awaitedForStop(cluster(more), late)).toBeDefined();
  expect(awaitedForStop(cluster(), { ...late, isStoppedHere: false })).toBeDefined();
  const members = [
    { ...member('a', { state: 'stopped' }), modRevision: 8 },
    { ...member('b'), modRevision: 8 },
  ];
  expect(awaitedForStop(cluster({ members }), { ...late, vacantMs: 0 })).toBeDefined();
});

test("the wait for the last leader's lease starts again with each term", () => {
  expect([7, 6].map((term) => vacancyAt(cluster(), 99, { term, sinceMs: 5 })?.sinceMs)).toEqual([5, 99]);
  expect(vacancyAt(cluster({ leader: leaderKey('b') }), 99, undefined)).toBeUndefined();
});

test.each<[string, Partial<ClusterView>]>([
  ['the term', { term: { value: { name: 'b', timeline: 4 }, revision: 7 } }],
  [
    'the last position',
    { last: { value: { name: 'b', term: 7, timeline: 4, lsn: at(1), final: false }, revision: 8 } },
  ],
  ['a member', { members: [member('b', { timeline: 4 })] }],
  ['/history', { history: { value: [{ timeline: 3, lsn: at(1), reason: '' }], revision: 8 } }],
])('a timeline counts as used if only %s shows it', (_, more) => {
  expect(highestTimelineIn(cluster(more))).toBe(4);
});

describe('the writes of a restore', () => {
  const keys = keysFor('service', 'shop');
  const request = { id: 'r1', member: 'a' };
  const data = { systemId: SYSTEM_ID, timeline: 6 };

  function during(phase: RestorePhase, restored?: Restored, owner = request): StopState {
    return {
      view: cluster({ restore: { value: { run: { ...owner, phase }, restored }, revision: 10 } }),
      keys,
      request,
    };
  }

  function valueOf(write: StopWrite, key: string): string | undefined {
    const change = write.kind === 'write' ? write.txn.success.find((each) => each.key === key) : undefined;
    return change?.kind === 'put' ? change.value : undefined;
  }

  const recordOf = (write: StopWrite) => decodeRestore(valueOf(write, keys.restore) ?? '').value;

  test('keep the cluster stopped if they replace a restore that had stopped it', () => {
    const lost = { id: 'r0', member: 'lost' };
    const states = [
      { view: cluster(), keys, request },
      during('preparing', undefined, lost),
      during('switching', undefined, lost),
    ];
    expect(states.map((state) => recordOf(announce(state, undefined))?.run?.phase)).toEqual([
      'preparing',
      'preparing',
      'stopping',
    ]);
  });

  test('do not stop a cluster that was paused during the preparation', () => {
    const state = during('preparing');
    expect(recordOf(requestStop(state))?.run?.phase).toBe('stopping');
    expect(requestStop({ ...state, view: { ...state.view, config: configKey({ pause: true }) } }).kind).toBe('refused');
  });

  test('reserve a timeline only if no member has taken over meanwhile', () => {
    const write = reserveTimeline(during('stopping'), 6);
    const compares = [
      { key: keys.restore, revision: 10 },
      { key: keys.leader, revision: 0 },
      { key: keys.term, revision: 7 },
    ];
    expect(write).toMatchObject({ txn: { compares } });
    expect(valueOf(write, keys.term)).toBe(encodeTerm({ name: 'b', timeline: 6, grantedTtlMs: 5_000 }));
  });

  test('commit the data once', () => {
    const write = commitData(during('switching'), data);
    expect([valueOf(write, keys.initialize), valueOf(write, keys.term)]).toEqual([
      SYSTEM_ID,
      encodeTerm({ name: 'a', timeline: 6 }),
    ]);
    expect(valueOf(write, keys.alone)).toBe('{"version":1,"member":"a","reason":"restore"}');
    expect(commitData(during('starting', data), data).kind).toBe('none');
  });

  test('prevent a commit that may be in flight', () => {
    expect([during('switching'), during('starting', data)].map((state) => preventCommit(state, data).kind)).toEqual([
      'write',
      'none',
    ]);
  });

  test('keep the outcome, which bars the discarded data from leading', () => {
    expect(recordOf(release(during('starting', data)))).toEqual({ run: undefined, restored: data });
  });

  test('end an abandoned restore only before it may have exchanged the data', () => {
    const phases = ['stopping', 'switching', 'starting'] as const;
    expect(phases.map((phase) => releaseAbandoned(during(phase)).kind)).toEqual(['write', 'refused', 'refused']);
  });

  test('change nothing once another restore has taken over', () => {
    const state = during('preparing', undefined, { id: 'r2', member: 'b' });
    for (const write of [
      announce(state, undefined),
      requestStop(state),
      reserveTimeline(state, 6),
      commitData(state, data),
    ])
      expect(write.kind).toBe('refused');
    expect([release(state).kind, preventCommit(state, data).kind]).toEqual(['none', 'none']);
  });
});
