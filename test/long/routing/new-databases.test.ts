// The visits that give PgBouncer's lookup function to new databases, on a single real server.
import { expect, onTestFinished, test } from 'vitest';
import { AUTH_FUNCTION_SQL, authRoleSql, CAN_LOOK_UP } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { NewDatabases } from '../../../src/features/routing/pgbouncer/new-databases.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench } from '../../support/postgres-member.ts';
import { LOOKUP_OF_0_13 } from './released-lookup.ts';

async function start() {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const sql = sqlOn(localPlace((await bench.primary('a')).options), 'test');
  const run = (text: string, database = 'postgres') => sql({ timeoutMs: 60_000, database }, (query) => query(text));
  const visits: string[] = [];
  const levels: string[] = [];
  const counting: typeof sql = (options, work) => {
    if (options.database !== undefined) visits.push(options.database);
    return sql(options, work);
  };
  const databases = new NewDatabases({ sql: counting }, (level) => void levels.push(level));
  /** Returns the databases that were visited. */
  const rounds = async (count: number) => {
    for (let round = 0; round < count; round++) await databases.review();
    return visits.splice(0);
  };
  await run(authRoleSql('secret'));
  expect(await rounds(2)).toEqual([]);
  for (const database of ['postgres', 'template1']) await run(AUTH_FUNCTION_SQL, database);
  await rounds(2);
  expect(levels).toEqual([]);
  return { sql, run, rounds, levels };
}

test('a new database is visited once, also under a name that was used before', async () => {
  const { run, rounds } = await start();
  for (const setting of ['default_transaction_read_only = on', 'role = pg_monitor']) {
    await run('create database tenant template template0');
    await run(`alter database tenant set ${setting}; revoke all on database tenant from public`);
    expect(await rounds(1)).toEqual([]);
    expect(await rounds(3)).toEqual(['tenant']);
    expect(await run(`select ${CAN_LOOK_UP} as works`, 'tenant')).toEqual([{ works: true }]);
    await run('drop database tenant');
  }
});

test("an earlier release's function is replaced, also if the agent's own database has it", async () => {
  const { run, sql } = await start();
  await run('create database shop');
  const databases = ['postgres', 'template1', 'shop'];
  for (const database of databases) await run(LOOKUP_OF_0_13, database);
  const restarted = new NewDatabases({ sql }, () => undefined);
  for (let round = 0; round < 2; round++) await restarted.review();
  for (const database of databases)
    expect(await run(`select ${CAN_LOOK_UP} as works`, database)).toEqual([{ works: true }]);
});

test('a database that cannot be prepared is given up after three visits', async () => {
  const { sql, run, rounds, levels } = await start();
  for (const name of ['healthy', 'stuck']) await run(`create database ${name} template template0`);
  await sql({ timeoutMs: 60_000 }, async (query) => {
    // The visit's GRANT waits for this transaction.
    await query('begin; alter database stuck connection limit 50');
    expect(await rounds(6)).toEqual(['stuck', 'healthy', 'stuck', 'stuck']);
    await run('create database copied template stuck');
  });
  expect(levels).toEqual(['INFO', 'WARNING']);
});
