// Which of a dead host's sessions end, on one real server. Sessions of that host come from 127.0.0.1.
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Query } from '../../../src/features/feature.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { tryHandshake } from '../../../src/features/locks/handshake.ts';
import { endBlockingSessions, hasActiveClients } from '../../../src/features/locks/sessions.ts';
import { SqlConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { realClock } from '../../support/real-clock.ts';

const HOST = '127.0.0.1';
const UPDATE = 'UPDATE stock SET sold = sold + 1';
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, unix_socket_directories: tmpdir() } };
const bench = new PostgresBench();
let member: PostgresMember;

beforeAll(async () => {
  member = await bench.member('a');
  await member.done({ kind: 'bootstrap', settings });
  await member.done({ kind: 'startPrimary', settings });
  await member.sql('CREATE TABLE stock AS SELECT 0 AS sold');
});
afterAll(() => bench.close());

const run = <T>(work: (query: Query) => Promise<T>) =>
  sqlOn({ ...localPlace(member.options), host: tmpdir() }, 'monitor')({ timeoutMs: 30_000 }, work);
const sweep = async (address = HOST) => (await run((query) => endBlockingSessions(query, address))).endedPids;

/** Returns the process ID, once the statement has reached that wait and is no longer recent. */
async function session(statement: string, wait: 'Client' | 'Lock' | 'PgSleep' | 'SyncRep'): Promise<number> {
  const deadline = deadlineIn(realClock, 60_000);
  const sql = await SqlConnection.open(
    { ...localPlace(member.options), host: HOST, keepsDefaults: true },
    '',
    deadline,
  );
  onTestFinished(() => sql.destroy());
  const pid = Number(await sql.value('SELECT pg_backend_pid()::text AS pid', 'pid', deadline));
  void sql.query(statement, deadline).catch(String);
  const reached = `SELECT FROM pg_stat_get_activity(${pid})
    WHERE '${wait}' IN (wait_event_type, wait_event) AND query_start < now() - interval '600 ms'`;
  await expect.poll(() => run((query) => query(reached)), { timeout: 20_000, interval: 200 }).toHaveLength(1);
  return pid;
}

test("Kornak's own sessions are not clients", async () => {
  expect(await run(hasActiveClients)).toBe(false);
  await session("SET application_name = 'shop'", 'Client');
  expect(await run(hasActiveClients)).toBe(true);
});

test('a whole queue ends at once, and a transaction that blocks nobody stays', async () => {
  await session('BEGIN; TABLE stock', 'Client');
  const queue = [await session(`BEGIN; ${UPDATE}`, 'Client')];
  expect(await sweep()).toEqual([]);
  queue.push(...(await Promise.all([1, 2, 3].map(() => session(UPDATE, 'Lock')))));
  expect(await sweep('127.0.0.9')).toEqual([]);
  expect(new Set(await sweep())).toEqual(new Set(queue));
  expect(await member.sql('SELECT sold FROM stock FOR UPDATE')).toEqual([{ sold: 0 }]);
});

test('a working statement stays until it waits for its client', async () => {
  await member.sql('CREATE TABLE finished ()');
  const work = 'DO $$ BEGIN WHILE NOT EXISTS (TABLE finished) LOOP PERFORM pg_sleep(0.1); END LOOP; END $$';
  const migration = await session(`BEGIN; ALTER TABLE stock ADD price int; ${work}`, 'PgSleep');
  const reader = await session('TABLE stock', 'Lock');
  expect(await sweep()).toEqual([]);
  await member.sql('INSERT INTO finished DEFAULT VALUES');
  await expect.poll(sweep, { timeout: 20_000, interval: 200 }).toEqual([reader, migration]);
});

test('a commit that waits for a standby stays', async () => {
  await member.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
  for (const statement of ['SELECT pg_reload_conf()', 'CHECKPOINT', 'CHECKPOINT']) await member.sql(statement);
  await session(UPDATE, 'SyncRep');
  await session(UPDATE, 'Lock');
  expect(await sweep()).toEqual([]);
  expect(await member.sql('TABLE stock')).toEqual([{ sold: 0 }]);
});

test('a refusal is an answer', async () => {
  const { port } = localPlace(member.options);
  expect(await Promise.all([HOST, '127.0.0.9'].map((host) => tryHandshake(host, port)))).toEqual([
    'answered',
    'answered',
  ]);
});
