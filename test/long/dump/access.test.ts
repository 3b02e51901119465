// Who can use what a restore or an import brings in.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SCHEDULER_ACCESS_SQL } from '../../../src/features/admin/roles/scheduler-access.ts';
import { createStandIn } from '../../../src/features/dump/roles.ts';
import { startImport } from '../../../src/features/import/start.ts';
import { AUTH_FUNCTION_SQL } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { LEFTOVERS, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { startLoginServer } from '../../support/logins/server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const DENIED = { code: '42501' };
const NO_LOGIN = { code: '28P01' };
const ADMINISTERED = { problem: { code: 'KN0318' } };
const COUNT = 'select count(*) as value from orders';
const OBJECTS = `create table orders (id serial, number int generated always as identity); insert into orders default values;
  alter table orders enable row level security, force row level security; create policy own on orders to app, shop_ro using (true);
  create schema "odd one"; create view "odd one".recent as table orders; create materialized view totals as select 1;
  create table parts (id int primary key) partition by list (id); create table part partition of parts default;
  create type pair as (a int); create type span as range (subtype = int); create domain amount int; create sequence tickets;
  create function total(pair) returns int language sql as 'select 1'; create procedure tidy() language sql as '';
  create aggregate tally(*) (sfunc = int8inc, stype = int8, initcond = 0); create operator ### (rightarg = pair, function = total);
  create statistics both_ids on id, number from orders; create collation plain from "C";
  create text search configuration words (copy = english); create extension citext; select lo_create(0)`;

async function start(version: number, parameters = {}) {
  const lab = await startLoginServer(version, { parameters });
  await lab.server.sql(`create role kornak_pgbouncer; ${AUTH_FUNCTION_SQL}`);
  await lab.change({ kind: 'create-database', name: 'shop' });
  for (const [name, access] of [
    ['app', 'owner'],
    ['next', 'owner'],
    ['analyst', 'read-only'],
    ['guest', 'connect'],
  ] as const)
    await lab.createUser(name, { database: 'shop', access });
  await lab.createUser('stranger');
  await lab.as('app', 'shop', OBJECTS);
  const admitted = async (database: string): Promise<readonly string[]> => {
    const users = ['app', 'analyst', 'guest', 'stranger'];
    const results = await Promise.allSettled(users.map((user) => lab.as(user, database)));
    return users.filter((_, index) => results[index]?.status === 'fulfilled');
  };
  return { ...lab, admitted, dumpShop: async () => ({ dump: await lab.dump('shop'), database: 'shop' }) };
}

describeVersions([13, 15, 18], 'a restore on PostgreSQL %i', (version) => {
  test("gives a dropped owner's objects to the current one, and nothing to a new user of that name", async () => {
    const { server, as, restore, change, createUser, dumpShop } = await start(version);
    await server.sql(
      `create table rates (id int); grant select (id) on rates to app; alter default privileges grant select on tables to app;
      create foreign data wrapper far; create server away foreign data wrapper far; grant usage on foreign server away to app;
      create user mapping for app server away options ("user" 'x')`,
      'shop',
    );
    const source = await dumpShop();
    await change({ kind: 'drop-user', name: 'app' });
    // What a restore leaves when its process is killed.
    await server.sql(createStandIn('app').join(';'));
    await server.sql('create database kornak_dump_restore_0a1b2c3d owner app');

    expect((await restore({ ...source, as: 'first', roles: true })).created_roles).toEqual([]);
    await restore({ ...source, table: 'orders', as: 'earlier' });
    expect(await server.sql("select to_regrole('app') as value")).toBe('null');
    await change({ kind: 'create-database', name: 'wiki' });
    await createUser('app', { database: 'wiki', access: 'owner' });
    await restore({ ...source, as: 'second' });

    await as('next', 'shop', 'insert into earlier default values; drop table earlier');
    await as('app', 'wiki', 'create table pages ()');
    for (const database of ['first', 'second']) {
      expect(await as('next', database, COUNT)).toBe('1');
      await as('next', database, 'select id from rates; drop type pair cascade; create table added ()');
      await as('analyst', database, 'table added');
      await expect(as('app', database)).rejects.toMatchObject(DENIED);
    }
  });

  test('revives a dropped login only by name, and brings logins to another cluster', async () => {
    const { server, as, restore, dumpShop } = await start(version);
    await server.sql('grant select on parts to analyst; alter role analyst bypassrls', 'shop');
    const source = await dumpShop();
    await server.sql('drop owned by analyst; drop role analyst', 'shop');

    await expect(restore(source)).rejects.toMatchObject({ problem: { code: 'KN0316' } });
    await restore({ ...source, as: 'first', roles: true });
    await expect(as('analyst', 'shop')).rejects.toMatchObject(NO_LOGIN);
    const rights = "rolcanlogin or rolbypassrls or pg_has_role(oid, 'shop_ro', 'member')";
    expect(await server.sql(`select ${rights} as value from pg_roles where rolname ~ '^analyst'`)).toBe('false');
    await expect(restore({ ...source, roles: true, revive: ['typo'] })).rejects.toThrow('no role "typo"');
    await restore({ ...source, as: 'second', roles: true, revive: ['analyst'] });
    expect(await as('analyst', 'shop', COUNT)).toBe('1');

    const other = await startLoginServer(version, { dumps: server.dir });
    await other.restore({ ...source, as: 'shop', roles: true });
    for (const user of ['app', 'next', 'analyst']) expect(await other.as(user, 'shop', COUNT)).toBe('1');
    await expect(other.as('stranger', 'shop')).rejects.toMatchObject(DENIED);
  });

  test('admits those whom the original admits, or else those whom it admitted, or else those with grants', async () => {
    const { server, restore, admitted, dumpShop } = await start(version);
    const source = await dumpShop();
    const dir = `${server.dir}/demo/${source.dump}`;
    const admittedTo = async (as: string, from: object = source) => admitted((await restore({ ...from, as })).database);

    await server.sql('revoke connect on database shop from shop_ro');
    expect(await admittedTo('current')).toEqual(['app', 'guest']);
    await server.sql('alter database shop rename to broken');
    await server.sql('create database shop owner stranger');
    expect(await admittedTo('renamed')).toEqual(['app', 'guest']);
    await server.sql('drop database broken');
    expect(await admittedTo('recorded')).toEqual(['app', 'analyst', 'guest']);
    expect(await admittedTo('file', { file: `${dir}/1-shop.dump` })).toEqual(['app', 'analyst']);
    const older: unknown = JSON.parse(readFileSync(`${dir}/manifest.json`, 'utf8'), (key, value: unknown) =>
      ['system_id', 'oid', 'grants'].includes(key) ? undefined : value,
    );
    writeFileSync(`${dir}/manifest.json`, JSON.stringify(older));
    expect(await admittedTo('older')).toEqual(['app', 'analyst']);
  });

  test('makes and refreshes a staging copy that shares no user with its original', async () => {
    const { as, restore, change, createUser, admitted, dumpShop } = await start(version);
    const request = { ...(await dumpShop()), as: 'staging', owner: 'stranger' };

    expect((await restore(request)).notes).toEqual([
      expect.stringContaining('not masked'),
      expect.stringContaining('row security'),
    ]);
    expect(await admitted('staging')).toEqual(['stranger']);
    await createUser('tester', { database: 'staging', access: 'read-only' });
    await change({ kind: 'drop-user', name: 'app' });
    await as('stranger', 'postgres', 'drop database staging');
    await restore(request);

    await as('stranger', 'staging', 'alter table orders owner to stranger');
    for (const user of ['stranger', 'tester']) {
      expect(await as(user, 'staging', COUNT)).toBe('1');
      await expect(as(user, 'shop')).rejects.toMatchObject(DENIED);
    }
  });
});

describeVersions([18], 'a role that another user has created on PostgreSQL %i', (version) => {
  test('gets nothing from a restore or an import, unless that is asked for', async () => {
    const { server, as, restore, dumpShop } = await start(version);
    await server.sql('alter role app createrole; alter role stranger createrole');
    await as('app', 'shop', 'create role reports; grant select on parts to reports');
    const source = await dumpShop();
    const file = `${server.dir}/demo/${source.dump}/1-shop.dump`;
    await restore({ file, as: 'own' });
    await server.sql('drop database own');
    await as('app', 'shop', 'revoke all on parts from reports; drop role reports');
    await as('stranger', 'postgres', "create role reports login password 'reports'");
    const hosted = await startHosted(version, 'create table orders ()');
    await hosted.asProvider('create role reports; grant select on orders to reports');
    const move = requestFor(hosted, { database: 'moved', keep_grants: true });

    for (const request of [source, { file }, { ...source, table: 'parts' }, { file, as: 'theirs', owner: 'reports' }])
      await expect(restore(request)).rejects.toMatchObject(ADMINISTERED);
    await expect(startImport(targetOn(server), move)).rejects.toMatchObject(ADMINISTERED);
    expect(await server.sql(LEFTOVERS)).toBe('0');

    await restore({ ...source, table: 'orders' });
    await server.sql('drop database shop');
    await expect(restore(source)).rejects.toMatchObject(ADMINISTERED);
    await restore({ file, as: 'asked', allow_administered: true });
    await as('reports', 'asked', 'table parts');
    await startImport(targetOn(server), { ...move, allow_administered: true });
    await as('reports', 'moved', 'table orders');
  });
});

test("a dropped owner's pg_cron jobs pass to the current one", async () => {
  const lab = await start(15, { shared_preload_libraries: 'pg_cron', 'cron.database_name': 'shop' });
  await lab.server.sql(`create extension pg_cron; ${SCHEDULER_ACCESS_SQL}`, 'shop');
  await lab.as('app', 'shop', "select cron.schedule('0 0 30 2 *', 'select')");
  const source = await lab.dumpShop();
  await lab.change({ kind: 'drop-user', name: 'app' });
  await lab.change({ kind: 'set-owner', name: 'next', database: 'shop' });
  await lab.server.sql('drop database shop with (force)');

  await lab.restore({ ...source, as: 'shop' });

  expect(await lab.as('next', 'shop', 'select username as value from cron.job')).toBe('next');
  expect(await lab.server.sql("select to_regrole('app') as value")).toBe('null');
});

test("pg_cron's part of a script from pg_dump --clean does not drop the restored tables", async () => {
  const { server, restore } = await start(15, { shared_preload_libraries: 'pg_cron', 'cron.database_name': 'shop' });
  await server.sql('create extension pg_cron; create table kept as select 1 as value', 'shop');
  const file = `${server.dir}/shop.sql`;
  await server.run('pg_dump', '--clean', '--if-exists', '-f', file, 'shop');
  await server.sql('drop database shop with (force)');

  await restore({ file, as: 'shop' });

  expect(await server.sql("select value from kept where to_regclass('cron.job') is not null", 'shop')).toBe('1');
});

describeVersions([18], 'a name that is used twice on PostgreSQL %i', (version) => {
  test("another cluster's logins do not join a live database's roles", async () => {
    const { server, dumpShop } = await start(version);
    const other = await startLoginServer(version, { dumps: server.dir });
    await other.change({ kind: 'create-database', name: 'shop' });
    await other.createUser('app', { database: 'shop', access: 'owner' });
    await other.as('app', 'shop', 'create table orders ()');

    await other.restore({ ...(await dumpShop()), roles: true });

    for (const user of ['next', 'analyst']) await expect(other.as(user, 'shop')).rejects.toMatchObject(DENIED);
  });

  test('the owners of a database with the same name get nothing, and a second owner keeps its policy', async () => {
    const { server, as, restore, dumpShop } = await start(version);
    await as('app', 'shop', 'create policy second on orders to next using (true)');
    const source = await dumpShop();
    await server.sql('alter role stranger createrole; alter database shop rename to broken');
    await as('stranger', 'postgres', "create role other login password 'other'; grant other to shop_owner");
    await server.sql('create database shop owner other');

    await restore({ ...source, as: 'copy' });

    await expect.soft(as('other', 'copy')).rejects.toMatchObject(DENIED);
    expect
      .soft(await server.sql("select roles::text as value from pg_policies where policyname = 'second'", 'copy'))
      .toBe('{next}');
    await restore({ ...source, as: 'staging', owner: 'guest' });
    await server.sql('drop database staging');
    const { notes } = await restore({ ...source, as: 'staging', owner: 'analyst' });
    expect(notes).toContainEqual(expect.stringMatching(/get no access.*: guest .owner.$/));
    await expect(as('guest', 'staging')).rejects.toMatchObject(DENIED);
  });
});
