import { expect, test } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { SwitchoverQuiet } from '../../../src/features/host/switchover-quiet.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';

const stopping = view({ leader: leaderKey('a'), members: [member('a', { role: 'primary', state: 'stopping' })] });
const switching = { ...stopping, failover: { value: { leader: 'a', candidate: 'b' }, revision: 60 } };
const vacant = view({ leader: undefined });
const serving = view({ leader: leaderKey('b'), members: [member('b', { role: 'primary' })] });

function quietIn(views: readonly ClusterView[], stepMs: number): readonly boolean[] {
  const quiet = new SwitchoverQuiet();
  return views.map((each, index) => quiet.isQuiet(each, index * stepMs));
}

test('monitoring stands back until the clients have had a second with the new primary', () => {
  expect(quietIn([switching, vacant, serving, serving, switching], 1_000)).toEqual([true, true, true, false, true]);
});

test('a switchover that hangs is watched, and so is any other loss of the primary', () => {
  expect(quietIn([switching, switching, switching, vacant], 5_000)).toEqual([true, true, false, false]);
  expect(quietIn([stopping, vacant, serving], 100)).toEqual([false, false, false]);
});
