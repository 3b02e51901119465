// One object that fails, or whose name is taken, does not cost the rest of a restore.
import { expect, test } from 'vitest';
import { importProblem } from '../../../src/features/import/start.ts';
import { LEFTOVERS } from '../../support/imports.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { definitionsOf, startWithDatabase } from '../../support/round-trip.ts';

/** Each `limited` call fails once the function is replaced. */
const FAILING = `create function limited(int) returns bool immutable language sql as 'select true';
  create schema "My app"; create domain "My app".small as int constraint "is small" check (limited(value));
  create table "My app"."the offers" (id int primary key constraint "still open" check (limited(id)), size "My app".small) partition by list (id);
  create table few partition of "My app"."the offers" default; insert into few values (1, 1);
  comment on constraint "still open" on "My app"."the offers" is 'expires';
  create table codes (id int); insert into codes values (1), (2);
  create function shard(int) returns int immutable language sql as 'select $1';
  create unique index one_each on codes (shard(id)); comment on index one_each is 'unique';
  create view circle as select 1 as id; create or replace view circle as table circle; create view outside as table circle;
  create or replace function limited(int) returns bool immutable language sql as 'select false';
  create or replace function shard(int) returns int immutable language sql as 'select 0'`;

async function start(version: number, schema: string, asSuperuser = '') {
  const lab = await startWithDatabase(version);
  await lab.as('app', 'shop', schema);
  await lab.server.sql(asSuperuser, 'shop');
  const source = { dump: await lab.dump('shop'), database: 'shop' };
  const restore = (request: object) => lab.restore({ ...source, ...request });
  /** Repeats the restore with the options that its errors give, as a user would. */
  const insist = async (request: object, excluded: readonly string[] = []) => {
    try {
      return { excluded, notes: (await restore({ ...request, exclude_objects: excluded })).notes?.join('\n') };
    } catch (error) {
      const { message } = importProblem(error);
      const given = [...message.matchAll(/--exclude-object '([^']*)'/g)].map(([, name = '']) => name);
      if (given.every((name) => excluded.includes(name))) throw error;
      expect(await lab.server.sql(LEFTOVERS)).toBe('0');
      return insist(request, [...excluded, ...given]);
    }
  };
  return { ...lab, restore, insist };
}

