import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { decides } from '../../support/decisions.ts';
import { pgCtl } from '../../support/pg-ctl.ts';

test('a replica that is stopped in maintenance mode stays down until the cluster is resumed', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { loop_wait: 2, kornak: LONG_LEASE } });
  const { leader, replica } = await startPair(cluster);
  expect(await cluster.ctl('pause', '--wait')).toMatchObject({ code: 0 });
  await pgCtl(replica, 'stop');
  await decides(replica, 'Y75');
  expect(await replica.postgresPids()).toEqual([]);
  expect(await cluster.ctl('resume', '--wait')).toMatchObject({ code: 0 });
  expect(await cluster.streaming()).toBe(leader);
});
