// Which functions keep a search path after a restore, which guesses the result names, and how materialized views are filled.
import { appendFileSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LEFTOVERS } from '../../support/imports.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { definitionsOf, startWithDatabase } from '../../support/round-trip.ts';

const COPIES = [{ as: 'copy' }, { as: 'staging', owner: 'stage' }];
const FIXED =
  "select string_agg(proname, ' ' order by proname) as value from pg_proc where oid >= 16384 and proconfig is not null";

/** The name of each function says whether it needs a path. Each is called by an index on the column with its parameter's type. */
const INDEXED = [
  ['no_text', 'label text', "select $1 = 'new' or $1 like 'a%' or replace($1, 'a', 'b') <> 'items' || 'a note'"],
  ['no_varchar', 'short varchar', "select $1 in ('a', 'b') -- not like items"],
  ['no_enum', 'mood mood', "select mood = 'ok'"],
  ['no_number', 'id int', 'select id % 2 = 0 and id+1>-1'],
  ['no_date', 'day date', "select (day - date '2020-01-01')::text = ''"],
  ['no_json', 'document jsonb', `select $1 @> '{"a": ["b"]}'`],
  ['no_qualified', 'label text', "select public.no_text($1) and $1 = 'x'"],
  ['yes_citext', 'email citext', "select $1 = 'A@B'"],
  ['yes_like', 'email citext', "select $1 like 'A%'"],
  ['yes_domain', 'address address', "select $1 is distinct from 'A@B'"],
  ['yes_cast', 'label text', "select $1::public.citext in ('A@B')"],
  ['yes_result', 'label text', "select strpos(public.folded($1), 'A') = 1"],
  ['yes_callee', 'label text', 'select public.yes_cast($1)'],
  ['yes_checked', 'label text', 'select $1::public.verified is null'],
  ['yes_row', 'pair pair', "select ($1).email = 'A@B'"],
  ['yes_similar', 'label text', "select $1 % 'a@b'"],
  [
    'yes_query',
    'label text',
    "select exists (select ts_stat('select null::tsvector ' || 'from folded(null) where false'))",
  ],
  ['yes_built', 'id int', 'select (array[id] + 1) is null'],
  ['yes_array', 'numbers int[]', 'select $1 @> array[1]'],
] as const;

describeVersions([15, 18], 'on PostgreSQL %i', (version) => {
  test('a function keeps a path only if a name could resolve differently, and maintenance runs it', async () => {
    const { server, as, dump, restore } = await startWithDatabase(version);
    const indexed = INDEXED.map(
      ([name, parameter, body]) => `create function ${name}(${parameter}) returns bool immutable language sql
        set search_path = public as $$${body}$$; create index on items (${name}(${parameter.split(' ')[0]}))`,
    );
    await as(
      'app',
      'shop',
      `create extension citext; create extension hstore; create extension pg_trgm; create extension intarray;
      create type mood as enum ('ok'); create domain address as citext; create type pair as (email citext);
      create function folded(text) returns citext immutable language sql as 'select $1::public.citext';
      create function checked(citext) returns bool immutable language sql as $$select $1 = 'A@B'$$;
      create domain verified as text check (checked(value::citext));
      create table items (id int, label text, short varchar, mood mood, email citext check (checked(email)), address address,
        pair pair, numbers int[], day date, document jsonb);
      insert into items values (1, 'a@b', 'a', 'ok', 'a@b', 'a@b', row('a@b'), '{1}'); ${indexed.join('; ')};
      ${INDEXED.map(([name]) => `alter function ${name} reset all`).join('; ')}`,
    );
    const source = { dump: await dump('shop'), database: 'shop' };
    const needing = INDEXED.flatMap(([name]) => (name.startsWith('yes') ? name : []));
    for (const request of COPIES) {
      const { notes = [] } = await restore({ ...source, ...request });
      expect(await server.sql(FIXED, request.as)).toBe(needing.toSorted().join(' '));
      const removal = /may be slower.*(ALTER ROUTINE .* RESET search_path)/.exec(notes.join('\n'))?.[1];
      await server.sql(removal ?? 'no statement', request.as);
      expect(await server.sql(FIXED, request.as)).not.toContain('yes_array');
    }
  });

  test("triggers and policies compare with their extension's operator, and no superuser gets the schema in its path", async () => {
    const { server, as, dump, restore } = await startWithDatabase(version, { parameters: { log_statement: 'all' } });
    await as(
      'app',
      'shop',
      `create extension ltree; create extension citext;
      create table folders (id int primary key, path ltree, email citext); insert into folders values (1, 'a.b', 'A');
      create function moved() returns trigger language plpgsql as 'begin return new; end';
      create trigger "on move" after update on folders for each row
        when (old.path is distinct from new.path and not new.path = 'top' and new.email <> 'OPERATOR(public.=)') execute function moved();
      create trigger renamed after update on folders for each row when (old.email is distinct from new.email) execute function moved();
      alter table folders disable trigger renamed; comment on trigger renamed on folders is 'off';
      create policy visible on folders using (nullif(path, 'hidden') is not null)`,
    );
    const source = { dump: await dump('shop'), database: 'shop' };
    const shape = async (database: string) =>
      (await definitionsOf(server, database, '--no-owner', '--no-acl')).filter(
        (entry) => !entry.startsWith('-- Name: public;'),
      );
    const before = await shape('shop');
    for (const request of COPIES) {
      await restore({ ...source, ...request });
      expect(await shape(request.as)).toEqual(before);
    }
    await server.sql('drop table folders', 'shop');
    await restore({ ...source, table: 'folders', as: 'folders' });
    expect(await shape('shop')).toEqual(before);
    await restore({ ...source, table: 'folders', as: 'other' });
    expect(await server.sql('select count(*) as value from pg_policy', 'shop')).toBe('2');
    expect(await server.sql("select 'a'::ltree operator(public.=) 'a' as value", 'shop')).toBe('true');
    expect(readFileSync(`${server.dir}/log`, 'utf8')).not.toMatch(/SET search_path (=|TO) [^;\n]*public/);
  });
});

