// A script that enables logical decoding on a running cluster. b streams from a, and c from b.
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { slotsOf, upstreamOf } from '../../support/slots-of.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

async function startWithoutC(parameters: object): Promise<readonly [TestMember, TestMember, TestMember]> {
  const cluster = await ownCluster({
    members: ['a', 'b', 'c'],
    dcs: { loop_wait: 2, synchronous_mode: false, kornak: LONG_LEASE, postgresql: { parameters } },
    more: (name) => ({ tags: name === 'c' ? { replicatefrom: 'b' } : {} }),
  });
  const a = cluster.member('a');
  const b = cluster.member('b');
  const c = cluster.member('c');
  a.start();
  await cluster.primary();
  b.start();
  await cluster.streaming(1);
  return [a, b, c];
}

const unreadyOn = async (member: TestMember): Promise<string> =>
  JSON.stringify((await member.api('/kornak/explain')).json['unready_slots']);

test('a restart right after a change of /config or a reload applies it', async () => {
  const [a, b] = await startWithoutC({});
  await patchConfig(a, { postgresql: { parameters: { wal_level: 'logical' } } });
  for (const member of [a, b]) {
    expect((await member.api('/restart', { method: 'POST', body: {} })).status).toBe(200);
    expect(await member.show('wal_level')).toBe('logical');
  }

  await b.edit({ postgresql: { parameters: { shared_buffers: '24MB' } } });
  await b.api('/reload', { method: 'POST', body: {} });
  expect((await b.api('/restart', { method: 'POST', body: { restart_pending: true } })).status).toBe(200);
  expect(await b.show('shared_buffers')).toBe('24MB');
});

test('a copy that lacks its WAL is unready, until it has been copied again', async () => {
  const [a, b, c] = await startWithoutC({ wal_level: 'logical' });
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

  await patchConfig(a, { slots: { second: { type: 'logical', database: 'postgres', plugin: 'pgoutput' } } });
  for (const member of [b, c]) await until('it has the new slot', async () => (await slotsOf(member)).has('second'));
});
