// A search path that a restore adds changes no stored value, or the restore ends with an error that names its function.
import { expect, test } from 'vitest';
import { LEFTOVERS } from '../../support/imports.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { doubtsIn } from '../../support/restore-doubts.ts';
import { startWithDatabase } from '../../support/round-trip.ts';

const COPIES = [{ as: 'copy' }, { as: 'staging', owner: 'stage' }];
const FIXED = `select string_agg(proname, ' ' order by proname) as value from pg_proc
  where oid >= 16384 and proconfig::text ~ 'pg_temp'`;
/** `fee` finds the table of whichever path is in effect. */
const FEES = `create table fees as select 1 as amount; create schema north; create table north.fees as select 5 as amount;
  create function fee(int) returns int immutable language plpgsql as 'begin return (select amount from fees); end'`;

async function start(version: number, statements: string) {
  const lab = await startWithDatabase(version);
  await lab.as('app', 'shop', statements);
  const source = { dump: await lab.dump('shop'), database: 'shop' };
  const guessesOf = async (request: Parameters<typeof lab.restore>[0]): Promise<string> => {
    const doubts = await lab.restore({ ...source, ...request }).then(() => [], doubtsIn);
    return doubts.filter((note) => note.includes('is a guess')).join();
  };
  return { ...lab, source, guessesOf };
}

describeVersions([14, 15, 18], 'on PostgreSQL %i', (version) => {
  test.each([
    ['text', "as 'select public.fee($1)'", 'fee'],
    ['standard', 'return public.fee($1)', 'other'],
  ])('a helper inherits the own path of a function with a %s body', async (_, body, name) => {
    const { server, guessesOf } = await start(
      version,
      `${FEES}; create function ${name}(bigint) returns int immutable language sql set search_path = north ${body.replace('$1', '$1::int')};
      create table parcels (id bigint, price int generated always as (${name}(id)) stored); insert into parcels values (1);
      create index on parcels (${name}(id))`,
    );
    const indexed = `select price + count(*) as value from parcels where ${name}(id) = 5 group by price`;
    for (const request of COPIES) {
      expect(await guessesOf(request)).toBe('');
      await server.sql(`alter database ${request.as} set enable_seqscan = off`);
      expect(await server.sql(indexed, request.as)).toBe('6');
      expect(await server.sql(FIXED, request.as)).toBe('null');
    }
    expect(await guessesOf({ table: 'parcels', as: 'old' })).toBe('');
    expect(await server.sql('select price as value from old', 'shop')).toBe('5');
  });

  test("a generated column's function keeps its path, so that pg_restore can create the table, and its helpers get none", async () => {
    const { server, guessesOf } = await start(
      version,
      `create schema lib; create function lib.base() returns int immutable language sql as 'select 10';
      set check_function_bodies = off; create function lib.tax(int) returns int immutable language plpgsql as 'begin return $1 + base(); end';
      create function taxed(int) returns int immutable language sql as 'select lib.tax($1)';
      create function total(int) returns int immutable language sql set search_path = public, lib as 'select taxed($1)';
      create table bills (net int, due int generated always as (total(net)) stored); insert into bills values (1);
      alter function total reset all`,
    );
    for (const request of COPIES) {
      expect(await guessesOf(request)).toBe('');
      expect(await server.sql('select due as value from bills', request.as)).toBe('11');
      expect(await server.sql(FIXED, request.as)).toBe('total');
    }
    const file = `${server.dir}/copy.dump`;
    await server.run('pg_dump', '--format=custom', `--file=${file}`, 'copy');
    await server.sql('create database again');
    await server.run('pg_restore', '--exit-on-error', '--dbname=again', file);
  });

  test('the default of an array of a domain is checked by functions with bare names', async () => {
    const { server, guessesOf } = await start(
      version,
      `create function is_even(int) returns bool immutable language sql as 'select $1 % 2 = 0';
      create function is_size(int) returns bool immutable language sql as 'select is_even($1)';
      create domain size as int check (is_size(value)); create table shoes (sizes size[] default '{42}'); insert into shoes default values`,
    );
    for (const request of COPIES) {
      await guessesOf(request);
      expect(await server.sql('select sizes[1] as value from shoes', request.as)).toBe('42');
    }
  });
});

test('each function whose name exists in several schemas is named, however many there are', async () => {
  const names = Array.from({ length: 12 }, (_, at) => `fee_${at}`);
  const tables = names.map(
    (name) => `create function north.${name}(int) returns int immutable language sql as 'select public.fee($1)';
      create table with_${name} (id int, price int generated always as (north.${name}(id)) stored); insert into with_${name} values (1)`,
  );
  const { guessesOf } = await start(15, [FEES, ...tables].join(';'));
  const reason = '(the guess is "north", public, pg_temp, but several schemas have "fees")';
  for (const request of COPIES) {
    const note = await guessesOf(request);
    for (const name of names) expect(note).toContain(`north.${name}(integer) ${reason}`);
  }
  expect(await guessesOf({ table: 'with_fee_0' })).toContain(`north.fee_0(integer) ${reason}`);
});

