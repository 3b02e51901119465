import { expect, test } from 'vitest';
import { gatherSnapshot } from '../../../src/features/monitor/doctor/gather.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

test('a member whose inspection lacks required fields counts as older, so that doctor reports its version', async () => {
  const cluster = new MockCluster();
  cluster.routes['GET /kornak/monitor/inspection'] = () => ({ agent_version: '0.8.0' });
  const { snapshot } = await gatherSnapshot('shop', cluster.session());
  expect(snapshot.members.map(({ isOlder }) => isOlder)).toEqual([true, true, true]);
  expect(snapshot.skipped).toContainEqual(expect.objectContaining({ reason: expect.stringContaining('facts') }));
});
