import { expect, test } from 'vitest';
import { ownCluster, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { sleep } from '../../support/real-clock.ts';

const LEADER_TTL_S = 8;

test('the primary keeps accepting writes through an etcd outage that outlasts its lease', async () => {
  const dcs = { synchronous_mode: true, kornak: { leader_ttl: LEADER_TTL_S } };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  await until('/failsafe lists the replica', async () => replica.name in (await leader.api('/failsafe')).json);
  const startTime = () => leader.sql('select pg_postmaster_start_time()::text');
  const isActive = async () => (await leader.api('/patroni')).json['failsafe_mode_is_active'] === true;
  const startedAt = await startTime();
  const writer = await startWriter(cluster);

  await cluster.etcd.members[0]?.kill();
  await until('failsafe mode is active', isActive);
  // The length of the outage is the input of this test.
  await sleep((LEADER_TTL_S + 1) * 1_000);
  await writer.acknowledges();
  await cluster.etcd.heal();
  await until('failsafe mode has ended', async () => !(await isActive()));

  await writer.acknowledges();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
  expect(await cluster.streaming()).toBe(leader);
  expect(await startTime()).toEqual(startedAt);
});
