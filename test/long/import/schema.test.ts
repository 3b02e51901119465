import { expect, test } from 'vitest';
import { IMPORT_ERRORS as ERRORS } from '../../../src/errors/features/import.ts';
import { compareImport } from '../../../src/features/import/follow/compare-live.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { importProblem, planImport, startImport } from '../../../src/features/import/start.ts';
import { DISTANCES, PARTITIONED_KEYS, SEARCHING } from '../../support/import-schemas.ts';
import { LEFTOVERS, prepareShop, requestFor, startHosted, targetOn } from '../../support/imports.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

/** The objects in a message, as --exclude-object takes them. */
function namedIn(message = ''): string[] {
  return [...message.matchAll(/^ {4}(.*?): /gm)].map(([, name = '']) => name).toSorted();
}

describeVersions([13, 18], 'PostgreSQL %i', (version) => {
  const follow = version >= 16;

  test('functions find what the search path gave them, and a view that needs rows only warns', async () => {
    const [hosted, server] = await Promise.all([startHosted(version, SEARCHING), LoneServer.start(version)]);
    await hosted.asProvider(DISTANCES);
    const as = await prepareShop(server);
    const { notes } = await startImport(targetOn(server), requestFor(hosted, { follow }));
    if (follow) {
      expect(notes).toContainEqual(expect.stringMatching(/public.share .*division by zero/));
      await hosted.sql("update people set name = 'Zoé'");
      await compareImport(targetOn(server), { database: 'shop' });
      await finishImport(targetOn(server), { database: 'shop' });
    }
    await as('shop', "set search_path = ''; reindex table public.people; analyze public.people");
    expect(
      await as('reader', "select ascii || percent as value from people, report where sort_key(name) = 'zoe'"),
    ).toBe('Zoe100');
    expect(await as('reader', "select proconfig as value from pg_proc where proname = 'twice'")).toBe('null');
  });

  test('all failing objects are named before a row is copied, and can be excluded', async () => {
    const [hosted, server] = await Promise.all([startHosted(version), LoneServer.start(version)]);
    await hosted.asProvider(`create function _heroku.notify() returns trigger language plpgsql as 'begin return new; end';
      create trigger "it's" after insert on "Odd.schema"."it's ""a*$" for each row execute function _heroku.notify();
      comment on trigger "it's" on "Odd.schema"."it's ""a*$" is 'calls home';
      create cast (point as bytea) with inout;
      create function sealed(int) returns int immutable leakproof language sql as 'select $1';
      create table secrets (id serial primary key)`);
    await hosted.sql(`create index by_seal on orders (sealed(customer));
      create table seals (id serial primary key check (sealed(id) > 0)); insert into seals default values;
      create index on seals (abs(id)); comment on table seals is 'old'; create view all_seals as table seals;
      alter table orders add seal int references seals;
      create table texts (words tsvector);
      create materialized view vocabulary as select * from ts_stat('select words from public.texts');
      alter table texts rename to documents`);
    const phases: unknown[] = [];
    const target = targetOn(server, { progress: ({ phase }) => void phases.push(phase) });
    const without = (...names: string[]) =>
      requestFor(hosted, { follow, exclude_objects: ['public.secrets', ...names] });

    const { problems } = await planImport(target, without('orders_pkey on public.orders'));
    expect(problems).toMatchObject([{ code: ERRORS.notExcludable.code }, { code: ERRORS.objectsFail.code }]);
    const planned = namedIn(problems[1]?.message);
    expect(planned).toEqual([`trigger "it's" on "Odd.schema"."it's ""a*$"`]);

    const problem = await startImport(target, without(...planned)).then(() => undefined, importProblem);
    const tried = namedIn(problem?.message);
    expect(tried, problem?.message).toEqual([
      'cast (pg_catalog.point AS pg_catalog.bytea)',
      'function public.sealed(integer)',
      'index public.by_seal',
      'materialized view public.vocabulary',
      'table public.seals',
    ]);
    expect(phases).not.toContain('copying rows');
    expect([await server.sql(LEFTOVERS), await hosted.sql(LEFTOVERS)]).toEqual(['0', '0']);

    const request = without(...planned, ...tried);
    expect((await planImport(target, request)).left_out).toEqual(
      expect.arrayContaining(['view public.all_seals', 'table constraint orders_seal_fkey on public.orders']),
    );
    const started = await startImport(target, request);
    const { compared } = follow ? await finishImport(target, { database: 'shop' }) : started;
    expect(JSON.stringify(compared)).toContain('public.seals');
    expect(await server.sql("select concat(count(*), to_regclass('seals')) as value from orders", 'shop')).toBe('100');
  });
});

