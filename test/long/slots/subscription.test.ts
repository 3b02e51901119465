import { expect, onTestFinished, test } from 'vitest';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, until } from '../../support/kornak-cluster.ts';

test("the slot for a subscriber's first copy is kept until the copy has finished", async () => {
  const dcs = {
    kornak: LONG_LEASE,
    ignore_slots: [{ name: 'feed' }],
    postgresql: { parameters: { wal_level: 'logical' } },
  };
  const [publisher] = await startMembers(await ownCluster({ members: ['a'], dcs }));
  const [subscriber] = await startMembers(await ownCluster({ members: ['reports'], scope: 'reports', dcs }));
  const slots = async (pattern: string): Promise<number> =>
    (await publisher.sql('select from pg_replication_slots where slot_name ~ $1 and not active', [pattern])).length;
  for (const server of [publisher, subscriber]) await server.sql('create table items (id int primary key)');
  await publisher.sql('insert into items values (1); create publication feed for table items');

  // The copy waits for this uncommitted row with the same key.
  const blocker = subscriber.client(10_000);
  await blocker.connect();
  onTestFinished(() => blocker.end());
  await blocker.query('begin; insert into items values (1)');
  const address = `host=127.0.0.1 port=${publisher.port} user=postgres password=${PASSWORDS.superuser} dbname=postgres`;
  await subscriber.sql(`create subscription feed connection '${address}' publication feed`);
  await until('the copy has begun', async () => (await slots('_sync_')) === 1);
  await publisher.sql("select pg_create_physical_replication_slot('stray')");
  await until('the agent has dropped unneeded slots', async () => (await slots('stray')) === 0);
  expect(await slots('_sync_')).toBe(1);

  await publisher.sql('insert into items values (2)');
  await blocker.query('rollback');
  await until('both rows have arrived', async () => (await subscriber.sql('table items')).length === 2);
});
