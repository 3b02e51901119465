import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { Dump, DumpRestored } from '../../../src/features/dump/status.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { labEnvironment } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { PASSWORDS, type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';

const SHOP = "my shop's=db";
const SCHEMA = `create table customers (id serial primary key, name text unique);
  create table "Orders" (id int generated always as identity primary key, customer int references customers);
  create schema logs;
  create table logs.events (at int, note text) partition by range (at);
  create table logs.old partition of logs.events for values from (0) to (10);
  create index on logs.events (at);
  insert into customers (name) values ('ann'), ('bob');
  insert into "Orders" (customer) values (1), (2), (2);
  insert into logs.events values (1, 'x');
  alter table customers owner to clerk`;

async function sqlIn({ target }: TestMember, database: string, statement: string): Promise<unknown> {
  const client = newClient(target, { database });
  await client.connect();
  try {
    return (await client.query<Record<string, unknown>>(statement)).rows?.[0]?.['value'];
  } finally {
    await client.end();
  }
}

async function withShop(dump: object, members = ['a']) {
  const dir = scratchDirectory();
  const cluster = await ownCluster({ members, dcs: { kornak: { ...LONG_LEASE, dump: { path: dir, ...dump } } } });
  const [leader] = await startMembers(cluster);
  await leader.sql('create role clerk');
  await leader.sql(`create database "${SHOP}" template template0 encoding 'LATIN1' locale 'C'`);
  await sqlIn(leader, SHOP, SCHEMA);
  const restore = async (...args: readonly string[]) =>
    JSON.parse(await ctl(leader, 'dump', 'restore', '--json', ...args)) as DumpRestored;
  const refusal = async (...args: readonly string[]) => /KN\d{4}/.exec((await leader.ctl('dump', ...args)).stderr)?.[0];
  const count = (database: string, table: string | null) =>
    sqlIn(leader, database, `select count(*)::int as value from ${table}`);
  return { cluster, leader, dir, restore, refusal, count };
}

test('restores a database or a table beside the original, or in place of a dropped one', async () => {
  const { cluster, leader, restore, refusal, count } = await withShop({}, ['a', 'b']);
  await ctl(leader, 'dump', 'create');
  await sqlIn(leader, SHOP, 'delete from "Orders" where id > 1');

  const { database } = await restore();
  expect(await count(database, '"Orders"')).toBe(3);
  expect(await sqlIn(leader, database, "select current_setting('server_encoding') as value")).toBe('LATIN1');

  const { table } = await restore('--table', 'Orders', '--member', cluster.others(leader)[0]?.name ?? '');
  expect([await count(SHOP, table), await count(SHOP, '"Orders"')]).toEqual([3, 1]);
  expect(await count(SHOP, (await restore('--table', 'logs.events')).table)).toBe(1);
  expect(await count(SHOP, (await restore('--table', 'logs.old')).table)).toBe(1);
  expect(await count(SHOP, 'logs.events')).toBe(1);
  expect(await refusal('restore', '--table', 'customers', '--as', 'customers')).toBe('KN0312');

  await sqlIn(leader, SHOP, 'drop table "Orders"');
  await restore('--table', 'public."Orders"', '--as', 'Orders');
  expect(await sqlIn(leader, SHOP, 'insert into "Orders" (customer) values (1) returning id as value')).toBe(4);
  await expect(sqlIn(leader, SHOP, 'insert into "Orders" (customer) values (9)')).rejects.toThrow(/foreign key/);
});

test('restores plain SQL dumps, and refuses damaged ones without leaving anything behind', async () => {
  const { leader, dir, restore, refusal, count } = await withShop({});
  const pgDump = (...args: readonly string[]) =>
    runChecked([`${DEBIAN_BIN_DIR}/pg_dump`, '-h', '127.0.0.1', '-p', String(leader.port), '-U', 'postgres', ...args], {
      env: { PGPASSWORD: PASSWORDS.superuser, PGDATABASE: SHOP },
    });
  const script = await pgDump();
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(`${dir}/${name}`, content, { mode: 0o644 });
    return `${dir}/${name}`;
  };

  await restore('--file', file('backup_20240116.sql', script), '--as', 'plain');
  expect(await count('plain', '"Orders"')).toBe(3);
  const { table } = await restore(
    '--file',
    file('a.sql.gz', gzipSync(script)),
    '--database',
    SHOP,
    '--table',
    'customers',
  );
  expect(await count(SHOP, table)).toBe(2);

  expect(await refusal('restore', '--file', file('cut.sql', script.slice(0, script.length >> 1)))).toBe('KN0313');
  expect(await refusal('restore', '--file', file('create.sql', await pgDump('--create', '--clean')))).toBe('KN0313');
  expect(await refusal('restore', '--file', file('wrong.sql', 'create table t (); oops;'))).toBe('KN0315');
  expect(await refusal('restore', '--file', `${dir}/a.sql.gz`, '--as', SHOP)).toBe('KN0312');
  expect(await refusal('restore')).toBe('KN0310');
  expect(await refusal('create', '--database', 'nowhere')).toBe('KN0306');

  const dump = JSON.parse(await ctl(leader, 'dump', 'create', '--json', '--database', SHOP)) as Dump;
  expect(await refusal('restore', '--table', 'nothing')).toBe('KN0314');
  await leader.sql('drop database plain');
  await sqlIn(leader, SHOP, 'drop owned by clerk cascade; drop role clerk');
  expect(await refusal('restore')).toBe('KN0316');
  const revive = ['--roles', '--revive', 'clerk', '--allow-administered'];
  expect((await restore(...revive, '--as', 'complete')).created_roles).toEqual(['clerk']);

  const path = `${dir}/demo/${dump.id}/${dump.databases[0]?.file}`;
  truncateSync(path, readFileSync(path).length - 1);
  expect(await refusal('restore')).toBe('KN0313');
  const databases = await leader.sql('select datname from pg_database where not datistemplate order by 1');
  expect(databases.map(({ datname }) => datname)).toEqual(['complete', SHOP, 'postgres']);
});

