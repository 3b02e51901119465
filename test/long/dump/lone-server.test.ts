// Dumps and restores that need no cluster: full disks, and SQL files as users have them.
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { RESERVE_BYTES } from '../../../src/features/copies/disk-watch.ts';
import { createDump } from '../../../src/features/dump/create.ts';
import type { DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import { AUTH_FUNCTION_SQL, HAS_LOOKUP } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { HAS_HIDDEN_OLD_LOOKUP } from '../../../src/features/routing/pgbouncer/old-lookup/sql.ts';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { LoneServer, smallDisk, TASK } from '../../support/lone-server.ts';

const DATABASES =
  'select string_agg(datname, $$,$$ order by datname) as value from pg_database where not datistemplate';
const SUBSCRIPTION = "CREATE SUBSCRIPTION feed CONNECTION 'host=/nonexistent' PUBLICATION p WITH (connect = false)";

function restoreScript(server: LoneServer, script: string | Buffer, request: DumpRestoreRequest) {
  const file = `${server.dir}/script.sql`;
  writeFileSync(file, script, { mode: 0o644 });
  return restoreDump(server.dumpContext(server.dir), { file, ...request }, TASK);
}

test('the subscriptions of an SQL file are not restored, and leave no scratch database behind', async () => {
  const server = await LoneServer.start();
  await server.sql('create table orders as select 1 as value');
  await server.sql(SUBSCRIPTION);
  const script = await server.run('pg_dump');

  await restoreScript(server, script, { database: 'postgres', table: 'orders', as: 'copy' });
  await restoreScript(server, script, { as: 'everything' });
  await expect(restoreScript(server, `${script}oops;`, { as: 'failed' })).rejects.toThrow(/oops/);

  expect(await server.sql('table copy')).toBe('1');
  expect(await server.sql(DATABASES)).toBe('everything,postgres');
  expect(await server.sql('select string_agg(subslotname, $$,$$) as value from pg_subscription')).toBe('feed');
  expect(await server.sql('select count(*) as value from pg_subscription')).toBe('1');
});

test("a dump leaves out an import's database and records, but not a user's objects with similar names", async () => {
  const server = await LoneServer.start();
  await server.sql('create database kornak_import_0a1b2c3d');
  await server.sql('create database kornak_import_test');
  await server.sql('create schema kornak_import create table imports ()');
  await server.sql('create schema kornak_import create table orders ()', 'kornak_import_test');

  const { id, databases } = await createDump(server.dumpContext(server.dir), [], TASK);

  expect(databases.map(({ name }) => name)).toEqual(['kornak_import_test', 'postgres']);
  const [users, own] = await Promise.all(
    databases.map(({ file }) => server.run('pg_restore', '--list', `${server.dir}/demo/${id}/${file}`)),
  );
  expect(users).toContain('TABLE DATA kornak_import orders');
  expect(own).not.toContain('kornak_import');
});

test('a dropped table is restored under its qualified name', async () => {
  const server = await LoneServer.start();
  await server.sql('create table "Orders" as select 1 as value');
  const script = await server.run('pg_dump');
  await server.sql('drop table "Orders"');
  const request = { database: 'postgres', table: 'public."Orders"' };

  await expect(restoreScript(server, script, { ...request, as: 'other.orders' })).rejects.toThrow('own schema');
  expect(await restoreScript(server, script, { ...request, as: request.table })).toMatchObject({
    table: request.table,
  });

  expect(await server.sql('table "Orders"')).toBe('1');
});

test('a script that somebody wrote keeps its DROP statements when it is restored for an owner', async () => {
  const server = await LoneServer.start();
  await server.sql('create role app login');
  const script = [
    'CREATE SCHEMA scratch;',
    'DROP SCHEMA scratch;',
    'CREATE TABLE steps (value text);',
    'COPY steps FROM stdin;',
    'DROP EXTENSION citext',
    '\\.\n',
  ].join('\n');

  await restoreScript(server, script, { as: 'shop', owner: 'app' });

  expect(await server.sql("select to_regnamespace('scratch') as value", 'shop')).toBe('null');
  expect(await server.sql('table steps', 'shop')).toBe('DROP EXTENSION citext');
});

test.each(['users', 'paths'] as const)('the triggers of an SQL file that switches %s are restored', async (as) => {
  const server = await LoneServer.start();
  await server.sql(`create role ann; create role bob; create table a (id int); create table b ();
    create trigger changed before update on a for each row when (old.id is distinct from new.id)
      execute function suppress_redundant_updates_trigger();
    alter table a owner to ann; alter table b owner to bob; create policy own on b using (true)`);
  const scripts = {
    users: `GRANT CREATE ON SCHEMA public TO ann, bob;\n${await server.run('pg_dump', '--use-set-session-authorization')}`,
    // As pg_dump wrote it before 10.3.
    paths: (await server.run('pg_dump', '--table=a'))
      .replace(/^SELECT pg_catalog.set_config.*/m, '')
      .replace(
        '-- Name: a; ',
        '-- Name: sales; Type: SCHEMA; Schema: -;\nCREATE SCHEMA sales;\nSET search_path = sales, pg_catalog;\n$&',
      )
      .replaceAll('public.', ''),
  };

  await restoreScript(server, scripts[as], { as });

  expect(await server.sql('select tgname as value from pg_trigger', as)).toBe('changed');
});

test('a trigger in an SQL_ASCII database keeps the bytes that are not UTF-8', async () => {
  const server = await LoneServer.start();
  await server.sql("create database legacy template template0 encoding 'SQL_ASCII' locale 'C'");
  await server.sql(
    String.raw`create extension citext; create table a (name text); do $$ begin execute format(
      'create trigger changed before update on a for each row when (new.name is distinct from %L) execute function suppress_redundant_updates_trigger()',
      convert_from('\xe4', 'SQL_ASCII')); end $$`,
    'legacy',
  );
  const context = server.dumpContext(server.dir);
  const { id } = await createDump(context, ['legacy'], TASK);

  await restoreDump(context, { dump: id, database: 'legacy', as: 'copy' }, TASK);

  const definition = 'select md5(pg_get_triggerdef(oid)) as value from pg_trigger';
  expect(await server.sql(definition, 'copy')).toBe(await server.sql(definition, 'legacy'));
});

test('a table keeps its unvalidated check if its schema has lost its owner', async () => {
  const server = await LoneServer.start();
  await server.sql(`create role gone; create schema sales authorization gone; create table sales.orders as select 0 as id;
    alter table sales.orders add constraint positive check (id > 0) not valid`);
  const file = `${server.dir}/shop.dump`;
  await server.run('pg_dump', '-Fc', '-f', file);
  await server.sql('drop table sales.orders; alter role gone rename to other');
  const request = { file, database: 'postgres', table: 'sales.orders', as: 'sales.orders' };

  await restoreDump(server.dumpContext(server.dir), request, TASK);

  await expect(server.sql('insert into sales.orders values (0)')).rejects.toThrow('positive');
});

test("a dump with the lookup function of Kornak 0.3 is restored, with or without PgBouncer's role", async () => {
  const server = await LoneServer.start();
  await server.sql('create database shop');
  await server.sql(
    `create role kornak_pgbouncer; create schema kornak_pgbouncer; create table orders as select 1 as value;
    create function kornak_pgbouncer.lookup(wanted text) returns table (username text, password text)
      language sql as 'select wanted, wanted';
    grant usage on schema kornak_pgbouncer to kornak_pgbouncer;
    grant execute on function kornak_pgbouncer.lookup to kornak_pgbouncer`,
    'shop',
  );
  const file = `${server.dir}/shop.dump`;
  await server.run('pg_dump', '-Fc', '-f', file, 'shop');
  const script = await server.run('pg_dump', '--clean', '--if-exists', 'shop');
  const expectRestored = async (as: string, lookups: string): Promise<void> => {
    await restoreDump(server.dumpContext(server.dir), { file, as }, TASK);
    await restoreScript(server, script, { as: `${as}_sql` });
    for (const database of [as, `${as}_sql`]) {
      expect(await server.sql('table orders', database)).toBe('1');
      expect(await server.sql(`select count(*) as value where ${HAS_LOOKUP}`, database)).toBe(lookups);
    }
  };

  await server.sql('alter role kornak_pgbouncer rename to other');
  await expectRestored('direct', '0');
  await server.sql('alter role other rename to kornak_pgbouncer');
  await server.sql(AUTH_FUNCTION_SQL);
  await expectRestored('pooled', '1');
  const table = { file, database: 'shop', table: 'orders', as: 'copy' };
  expect(await restoreDump(server.dumpContext(server.dir), table, TASK)).toMatchObject({ rows: 1 });

  // The steps in the manual.
  await server.sql(AUTH_FUNCTION_SQL, 'shop');
  const clean = ['--clean', '--if-exists', '--single-transaction', '--dbname=shop', file];
  await expect(server.run('pg_restore', ...clean)).rejects.toThrow('extension plpgsql requires it');
  const input = await server.run('pg_restore', '--list', file);
  writeFileSync(`${file}.list`, execFileSync('grep', ['-vw', 'kornak_pgbouncer'], { input }), { mode: 0o644 });
  await server.sql('truncate orders', 'shop');
  await server.run('pg_restore', `--use-list=${file}.list`, ...clean);
  expect(await server.sql(`select value from orders where ${HAS_HIDDEN_OLD_LOOKUP}`, 'shop')).toBe('1');
});

describe.skipIf(loopDisksRefused() !== undefined)('on a disk with little more than the reserve', () => {
  const noSpace = (code: string) => ({ problem: { code } });
  /** About 17 bytes a row after compression. */
  const fill = (rows: number): string =>
    `create table t${rows} as select md5(n::text) from generate_series(1, ${rows}) n`;

  test('a dump stops before it fills the disk, and does not start if the last one would not fit again', async () => {
    const server = await LoneServer.start();
    const path = smallDisk(320);
    const context = server.dumpContext(path);
    await server.sql(fill(100_000));
    const { id, databases } = await createDump(context, [], TASK);

    fillUpTo(path, (databases[0]?.bytes ?? 0) / 2);
    await expect(createDump(context, [], TASK)).rejects.toMatchObject(noSpace('KN0308'));

    fillUpTo(path, (databases[0]?.bytes ?? 0) * 1.5);
    await server.sql(fill(1_000_000));
    await expect(createDump(context, [], TASK)).rejects.toMatchObject(noSpace('KN0309'));
    expect(readdirSync(`${path}/demo`)).toEqual([id]);
  });

  test("a restore stops before it fills the server's disk, and drops what it has loaded", async () => {
    const path = smallDisk(400);
    const server = await LoneServer.start(15, `${path}/data`);
    fillUpTo(path, 20 * 2 ** 20);

    const script = 'create table big as select md5(n::text) from (select generate_series(1, 1e9) as n) numbers;';
    await expect(restoreScript(server, script, { as: 'big' })).rejects.toMatchObject(noSpace('KN0309'));

    expect(await server.sql(DATABASES)).toBe('postgres');
  });
});

/** Leaves `bytes` free above the reserve. */
function fillUpTo(dir: string, bytes: number): void {
  rmSync(`${dir}/filler`, { force: true });
  const { bavail, bsize } = statfsSync(dir);
  execFileSync('fallocate', ['--length', String(Math.round(bavail * bsize - RESERVE_BYTES - bytes)), `${dir}/filler`]);
}
