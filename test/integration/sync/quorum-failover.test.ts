import { expect, test } from 'vitest';
import { ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { settled, syncKey } from '../../support/sync-cluster.ts';

test('a failover loses no acknowledged commit, and the new leader continues with the remaining voters', async () => {
  const members = ['postgres-0', 'postgres-1', 'postgres-2'];
  const cluster = await ownCluster({ members, dcs: { synchronous_mode: 'quorum', loop_wait: 2 } });
  const [leader, ...replicas] = await startMembers(cluster);
  const voters = replicas.map(({ name }) => name);
  await settled(cluster, leader, { voters, quorum: 1, names: `ANY 1 ("${voters.join('","')}")` });
  const writer = await startWriter(cluster);
  await writer.acknowledges();
  await leader.killNode();
  const winner = await cluster.primary(40_000, leader);
  await writer.acknowledges();
  const [left] = cluster.others(winner).filter((member) => member !== leader);
  await settled(cluster, winner, { voters: [left?.name ?? ''], quorum: 0, names: `ANY 1 ("${left?.name}")` });
  leader.start();
  await cluster.streaming();
  await until('/sync names both', async () => (await syncKey(cluster))?.quorum === 1);
  await writer.acknowledges();
  await writer.stop();
  expect(await writer.lost()).toEqual([]);
});
