import { expect, onTestFinished, test } from 'vitest';
import { Hub } from '../../../src/features/dashboard/hub.ts';
import { ClusterMonitor } from '../../../src/features/dashboard/state/cluster-monitor.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

async function followed() {
  const cluster = new MockCluster();
  const monitor = new ClusterMonitor(cluster.source(), new Hub());
  onTestFinished(() => monitor.stop());
  const probes = async () => {
    cluster.calls.length = 0;
    await monitor.follow();
    return cluster.calls.length;
  };
  expect(await probes()).toBe(3);
  return { cluster, monitor, probes };
}

test('the members are asked again only after a change in etcd', async () => {
  const { cluster, monitor, probes } = await followed();
  expect(await probes()).toBe(0);
  expect(monitor.reachable()).toHaveLength(3);
  cluster.members.pg2.data = { state: 'stopped' };
  expect([await probes(), await probes()]).toEqual([3, 0]);
});

test('without etcd, they are asked every time', async () => {
  const { cluster, probes } = await followed();
  cluster.isEtcdUp = false;
  expect([await probes(), await probes()]).toEqual([3, 3]);
});