test('such a trigger also returns from a plain SQL file', async () => {
  const { server, as, restore } = await startWithDatabase(15);
  await as(
    'app',
    'shop',
    `create extension ltree; create table folders as select 'a'::ltree as path;
    create function moved() returns trigger language plpgsql as 'begin return new; end';
    create trigger moved after update on folders for each row when (old.path is distinct from new.path and new.path = 'a') execute function moved();
    comment on trigger moved on folders is 'ü'`,
  );
  const file = `${server.dir}/shop.sql`;
  await server.run('pg_dump', '--clean', '--if-exists', '-f', file, 'shop');
  const shape = (database: string) => definitionsOf(server, database, '--no-owner', '--no-acl', '--table=folders');
  for (const request of COPIES) {
    expect(await restore({ file, ...request })).toMatchObject({ rows: 1 });
    expect(await shape(request.as)).toEqual(await shape('shop'));
  }
});

const COMPARING_TRIGGER = `create extension citext; create table notes as select 'a' as body;
  create function changed() returns trigger language plpgsql as 'begin return new; end';
  create trigger changed after update on notes for each row when (old.body is distinct from new.body) execute function changed()`;

test('statements that were appended to a plain SQL file find such a trigger', async () => {
  const { server, as, restore } = await startWithDatabase(15);
  await as('app', 'shop', `${COMPARING_TRIGGER}; alter table notes enable row level security`);
  const file = `${server.dir}/shop.sql`;
  await server.run('pg_dump', '-f', file, 'shop');
  appendFileSync(file, 'ALTER TABLE public.notes DISABLE TRIGGER USER;\n');
  await restore({ file, as: 'copy' });
  expect(await server.sql('select tgenabled as value from pg_trigger', 'copy')).toBe('D');
});

test('a table with such a trigger returns to a database that forbids DROP', async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as('app', 'shop', COMPARING_TRIGGER);
  const source = { dump: await dump('shop'), database: 'shop' };
  await server.sql(
    `drop table notes; create function refuse() returns event_trigger language plpgsql as $$begin raise 'forbidden'; end$$;
    create event trigger refuse on sql_drop execute function refuse()`,
    'shop',
  );
  expect(await restore({ ...source, table: 'notes', as: 'notes' })).toMatchObject({ rows: 1 });
});

describeVersions([13, 15], 'on PostgreSQL %i', (version) => {
  test("a superuser's materialized view with a query in a string is filled", async () => {
    const { server, as, dump, restore } = await startWithDatabase(version);
    await as(
      'app',
      'shop',
      `create table notes as select to_tsvector('simple', 'red green') as words; alter table notes enable row level security;
      create function counted(query text) returns bigint language sql as 'select count(*) from pg_catalog.ts_stat(query)';
      revoke execute on function counted from public`,
    );
    await server.sql(
      `create materialized view words as select word from ts_stat('select words from notes'); grant select on words to app;
      create materialized view total as select counted('select words from notes');
      create materialized view chained as select ndoc from words join ts_stat('select words from notes') using (word);
      create materialized view roles as select count(*) > 0 as value from words, pg_authid`,
      'shop',
    );
    await as('app', 'shop', 'create materialized view mine as select word from words');
    await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
    const contents = `select concat_ws(' ', count(*), (table total), (select sum(ndoc) from chained),
      (table roles), (select min(word) from mine)) as value from words`;
    expect(await server.sql(contents, 'copy')).toBe('2 2 2 t green');
    expect(await definitionsOf(server, 'copy')).toEqual(await definitionsOf(server, 'shop'));
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });
});

test('the functions of a materialized view find the same tables as in the original', async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as(
    'app',
    'shop',
    `create table orders as select 1 as id; create schema tenant; create table tenant.orders as select generate_series(1, 7) as id;
    create function total() returns bigint language sql as 'select count(*) from orders';
    create function tenant.own() returns bigint language sql set search_path = tenant as 'select public.total()';
    create function tenant.shared() returns bigint language sql as 'select count(*) from orders'`,
  );
  await server.sql("create materialized view totals as select tenant.own() || ' ' || tenant.shared() as value", 'shop');
  await server.sql('create materialized view direct as select total() as value', 'shop');
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  expect(await server.sql('table totals', 'copy')).toBe('7 1');
  expect(await server.sql('table direct', 'copy')).toBe('1');
});

