import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { settled } from '../../support/sync-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

test('strict mode keeps a standby that was shut down, promotes it later, and gives its place to the former leader', async () => {
  const dcs = { loop_wait: 2, synchronous_mode: true, synchronous_mode_strict: true, kornak: LONG_LEASE };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader: first, replica: second } = await startPair(cluster);
  const secondOnly = { voters: [second.name], quorum: 0, names: second.name };
  await settled(cluster, first, secondOnly);
  await first.sql('create table acknowledged as select 1 as n');

  second.signal('SIGTERM');
  await second.exited();
  const warning = /WARNING: .*No active replication connections from Patroni members/;
  const warnings = async (): Promise<number> => (await first.log()).split('\n').filter((it) => warning.test(it)).length;
  // The first warning came before the standby was cloned.
  await until('the leader warns again that commits are blocked', async () => (await warnings()) >= 2);
  await settled(cluster, first, secondOnly);

  first.signal('SIGTERM');
  await first.exited();
  second.start();
  expect(await cluster.primary(60_000)).toBe(second);
  await settled(cluster, second, { voters: [first.name], quorum: 0, names: first.name });
  expect(await second.sql('select n from acknowledged'), LOST_COMMIT).toEqual([{ n: 1 }]);

  first.start();
  await cluster.streaming();
  await second.sql('insert into acknowledged values (2)');
});