test("a function that tenants' sessions share is named, but not those that each tenant has for itself", async () => {
  const tenants = ['east', 'west'].map(
    (name) => `create schema ${name}; set search_path = ${name}; create table discounts as select 2 as amount;
      create function discount(int) returns int immutable language plpgsql as 'begin return (select amount from discounts); end';
      create table sales (id int, saved int generated always as (discount(id)) stored); insert into sales values (1)`,
  );
  const { guessesOf } = await start(
    15,
    `${FEES}; set search_path = north; create table parcels (id int, price int generated always as (public.fee(id)) stored);
    create schema lib; create function lib.rate(int) returns int immutable language sql as 'select amount from fees';
    create function north.rate() returns int return 0; alter table parcels add rate int generated always as (lib.rate(id)) stored;
    insert into parcels values (1); ${tenants.join(';')}`,
  );
  const note = await guessesOf({ as: 'copy' });
  expect(note).toContain('public.fee(integer)');
  expect(note).toContain('lib.rate(integer)');
  expect(note).toContain('column price of table north.parcels');
  expect(note).not.toContain('discount');
});

test.each([
  ['ext', true],
  ['"$user", public', false],
])("a check's function that an index calls under the path %s is named: %s", async (path, isNamed) => {
  const { guessesOf } = await start(
    15,
    `create schema ext; create extension citext;
    create function is_root(citext) returns bool immutable language plpgsql as $$begin return $1 = 'root'; end$$;
    create function wrapper(citext) returns bool immutable language sql set search_path = ${path} as 'select public.is_root($1)';
    create function api(citext) returns bool language sql set search_path = '' as 'select public.is_root($1)';
    create table logins (name citext check (is_root(name) is not null)); create index on logins (wrapper(name))`,
  );
  const note = await guessesOf({ as: 'copy' });
  expect(/is_root.*also called under the path of public.wrapper/.test(note), note).toBe(isNamed);
  expect(note).not.toContain('api');
});

test.each([
  ["a user's operator", 'create operator ## (rightarg = int, function = fee)', 'operator(public.##) $1'],
  [
    "a user's cast",
    `create type toll as (sum int); create function toll(int) returns toll language sql as 'select public.fee($1)';
    create cast (int as toll) with function toll(int)`,
    '($1::public.toll).sum',
  ],
  [
    'a helper that is created after a table',
    `create schema lib; create table lib.zones as select 1 as id; create table zoned (id int default fee(0));
    create function lib.zone(zoned) returns int language plpgsql as 'begin return (select id from zones); end';
    set search_path = public, lib`,
    'fee($1) + lib.zone(null)',
  ],
])('a check reaches a function with bare names through %s', async (_, objects, call) => {
  const { server, guessesOf } = await start(
    15,
    `${FEES}; ${objects}; create function is_paid(int) returns bool language sql as 'select (${call}) > 0';
    create table parcels (id int check (is_paid(id))); insert into parcels values (1)`,
  );
  await guessesOf({ as: 'copy' });
  expect(await server.sql('select id as value from parcels', 'copy')).toBe('1');
});

test('the helper of a function that an index inlines gets the path in its place', async () => {
  const { server, as, guessesOf } = await start(
    15,
    `create extension citext; create table logins as select 'ROOT'::citext as name;
    create function is_root(citext) returns bool immutable language plpgsql as $$begin return $1 = 'root'; end$$;
    create function flag(citext) returns bool language sql as 'select public.is_root($1)'; create index on logins (flag(name))`,
  );
  await guessesOf({ as: 'copy' });
  await server.sql('alter database copy set enable_seqscan = off');
  expect(await as('app', 'copy', 'select count(*) as value from logins where flag(name)')).toBe('1');
  expect(await server.sql(FIXED, 'copy')).toBe('is_root');
});

test("views that depend on the path without failing have the original's rows", async () => {
  const { server, as, dump, restore } = await startWithDatabase(15);
  await as(
    'app',
    'shop',
    `${FEES}; create function fee_in(tenant text) returns int language plpgsql as
      $$begin perform set_config('search_path', tenant, true); return public.fee(0); end$$;
    create materialized view northern as select fee_in('north') as value`,
  );
  await server.sql("create materialized view direct as select fee(0) || ' ' || 'fees'::regclass as value", 'shop');
  await restore({ dump: await dump('shop'), database: 'shop', as: 'copy' });
  expect(await server.sql("select (table northern) || ' ' || (table direct) as value", 'copy')).toBe('5 1 fees');
});

test('the role with which a killed restore of Kornak 0.11 filled views is removed', async () => {
  const { server, guessesOf } = await start(15, 'create table notes ()');
  const name = 'kornak_dump_restore_0123abcd';
  await server.sql(`create database ${name}`);
  await server.sql(
    `create role ${name} bypassrls; create table notes (); grant select on notes to ${name};
    create materialized view stored as select; alter materialized view stored owner to ${name}`,
    name,
  );
  await guessesOf({ as: 'copy' });
  expect(await server.sql(LEFTOVERS)).toBe('0');
});
