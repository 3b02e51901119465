import { expect, test } from 'vitest';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { decodeRestore, encodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { formerSystemIds, type RestoreRun } from '../../../src/core/model/restore.ts';
import { awaitedForStop, whyNotStoppable } from '../../../src/core/stop/obstacles.ts';
import { commitData, requestStop } from '../../../src/core/stop/writes.ts';
import { configKey, member, view } from '../../support/core-builders.ts';

const able = (name: string, ...can: string[]) => member(name, { kornak: { protocol: 1, can: ['restore', ...can] } });
const RESTORE = { member: 'a' };
const UPGRADE = { member: 'a', other: { kind: 'upgrade', members: ['a', 'b'] } };

function cluster(more: Partial<ClusterView> = {}, run?: RestoreRun): ClusterView {
  const restore = { value: decodeRestore(encodeRestore({ run, restored: undefined })).value, revision: 10 };
  const term = { value: { name: 'b', timeline: 1, grantedTtlMs: 5_000 }, revision: 7 };
  return view({ members: [able('a', 'stop'), able('b', 'stop')], term, restore, ...more });
}

test('any operation may stop a cluster whose members all understand the request', () => {
  expect(whyNotStoppable(cluster(), UPGRADE, undefined)).toBeUndefined();
});

test.each<[string, Partial<ClusterView>]>([
  ['runs 0.2.0', { members: [able('a', 'stop'), able('b')] }],
  ['is expected but absent', { members: [able('a', 'stop')], term: { value: undefined, revision: 0 } }],
  ['is only in /sync', { sync: { value: { leader: 'a', voters: ['c'], quorum: 0 }, revision: 1 } }],
  ['is only in /failsafe', { failsafe: { value: { c: 'http://c' }, revision: 1 } }],
  ['has only a slot', { status: { optime: undefined, slots: {}, retainSlots: ['a', 'c'] } }],
])('only a restore may stop the cluster if a member %s', (_, more) => {
  expect(whyNotStoppable(cluster(more), UPGRADE, undefined)?.code).toBe('KN7404');
  expect(whyNotStoppable(cluster(more), RESTORE, undefined)).toBeUndefined();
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
