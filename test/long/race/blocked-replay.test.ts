// Replicas that have received WAL which they cannot replay.
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { apiClient } from '../../../src/api/client.ts';
import { load } from '../../../src/config/load.ts';
import { LONG_LEASE, ownCluster, startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { decides } from '../../support/decisions.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

/** In failsafe mode, new agents would join an election one by one, each a lease after its start. */
const DCS = {
  failsafe_mode: false,
  kornak: LONG_LEASE,
  postgresql: { parameters: { max_standby_streaming_delay: -1 } },
};

/** Returns a function that ends the blocking query. */
async function blockReplay(leader: TestMember, replica: TestMember): Promise<() => Promise<void>> {
  await leader.sql('CREATE TABLE orders (id int)');
  await until('the replica has the table', () => replica.sql('TABLE orders').catch(() => undefined));
  const report = replica.client(10_000);
  report.on('error', () => {});
  await report.connect();
  onTestFinished(() => report.end());
  await report.query('BEGIN; TABLE orders');
  await leader.sql('ALTER TABLE orders ADD note text');
  await until(
    'replay is blocked',
    async () => (await replica.sql('SELECT FROM pg_locks WHERE NOT granted')).length > 0,
  );
  return () => report.end();
}

test('a switchover to a blocked replica is refused with the reason, and a manual failover ends the query', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: DCS });
  const { leader, replica } = await startPair(cluster);
  await blockReplay(leader, replica);
  const started = await leader.sql('SELECT pg_postmaster_start_time()');

  const url = `http://127.0.0.1:${replica.apiPort}/switchover`;
  const body = { leader: leader.name, candidate: replica.name };
  const { config } = await load([replica.file], {});
  const reply = apiClient({ ...config?.ctl })({ method: 'POST', url, body, budgetMs: 60_000 });
  await decides(leader, 'S36');
  await leader.sql('INSERT INTO orders VALUES (1)');
  expect(await reply).toMatchObject({ status: 503, body: 'Switchover failed', cause: { code: 'KN7303' } });
  expect(await reply).toHaveProperty('cause.message', expect.stringContaining('a query is blocking replay'));
  expect(await leader.sql('SELECT pg_postmaster_start_time()')).toEqual(started);

  await leader.api('/failover', { method: 'POST', body: { candidate: replica.name } });
  await cluster.primary(20_000, leader);
  expect(await replica.sql('DELETE FROM orders RETURNING id'), LOST_COMMIT).toEqual([{ id: 1 }]);
  expect(await replica.log()).toContain('terminated session');
});

test('an election passes over a blocked replica, and a switchover to it proceeds when its query ends', async () => {
  const cluster = await ownCluster({ members: ['a', 'b', 'c'], dcs: DCS });
  const [leader, blocked, ready] = await startMembers(cluster);
  if (blocked === undefined || ready === undefined) throw new Error('the cluster has too few members');
  const endQuery = await blockReplay(leader, blocked);
  await leader.shutDown();
  expect((await cluster.primary(20_000, leader)).name).toBe(ready.name);
  expect(await ready.log()).toContain('of 2 votes');

  await endQuery();
  await cluster.streaming(1);
  await ready.sql('ALTER TABLE orders RENAME TO old_orders');
  await until('the replica follows', () => blocked.sql('TABLE old_orders').catch(() => undefined));
  const endSecondQuery = await blockReplay(ready, blocked);
  const reply = ready.api('/switchover', { method: 'POST', body: { leader: ready.name } });
  await decides(ready, 'S36');
  await endSecondQuery();
  expect((await reply).text).toBe(`Successfully switched over to "${blocked.name}"`);
});

test('in strict mode, commits resume although a query blocked the only standby of the new primary', async () => {
  const dcs = { ...DCS, synchronous_mode: 'quorum', synchronous_mode_strict: true };
  const cluster = await ownCluster({ members: ['a', 'b', 'c'], dcs });
  const [leader, blocked, ready] = await startMembers(cluster);
  if (blocked === undefined || ready === undefined) throw new Error('the cluster has too few members');
  await cluster.synchronous(2);
  await blockReplay(leader, blocked);
  await leader.shutDown();
  expect((await cluster.primary(20_000, leader)).name).toBe(ready.name);
  await cluster.streaming(1, 20_000);
  await ready.sql('INSERT INTO orders VALUES (1)');
  expect(await blocked.log()).toContain('terminated session');
});

async function pairWithHole() {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { ...DCS, synchronous_mode: true } });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  const endQuery = await blockReplay(leader, replica);
  // More than PostgreSQL reads ahead of replay.
  const insert = 'INSERT INTO orders SELECT generate_series(1, 20000)';
  await leader.sql(insert);
  const [place = {}] = await leader.sql('SELECT * FROM pg_walfile_name_offset(pg_current_wal_flush_lsn())');
  await leader.sql(insert);
  const segment = await open(join(replica.dataDir, 'pg_wal', String(place['file_name'])), 'r+');
  await segment.write(Buffer.alloc(16_384), 0, 16_384, Number(place['file_offset']));
  await segment.close();
  const logged = (await replica.log()).length;
  await endQuery();
  return { cluster, leader, replica, logged };
}

test('a synchronous standby with a hole in its received WAL fetches it again, without a new clone', async () => {
  const { cluster, replica, logged } = await pairWithHole();
  const rows = () => replica.sql('SELECT count(*)::int FROM orders');
  await expect.poll(rows, { timeout: 40_000, interval: 500 }).toEqual([{ count: 40_000 }]);
  const log = (await replica.log()).slice(logged);
  expect(log).toContain('KN8315');
  expect(log).not.toContain('member.cloned');
  await cluster.synchronous();
});

test('a synchronous standby with a hole is not promoted when the primary dies', async () => {
  const { leader, replica } = await pairWithHole();
  const retries = "SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval'";
  await until('replay has reached the hole', async () => (await replica.sql(retries)).length > 0);
  await leader.killNode();
  await expect.poll(() => replica.log(), { timeout: 45_000, interval: 500 }).toContain('KN8317');
  expect(await replica.sql('SELECT pg_is_in_recovery() AS standby'), LOST_COMMIT).toEqual([{ standby: true }]);
});
