// Standbys replay exclusive locks, so a migration can fill the lock table of every member.
import type { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { LONG_LEASE, ownCluster, startMembers, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const SOON = { timeout: 90_000, interval: 250 };
const LOCKS = 32;
const CONNECTIONS = 25;
const dcs = {
  synchronous_mode: true,
  postgresql: { use_pg_rewind: true, parameters: { max_connections: CONNECTIONS, max_locks_per_transaction: LOCKS } },
};

async function session(member: TestMember): Promise<Client> {
  const client = member.client(60_000);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function createTables(member: TestMember, count: number): Promise<void> {
  const create = `do $$ begin for n in 1..${count} loop execute format('create table t%s()', n);
    if n % 100 = 0 then commit; end if; end loop; end $$`;
  await member.sql(create, [], 60_000);
}

/** Leaves its transaction open. Another session's commit sends the last locks to the standbys. */
async function migrate(member: TestMember, count: number): Promise<Client> {
  const client = await session(member);
  await client.query(`begin; do $$ begin for n in 1..${count} loop execute format('lock t%s', n); end loop; end $$`);
  await member.sql("set synchronous_commit = local; select pg_logical_emit_message(true, 'a', 'b')");
  return client;
}

/** Takes every free entry of the lock table. */
async function fill(client: Client): Promise<void> {
  const leak = client.query('select count(pg_advisory_lock(n)) from generate_series(1, 100000) n');
  await expect(leak).rejects.toMatchObject({ code: '53200' });
}

/** With a full lock table, the agent then cannot query its server at all. */
async function agentSession(member: TestMember): Promise<() => void> {
  const [{ pid } = {}] = await member.sql("select pid from pg_stat_activity where application_name ~ 'heartbeat'");
  return () => void process.kill(Number(pid), 'SIGTERM');
}

const keyOf = async (cluster: TestCluster, { name }: TestMember) =>
  decodeMember((await cluster.storeValue(`members/${name}`)) ?? '').value?.kornak;

test('a primary that fails its agent hands over only once the standby is free of the locks', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { ...dcs, kornak: LONG_LEASE } });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  await createTables(leader, LOCKS * CONNECTIONS);
  const worker = await session(leader);
  const reader = await session(replica);
  const endAgentSession = await agentSession(leader);
  const migration = await migrate(leader, LOCKS * CONNECTIONS);
  await expect.poll(() => replica.sql(`select from pg_locks where relation = 't800'::regclass`), SOON).toHaveLength(1);
  await fill(worker);
  endAgentSession();

  // The standby still admits sessions at first, and reports its own failure 10 s after its table is full.
  await until('the leader is unfit', async () => (await keyOf(cluster, leader))?.unfit);
  await fill(reader);
  await until('the standby is unfit', async () => (await keyOf(cluster, replica))?.unfit);
  expect(await keyOf(cluster, leader)).toMatchObject({ successorCheck: { kind: 'sessions' } });
  expect(await leader.log()).not.toMatch(/killing PostgreSQL|not renewing|stepping down/);
  expect((await leader.api('/primary')).status).toBe(200);

  await reader.end();
  await migration.query('rollback');
  await fill(worker);
  expect(await cluster.primary(90_000, leader)).toBe(replica);
  await cluster.healthy();
  expect(await leader.show('max_locks_per_transaction')).toBe(String(LOCKS));
});

test('standbys that admit no session still elect a primary, which the others follow', async () => {
  const cluster = await ownCluster({ dcs });
  const [leader, ...replicas] = await startMembers(cluster);
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  await writer.acknowledges();
  await writer.stop();
  for (const replica of replicas) {
    const endAgentSession = await agentSession(replica);
    await fill(await session(replica));
    endAgentSession();
  }
  await leader.killNode();
  const successor = await cluster.primary(90_000, leader);
  expect(await successor.show('max_locks_per_transaction')).toBe(String(2 * LOCKS));
  leader.start();
  await cluster.healthy(90_000);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('a standby whose replay overflows its lock table starts with a larger one, and can take over', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const leader = cluster.member('a');
  const replica = cluster.member('b');
  // Each worker adds to the lock table, and a standby need not have as many.
  await leader.edit({ postgresql: { parameters: { autovacuum_max_workers: 40 } } });
  leader.start();
  await cluster.primary();
  replica.start();
  await cluster.streaming();
  await cluster.synchronous();
  // PostgreSQL 15 then has room for about 4,900 locks on a, and 2,900 on b.
  const tables = 4_000;
  await createTables(leader, tables);
  await migrate(leader, tables);
  await expect.poll(() => replica.show('max_locks_per_transaction').catch(String), SOON).toBe(String(2 * LOCKS));
  await cluster.streaming();
  await cluster.synchronous();

  for (const member of cluster.members) await member.killNode();
  replica.start();
  expect(await cluster.primary(90_000)).toBe(replica);
  expect(await replica.sql(`select from t${tables}`), LOST_COMMIT).toEqual([]);
});

test.for(['keeps', 'has lost'])(
  'commits resume after the loss of the synchronous standby, if the agent %s its session',
  async (how) => {
    const cluster = await ownCluster({ dcs: { ...dcs, kornak: LONG_LEASE } });
    const [leader, ...replicas] = await startMembers(cluster);
    await cluster.synchronous();
    await createTables(leader, LOCKS * CONNECTIONS);
    const voter = async () => JSON.parse((await cluster.storeValue('sync')) ?? '{}').sync_standby || undefined;
    const worker = await session(leader);
    const endAgentSession = await agentSession(leader);
    const first = await voter();
    const commit = () => worker.query("select pg_logical_emit_message(true, 'a', 'b')");
    // A commit takes a lock on its transaction ID.
    const makeRoom = () => worker.query('select pg_advisory_unlock(1)');
    await commit();
    await makeRoom();
    await migrate(leader, LOCKS * CONNECTIONS);
    if (how === 'keeps') {
      await fill(worker);
    } else {
      await leader.sql('alter role current_user nologin');
      endAgentSession();
    }
    await until('the leader looks for a successor', async () => (await keyOf(cluster, leader))?.successorCheck);

    await cluster.member(first).killNode();
    await expect
      .poll(voter, SOON)
      .toBe(how === 'keeps' ? replicas.find(({ name }) => name !== first)?.name : undefined);
    await makeRoom();
    await commit();
  },
);