test("a materialized view gets the application's path although its owner may not use its schema", async () => {
  const { server, dump, restore } = await startWithDatabase(15);
  await server.sql(
    `create role analyst; create table notes as select 'red'::tsvector as words; grant select on notes to analyst;
    create schema closed; grant usage on schema closed to app; alter database shop set search_path = closed, public;
    create materialized view closed.words as select concat_ws(' ', word, current_user, current_schema) as value from ts_stat('table notes');
    alter materialized view closed.words owner to analyst`,
    'shop',
  );
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  expect(await server.sql('table closed.words', 'copy')).toBe('red analyst public');
  expect(await definitionsOf(server, 'copy')).toEqual(await definitionsOf(server, 'shop'));
});

test("a query in a string keeps its meaning in a superuser's materialized view, and has a superuser's rights", async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as('app', 'shop', "create extension citext; create table people as select 'Ann'::citext as name");
  await server.sql(
    `create view matches as select count(*) from ts_stat($$select 'a'::tsvector from public.people where name = 'ann'$$);
    create materialized view found as table matches; create materialized view later as table found;
    create materialized view named as select to_regclass('people') is not null;
    create function roles() returns bool language sql as 'select count(*) > 0 from pg_authid';
    create materialized view privileged as select roles() from ts_stat($$select 'a'::tsvector$$);
    create materialized view caller as select current_user from ts_stat($$select 'a'::tsvector$$)`,
    'shop',
  );
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  const contents = "select concat_ws(' ', (table later), (table named), (table privileged), (table caller)) as value";
  expect(await server.sql(contents, 'copy')).toBe('1 t t postgres');
  expect(await definitionsOf(server, 'copy')).toEqual(await definitionsOf(server, 'shop'));
  expect(await server.sql(LEFTOVERS)).toBe('0');
});

test("a superuser's materialized view keeps its meaning if another function with a path calls the same function", async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as(
    'app',
    'shop',
    `create extension citext; create table people as select 'Ann'::citext as name;
    create function matches() returns bigint language sql as $$select count(*) from public.people where name = 'ann'$$;
    create function api() returns bigint language sql set search_path = public as 'select matches()'`,
  );
  await server.sql('create materialized view found as select matches() as value', 'shop');
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  expect(await server.sql('table found', 'copy')).toBe('1');
});

test("a superuser's materialized view that no path can fill is reported, and keeps its owner", async () => {
  const { server, restore } = await startWithDatabase(15);
  await server.sql(
    `create table notes as select 'red'::tsvector as words; create table gone as table notes;
    create materialized view words as select word as value from ts_stat('table notes');
    create materialized view broken as select word from ts_stat('table gone'); drop table gone`,
    'shop',
  );
  const file = `${server.dir}/shop.sql`;
  await server.run('pg_dump', '--no-owner', '--no-acl', '--file', file, 'shop');
  await expect(restore({ file, as: 'copy' })).rejects.toThrow(/broken: relation "gone"[^]*only superusers can use/);
  expect(await server.sql('table words', 'copy')).toBe('red');
  const owned = "select count(*) as value from pg_class where relkind = 'm' and relowner = current_user::regrole";
  expect(await server.sql(owned, 'copy')).toBe('2');
  expect(await server.sql(LEFTOVERS)).toBe('0');
});

test('a call is followed through a function with an SQL-standard body, which needs no path itself', async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as(
    'app',
    'shop',
    `create extension citext;
    create function compares(text) returns bool immutable language sql as $$select $1::public.citext = 'A'$$;
    create function standard(text) returns bool immutable return compares($1);
    create function caller(text) returns bool immutable language plpgsql as 'begin return public.standard($1); end';
    create table items as select 'a' as label; create index on items (caller(label));
    create function indexed(text) returns bool immutable return caller($1); create index on items (indexed(label))`,
  );
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  expect(await server.sql(FIXED, 'copy')).toBe('caller');
});

test('a materialized view can be refreshed although the planner looks into the checks of the partitions that it reads', async () => {
  const { server, as, dump, restore } = await startWithDatabase(18);
  await as(
    'app',
    'shop',
    `create function positive(int) returns bool immutable language sql as 'select $1 > 0';
    create function planned(int) returns bool immutable language sql as 'select positive($1)';
    create function unread(int) returns bool immutable language sql as 'select positive($1)';
    create table items (id int) partition by range (id); create table others (id int check (unread(id)));
    create table part partition of items default; insert into items values (2);
    create view listed as table items; create materialized view large as select id from listed where id > 1;
    alter table part add check (planned(id))`,
  );
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  await server.sql('refresh materialized view large', 'copy');
  expect(await server.sql('select id as value from large', 'copy')).toBe('2');
  expect(await server.sql(FIXED, 'copy')).toBe('planned');
});
