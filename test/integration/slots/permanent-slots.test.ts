import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { slotsOf } from '../../support/slots-of.ts';
import { answers, patchConfig } from '../../support/sync-cluster.ts';

const SLOTS = {
  archiver: { type: 'physical' },
  decoder: { type: 'logical', database: 'postgres', plugin: 'test_decoding' },
};

test('permanent physical and logical slots are copied to the replica and survive a switchover', async () => {
  const postgresql = { parameters: { wal_level: 'logical' } };
  const dcs = { loop_wait: 2, kornak: LONG_LEASE, postgresql };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader, replica } = await startPair(cluster);
  await patchConfig(leader, { slots: SLOTS });
  await until(
    'the replica has both slots',
    async () => {
      const slots = await slotsOf(replica);
      return slots.has('archiver') && slots.has('decoder');
    },
    60_000,
  );
  // Copying a logical slot restarts the replica.
  await cluster.streaming();
  await answers(replica, '/replica', 200);
  await leader.sql('create table events as select 1 as n');

  const { stdout } = await cluster.ctl('switchover', '--candidate', replica.name, '--force');
  expect(stdout).toContain('Successfully switched over');
  expect(await cluster.streaming()).toBe(replica);
  expect((await slotsOf(replica)).get('archiver')).toMatchObject({ kind: 'physical' });
  expect(await replica.sql("select data from pg_logical_slot_peek_changes('decoder', null, null)")).toContainEqual({
    data: 'table public.events: INSERT: n[integer]:1',
  });
});
