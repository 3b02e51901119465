import { expect, test } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { LeaderChangeQuiet } from '../../../src/features/host/leader-change-quiet.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';

const stopping = view({ leader: leaderKey('a'), members: [member('a', { role: 'primary', state: 'stopping' })] });
const switching = { ...stopping, failover: { value: { leader: 'a', candidate: 'b' }, revision: 60 } };
const vacant = view({ leader: undefined });
const promoting = view({ leader: leaderKey('b'), members: [member('b')] });
const serving = view({ leader: leaderKey('b'), members: [member('b', { role: 'primary' })] });

function quietIn(views: readonly ClusterView[], stepMs: number, changes = 'all'): readonly boolean[] {
  const quiet = new LeaderChangeQuiet(changes);
  return views.map((each, index) => quiet.isQuiet(each, index * stepMs));
}

test('monitoring stands back until the clients have had a second with the new primary', () => {
  expect(quietIn([switching, vacant, serving, serving, switching], 1_000)).toEqual([true, true, true, false, true]);
});

test('a switchover that hangs is watched, and so is any other loss of the primary', () => {
  expect(quietIn([switching, switching, switching, vacant], 5_000)).toEqual([true, true, false, false]);
  expect(quietIn([stopping, vacant, serving], 100)).toEqual([false, false, false]);
});

test('in a failover it stands back from the promotion on, unless that hangs or the caller raises alerts', () => {
  expect(quietIn([vacant, promoting, serving, serving, serving], 500)).toEqual([false, true, true, true, false]);
  expect(quietIn([promoting, promoting, promoting], 1_000)).toEqual([true, true, false]);
  expect(quietIn([promoting, serving], 100, 'switchovers')).toEqual([false, false]);
});