test('an excluded partition takes the foreign keys to its table with it, but not those from its table', async () => {
  const [hosted, server] = await Promise.all([startHosted(15, PARTITIONED_KEYS), LoneServer.start(15)]);
  await startImport(targetOn(server), requestFor(hosted, { exclude_objects: ['table public.old_orders'] }));
  const keys = "select string_agg(distinct conname, ',') as value from pg_constraint where contype = 'f'";
  expect(await server.sql(keys, 'shop')).toBe('orders_shop_fkey');
  expect(await server.sql('select array_agg(id) as value from orders', 'shop')).toBe('2');
});

test('an index and a view that fail on the rows do not cost the import, to which no user can connect meanwhile', async () => {
  const schema = `create table items as select 0 as id;
    create function share(int) returns int immutable language sql as 'select 1';
    create index by_share on items (share(id)); create materialized view shares as select share(id) from items;
    create or replace function share(int) returns int immutable language sql as 'select 1 / $1'`;
  const [hosted, server] = await Promise.all([startHosted(15, schema), LoneServer.start(15)]);
  const as = await prepareShop(server);
  const admitted = `select count(*) as value from pg_database d, pg_roles r
    where datname ~ '^kornak_import' and rolname !~ '^(kornak|postgres)' and has_database_privilege(r.oid, d.oid, 'connect')`;
  const passPointOfNoReturn = async () => expect(await server.sql(admitted)).toBe('0');

  const problem = await startImport(targetOn(server, { passPointOfNoReturn }), requestFor(hosted)).then(
    () => undefined,
    importProblem,
  );

  expect(problem?.code, problem?.message).toBe('KN0319');
  expect(await server.sql(LEFTOVERS)).toBe('0');
  await as('shop', `truncate items; insert into items values (1); ${problem?.message.replace(/.*/, '')}`);
  expect(await as('reader', "select share || to_regclass('by_share')::text as value from shares")).toBe('1by_share');
});

test("rows follow those that their check reads, and the check's function keeps no search path", async () => {
  const schema = `create table zones as select 1 as id; comment on schema public is 'ours';
    create function known(int) returns bool language sql as 'select exists (select from zones where id = $1)';
    create table "Addresses" (zone int check (known(zone))); insert into "Addresses" values (1)`;
  const [hosted, server] = await Promise.all([startHosted(15, schema), LoneServer.start(15)]);
  await startImport(targetOn(server), requestFor(hosted, { jobs: 1 }));
  const state = `select concat(zone, proconfig, obj_description('public'::regnamespace)) as value from "Addresses", pg_proc where proname = 'known'`;
  expect(await server.sql(state, 'shop')).toBe('1ours');
});

test('a table is compared although its index reaches a function with an unqualified name through an operator', async () => {
  const schema = `create type mood as enum ('ok'); create table notes as select 'ok' as word;
    create function is_ok(text) returns bool immutable language sql as $$select $1 = 'ok'::mood::text$$;
    create operator ### (rightarg = text, function = is_ok); create index on notes (word) where ### word`;
  const [hosted, server] = await Promise.all([startHosted(15, schema), LoneServer.start(15)]);
  await startImport(targetOn(server), requestFor(hosted));
  expect(await server.sql('select word as value from notes', 'shop')).toBe('ok');
});