test("the manual's commands refresh a staging copy, remove a user's access, and report an empty view", async () => {
  const { leader, count } = await withShop({});
  const refresh = ['dump', 'restore', '--database', SHOP, '--as', 'staging', '--owner', 'stage', '--replace'];
  const access = (level: string) =>
    ctl(leader, 'user', 'access', 'tester', '--database', 'staging', '--access', level, '--force');
  await leader.sql('create role stage login; create role tester login');
  await ctl(leader, 'dump', 'create', '--database', SHOP);
  await ctl(leader, ...refresh, '--force');
  await access('read-only');
  await sqlIn(leader, SHOP, 'create materialized view share as select 1 / count(*) from "Orders"; truncate "Orders"');
  await ctl(leader, 'dump', 'create', '--database', SHOP);

  expect(await ctl(leader, ...refresh, '--dry-run')).toContain('tester (read-only)');
  expect((await leader.ctl(...refresh)).code).not.toBe(0);
  expect(await count('staging', '"Orders"')).toBe(3);
  const { code, stderr } = await leader.ctl(...refresh, '--force');

  expect(stderr).toMatch(/KN0319[^]*\n +REFRESH MATERIALIZED VIEW public.share;/);
  expect([code, await count('staging', '"Orders"')]).toEqual([1, 0]);
  await access('none');
  expect(await ctl(leader, ...refresh, '--dry-run')).not.toContain('tester');
});

test('kornakctl masks a copy with a file from Windows, and keeps it masked', async () => {
  const { leader, count } = await withShop({});
  const file = `${scratchDirectory()}/mask.sql`;
  writeFileSync(file, '\uFEFF-- No orders\r\nDELETE FROM "Orders";\r\n', 'utf16le');
  const refresh = [
    'dump',
    'restore',
    '--database',
    SHOP,
    '--as',
    'staging',
    '--owner',
    'stage',
    '--replace',
    '--force',
  ];
  await leader.sql('create role stage login');
  await ctl(leader, 'dump', 'create', '--database', SHOP);

  expect(await ctl(leader, ...refresh, '--mask', file)).toContain('masked with mask.sql');
  expect((await leader.ctl(...refresh)).stderr).toContain('KN0326');
  expect((await leader.ctl(...refresh, '--mask', file, '--no-mask')).stderr).toContain(
    'either one --mask or --no-mask',
  );
  expect(await count('staging', '"Orders"')).toBe(0);
  expect(await ctl(leader, ...refresh, '--no-mask')).toContain('production data');
  expect(await count('staging', '"Orders"')).toBe(3);
});

test('Ctrl-C says that a refresh goes on, and the command that it names keeps the earlier copy', async () => {
  const { leader, restore, count } = await withShop({});
  await leader.sql('create role stage login');
  await sqlIn(
    leader,
    SHOP,
    `create function slow() returns bool language sql as $$select pg_sleep(600 * count(*)) is not null from pg_roles where rolname = 'slow'$$;
    alter table customers add check (slow())`,
  );
  await ctl(leader, 'dump', 'create');
  const copy = ['--database', SHOP, '--as', 'staging', '--owner', 'stage'];
  await restore(...copy);
  await sqlIn(leader, 'staging', 'create table drafts as select 1');
  await leader.sql('create role slow');

  const [program = '', ...args] = leader.product.ctl(leader.file, 'dump', 'restore', ...copy, '--replace', '--force');
  const child = spawn(program, args, { env: labEnvironment({}) });
  const output = text(child.stderr);
  const ended = once(child, 'exit');
  const sleeping = "select from pg_stat_activity where wait_event = 'PgSleep'";
  await until('the rows are loading', async () => (await leader.sql(sleeping)).length > 0);
  child.kill('SIGINT');

  expect(await ended).toEqual([null, 'SIGINT']);
  expect(await output).toContain('goes on, and will drop the earlier copy "staging"');
  await ctl(leader, ...(/To cancel it: kornakctl (.*)/.exec(await output)?.[1] ?? '').split(' '), '--force');
  expect(await leader.sql(sleeping)).toEqual([]);
  expect(await count('staging', 'drafts')).toBe(1);
});

test('the schedule follows the leader, and retention keeps the newest dumps', async () => {
  const { cluster, leader, dir } = await withShop({ schedule: '*/5 * * * * *', retention: 2 }, ['a', 'b']);
  const [replica = leader] = cluster.others(leader);
  const dumps = async () => (await leader.api('/kornak/dump/dumps')).json['dumps'] as readonly Dump[];
  await until('the leader has taken a dump', async () => (await dumps()).length > 0);
  await until('no dump is running', async () =>
    (await cluster.storeValue('kornak/features/dump/schedules/dump'))?.includes('"attempts":0'),
  );

  await ctl(leader, 'switchover', '--candidate', replica.name, '--force');

  const takers = async () => (await dumps()).map(({ member }) => member).join();
  await until(
    'only two dumps of the new leader are left',
    async () => (await takers()) === `${replica.name},${replica.name}`,
    120_000,
  );
  expect(readdirSync(`${dir}/demo`).length).toBeLessThanOrEqual(3);
  const listed = JSON.parse(await ctl(leader, 'dump', 'list', '--json')) as { dumps: Dump[] };
  expect(new Set(listed.dumps.map(({ member }) => member))).toEqual(new Set([replica.name]));
});
