// A script that enables logical decoding on a running cluster. b streams from a, and c from b.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { slotsOf, upstreamOf } from '../../support/slots-of.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

let cluster: TestCluster;
let a: TestMember, b: TestMember, c: TestMember;
beforeAll(async () => {
  cluster = await prepareCluster({
    members: ['a', 'b', 'c'],
    dcs: { loop_wait: 2, synchronous_mode: false },
    more: (name) => ({ tags: name === 'c' ? { replicatefrom: 'b' } : {} }),
  });
  [a, b, c] = [cluster.member('a'), cluster.member('b'), cluster.member('c')];
  a.start();
  await cluster.primary();
  b.start();
  await cluster.streaming(1);
});
afterAll(() => cluster.stop());

const unreadyOn = async (member: TestMember): Promise<string> =>
  JSON.stringify((await member.api('/kornak/explain')).json['unready_slots']);

test('a restart right after a configuration change applies it', async () => {
  await patchConfig(a, { postgresql: { parameters: { wal_level: 'logical' } } });
  for (const member of [a, b]) {
    expect((await member.api('/restart', { method: 'POST', body: {} })).status).toBe(200);
    expect(await member.show('wal_level')).toBe('logical');
  }
});

test('so does one with restart_pending right after a reload', async () => {
  await b.edit({ postgresql: { parameters: { shared_buffers: '24MB' } } });
  await b.api('/reload', { method: 'POST', body: {} });
  expect((await b.api('/restart', { method: 'POST', body: { restart_pending: true } })).status).toBe(200);
  expect(await b.show('shared_buffers')).toBe('24MB');
});

test('a copy that lacks its WAL is unready, until it has been copied again', async () => {
  await patchConfig(a, { slots: { deco: { type: 'logical', database: 'postgres', plugin: 'test_decoding' } } });
  await until('the copy on b is ready', async () => (await unreadyOn(b)) === '[]');
  // A base backup starts a new segment, so c never gets the one in which the slot begins.
  c.start();
  await until('c streams from b', async () => (await upstreamOf(c)) === String(b.port), 60_000);
  await until('c has a copy', async () => (await slotsOf(c)).has('deco'));
  await until('the leader keeps its catalog rows', async () => (await slotsOf(b)).get('c')?.hasXmin === true);
  await until('it is reported', async () => (await unreadyOn(c)) === '["deco"]');
  await until(
    'it is ready after the consumer has advanced',
    async () => {
      await a.sql('checkpoint');
      await a.sql("select count(*) from pg_logical_slot_get_changes('deco', null, null)");
      return (await unreadyOn(c)) === '[]';
    },
    90_000,
  );
});