describeVersions([13, 18], 'on PostgreSQL %i', (version) => {
  test('each error gives the option that leaves its object out, and the result lists them', async () => {
    const { server, insist } = await start(version, FAILING);
    const checks = [
      'domain constraint "is small" on "My app".small',
      'table constraint "still open" on "My app"."the offers"',
    ];
    for (const request of [{ as: 'copy' }, { as: 'staging', owner: 'stage' }]) {
      const { excluded, notes } = await insist(request);
      expect(excluded.toSorted()).toEqual([...checks, 'index public.one_each', 'view public.circle'].toSorted());
      for (const name of [...excluded, 'view public.outside']) expect(notes).toContain(name);
      expect(await server.sql('select count(*) as value from few, codes', request.as)).toBe('2');
    }
    await server.sql('alter domain "My app".small drop constraint "is small"', 'shop');
    expect((await insist({ table: '"My app"."the offers"', as: 'offers' })).excluded.toSorted()).toEqual(checks);
  });

  test("a key that a partition's rows violate is left out in all partitions", async () => {
    const { server, insist } = await start(
      version,
      `create function shard(int) returns int immutable language sql as 'select $1';
      create table codes (zone int, id int) partition by list (zone); create table near partition of codes default;
      create table far partition of codes for values in (9); insert into codes values (1, 1), (1, 2);
      create unique index one_each on codes (zone, shard(id));
      create or replace function shard(int) returns int immutable language sql as 'select 0'`,
    );
    for (const request of [{ as: 'copy' }, { table: 'codes', as: 'old' }])
      expect((await insist(request)).excluded).toEqual(['index public.one_each']);
    expect(await server.sql("select count(*) as value from pg_indexes where schemaname = 'public'", 'copy')).toBe('0');
  });

  test('an exclusion takes parts, views and foreign keys along, and never another table or a trigger', async () => {
    const { server, restore, insist } = await start(
      version,
      `create table logs (id serial primary key); create index on logs (abs(id)); create view recent as table logs;
      create function hook() returns trigger language plpgsql as 'begin return new; end';
      create function "Twice"(text, int) returns int immutable language sql as 'select 2 * $2';
      create table "user" (log int references logs); insert into "user" values (null); create table doubled (id int check ("Twice"('', id) > 0));
      create trigger hook after insert on "user" for each row execute function hook()`,
    );
    const without = (...names: string[]) => restore({ as: 'copy', exclude_objects: names });
    await expect(without('table public.nothing')).rejects.toMatchObject({ problem: { code: 'KN0325' } });
    await expect(without('public.hook()')).rejects.toThrow("--exclude-object 'trigger hook on public.user'");
    await expect(without('function public."Twice"(pg_catalog.text,integer)')).rejects.toThrow("'table public.doubled'");
    const { rows, notes } = await without('public.logs', 'trigger hook on public."user"');
    expect([rows, notes?.[1]]).toEqual([1, expect.stringMatching(/view public.recent.*user_log_fkey/)]);
    expect(await server.sql("select to_regclass('logs_id_seq') as value", 'copy')).toBe('null');

    await server.sql('drop table "user", logs cascade; drop function hook', 'shop');
    expect((await insist({ table: 'user', as: 'user' })).excluded.toSorted()).toEqual([
      'table constraint user_log_fkey on public.user',
      'trigger hook on public.user',
    ]);
  });

  test("a staging copy has a superuser's objects, or says that it lacks them", async () => {
    const { server, as, insist } = await start(
      version,
      'create table events (day int) partition by range (day); create table recent partition of events default; insert into events values (20)',
      `create cast (varchar as uuid) with inout as implicit;
      create function quietly(level text, out result text) language sql immutable set app.audit = 'it''s off' set work_mem = '5MB'
        as $$select current_setting('app.audit')$$; comment on function quietly is 'quiet';
      create table audited (state text generated always as (quietly('')) stored); insert into audited default values;
      create foreign data wrapper cold; create server archive foreign data wrapper cold;
      create foreign table events_old partition of events (day default 1) for values from (0) to (10) server archive;
      create function oldest() returns events_old language sql as 'table events_old'`,
    );
    const { excluded, notes } = await insist({ as: 'staging', owner: 'stage' });
    expect(excluded).toEqual(['function public.oldest()']);
    expect(notes).toMatch(/left out .*events_old.*CAST \(character varying AS uuid\)/);
    expect(await as('stage', 'staging', 'select state || day as value from audited, events')).toBe("it's off20");
    const owner = "select proowner::regrole || obj_description(oid) as value from pg_proc where proname = 'quietly'";
    expect(await server.sql(owner, 'staging')).toBe('stagequiet');
  });

  test('a table returns under its name beside its renamed original, which is left alone', async () => {
    const { server, as, restore } = await start(
      version,
      `create extension btree_gist; create table orders (id serial primary key, day int, zone int) partition by list (id); create table few partition of orders default;
      alter table few add exclude using gist (zone with =);
      create index by_day on orders (day); comment on index by_day is 'daily'; create table by_day_restored ();
      create statistics spread on day, zone from few; comment on statistics spread is 'related'; insert into orders default values`,
    );
    await as('app', 'shop', 'alter table orders rename to damaged');
    const damaged = () => definitionsOf(server, 'shop', '--table=damaged', '--table=few', '--table=orders_id_seq');
    const before = await damaged();

    const { notes } = await restore({ table: 'orders', as: 'orders' });

    expect(notes?.join('\n')).toContain('"orders_pkey" as "orders_pkey_restored"');
    expect(await damaged()).toEqual(before);
    expect(await as('app', 'shop', 'insert into orders default values returning id as value')).toBe('2');
    const comments = `select concat_ws(' ', obj_description('by_day_restored2'::regclass), obj_description(oid, 'pg_statistic_ext'),
      (select count(*) from damaged), (select count(*) from pg_index where not indisvalid)) as value from pg_statistic_ext where stxname = 'spread_restored'`;
    expect(await server.sql(comments, 'shop')).toBe('daily related 1 0');
  });

  test('a partition that has partitions of its own returns with valid keys', async () => {
    const { server, as, restore } = await start(
      version,
      `create table orders (id int primary key, day int, unique (id, day)) partition by range (id); create index on orders (day);
      create table early partition of orders for values from (0) to (10) partition by list (id);
      create table few partition of early default; insert into orders values (1, 1)`,
    );
    const indexes = `select count(*) filter (where indisvalid) || ' of ' || count(*) as value from pg_index
      where indrelid in (select relid from pg_partition_tree('orders') union select relid from pg_partition_tree('copy'))`;

    await restore({ table: 'early', as: 'copy' });
    expect(await server.sql(indexes, 'shop')).toBe('15 of 15');

    await as('app', 'shop', 'drop table early');
    await restore({ table: 'early', as: 'early' });
    expect(await server.sql(indexes, 'shop')).toBe('15 of 15');
    expect(await server.sql('select count(*) as value from orders', 'shop')).toBe('1');
  });

  test('a partition returns with the unvalidated check of a table two levels above it', async () => {
    const { server, as, restore } = await start(
      version,
      `create table orders (id int) partition by range (id); create table early partition of orders default partition by list (id);
      create table few partition of early default; insert into orders values (1); alter table orders add check (id > 1) not valid`,
    );
    await as('app', 'shop', 'drop table few');

    await restore({ table: 'few', as: 'few' });

    expect(await server.sql('select id as value from orders', 'shop')).toBe('1');
  });

  test('a table returns with a foreign key to one whose generated column calls a chain of functions', async () => {
    const { server, as, restore } = await start(
      version,
      `create function folded(text) returns text immutable language sql as 'select lower($1)';
      create function sort_key(text) returns text immutable language sql as 'select public.folded($1)';
      create table people (id int primary key, name text, key text generated always as (sort_key(name)) stored);
      create table orders (buyer int references people); insert into people values (1, 'A'); insert into orders values (1)`,
    );
    await as('app', 'shop', 'drop table orders');

    expect((await restore({ table: 'orders', as: 'orders' })).rows).toBe(1);
    expect(await server.sql("select conname as value from pg_constraint where contype = 'f'", 'shop')).toBe(
      'orders_buyer_fkey',
    );
  });

  // Statistics on expressions exist from version 14 on.
  if (version >= 14)
    test('a table returns with statistics whose function calls another one', async () => {
      const { server, as, restore } = await start(
        version,
        `create function folded(text) returns text immutable language sql as 'select lower($1)';
        create function sort_key(text) returns text immutable language sql as 'select public.folded($1)';
        create table people (id int, name text); insert into people values (1, 'A');
        create statistics spread on id, sort_key(name) from people`,
      );
      await as('app', 'shop', 'drop table people');

      expect((await restore({ table: 'people', as: 'people' })).rows).toBe(1);
      expect(await server.sql('select stxname as value from pg_statistic_ext', 'shop')).toBe('spread');
    });
});
