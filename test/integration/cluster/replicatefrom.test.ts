import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { upstreamOf } from '../../support/slots-of.ts';

test('a member tagged replicatefrom streams from that replica', async () => {
  const cluster = await ownCluster({ dcs: { loop_wait: 2, kornak: LONG_LEASE } });
  const leader = cluster.member('a');
  const upstream = cluster.member('b');
  const downstream = cluster.member('c');
  await downstream.edit({ tags: { replicatefrom: upstream.name } });
  leader.start();
  await cluster.primary();
  for (const member of [upstream, downstream]) member.start();
  await until('c streams from b', async () => (await upstreamOf(downstream)) === String(upstream.port), 90_000);
  await leader.sql('create table cascaded as select 1 as n');
  expect(await until('the table reaches c', () => downstream.sql('table cascaded'))).toEqual([{ n: 1 }]);
});
