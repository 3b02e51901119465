// Schemas that pg_restore alone cannot load, and what a restore says about the rest.
import { expect, test } from 'vitest';
import { importProblem } from '../../../src/features/import/start.ts';
import { LEFTOVERS } from '../../support/imports.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { doubtsIn } from '../../support/restore-doubts.ts';
import { scratchDirectory } from '../../support/restores.ts';
import { definitionsOf, startWithDatabase } from '../../support/round-trip.ts';

const COPIES = [{ as: 'copy' }, { as: 'staging', owner: 'stage' }];
const SHARES = `create table items (id int primary key) partition by list (id); create table few partition of items for values in (0, 2);
  create table rest partition of items default; insert into items values (0), (1);
  create function share(int) returns int immutable language sql as 'select $1'`;
const BREAK = "create or replace function share(int) returns int immutable language sql as 'select 2 / $1'";

async function start(version: number, schema: string, asSuperuser = '') {
  const lab = await startWithDatabase(version);
  await lab.as('app', 'shop', schema);
  await lab.server.sql(asSuperuser, 'shop');
  const source = { dump: await lab.dump('shop'), database: 'shop' };
  return {
    ...lab,
    source,
    notesOf: async (request: object) => (await lab.restore({ ...source, ...request })).notes?.join('\n'),
  };
}

/** The SQL in the error of an incomplete restore. */
async function completionOf(restoring: Promise<unknown>): Promise<string> {
  const problem = await restoring.then(() => undefined, importProblem);
  expect(problem?.code, problem?.message).toBe('KN0319');
  return problem?.message.replace(/.*/, '') ?? '';
}

describeVersions([13, 15, 18], 'on PostgreSQL %i', (version) => {
  test('a failing plain index or view costs nothing else, and the printed SQL completes it', async () => {
    const { server, restore, source } = await start(
      version,
      `${SHARES}; create index by_share on items (share(id)); comment on index few_share_idx is 'public.few'; create index on items (abs(id));
      create materialized view shares as select share(id) from items; create materialized view report as table shares;
      create materialized view fine as select count(*) as value from items; ${BREAK}`,
    );
    const valid = 'select count(*) as value from pg_index where indisvalid and indexprs is not null';
    for (const request of COPIES) {
      const sql = await completionOf(restore({ ...source, ...request }));
      expect(await server.sql('table fine', request.as)).toBe('2');
      await server.sql(`truncate few; ${sql}`, request.as);
      expect(await server.sql(`${valid} and exists (table report)`, request.as)).toBe('6');
    }
    const sql = await completionOf(restore({ ...source, table: 'items', as: `"it's"` }));
    expect(sql).not.toContain('REFRESH');
    await server.sql(`truncate "it's"; ${sql}`, 'shop');
    expect(await server.sql(valid, 'shop')).toBe('12');
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });

  test.each(['create unique index on few (share(id))', 'alter table items add check (share(id) >= 0)'])(
    'nothing is restored if this fails: %s',
    async (statement) => {
      const { server, restore, source } = await start(version, `${SHARES}; ${statement}; ${BREAK}`);
      for (const request of [...COPIES, { table: 'items', as: 'copy' }])
        await expect(restore({ ...source, ...request })).rejects.toMatchObject({ problem: { code: 'KN0315' } });
      expect(
        await server.sql(`${LEFTOVERS} or name ~ '^(copy|staging)' or to_regclass('copy') is not null`, 'shop'),
      ).toBe('0');
    },
  );

  test('forced row security returns with its foreign keys, and a view that it filters is named', async () => {
    const secure = (table: string) => `alter table ${table} enable row level security, force row level security;
      create policy mine on ${table} using (team::text = current_setting('app.team', true))`;
    const { as, restore, source } = await start(
      version,
      `create table teams (team int primary key); create table tasks (id serial primary key, team int references teams);
      insert into teams values (1), (2); insert into tasks (team) select n % 2 + 1 from generate_series(1, 60000) n;
      ${secure('teams')}; ${secure('tasks')}; create materialized view open as table tasks;
      create function counted() returns bigint language plpgsql as 'begin return (select count(*) from public.tasks); end';
      create function one() returns int language sql as 'select 1'; create table colors as select 1 as id;
      alter table colors enable row level security, force row level security; create policy everyone on colors using (true);
      create materialized view indirect as select counted(); create materialized view computed as select one();
      create materialized view complete as table colors`,
    );
    for (const request of COPIES) {
      const [doubt] = await restore({ ...source, ...request }).then(() => [], doubtsIn);
      expect(doubt).toMatch(/only the rows that row security shows.*: public.indirect, public.open;/);
      const seen =
        "select (select count(*) from tasks where chosen is not null) as value from set_config('app.team', '1', false) chosen";
      expect(await as(request.owner ?? 'app', request.as, seen)).toBe('30000');
    }
  });

  test("a copy gets the database's settings, and its functions the path that they had", async () => {
    const { server, as, notesOf } = await start(
      version,
      `create schema "My, lib"; create schema app; set search_path = "My, lib"; create table rates as select 3 as rate;
      create function gross(int) returns int immutable language sql set search_path from current as 'select $1 * rate from rates';
      create function unused() returns int language sql as 'table rates';
      create table app.prices as select 1 as net, array[null] as tags; create unique index on app.prices (gross(net)); alter function gross reset all`,
      String.raw`alter database shop set search_path = "$user", "My, lib"; alter database shop set app.key = 'it''s;\hidden';
      alter database shop set array_nulls = off; alter database shop set synchronous_commit = off;
      alter role app set timezone = 'Asia/Tokyo'; alter role reader in database shop set statement_timeout = '9s'`,
    );
    const seen = `select concat_ws(' ', gross(net), current_setting('timezone'), current_setting('synchronous_commit'),
      current_setting('app.key', true)) as value from prices where tags[1] is null`;
    const fixed = "select string_agg(proname, ',') as value from pg_proc where oid >= 16384 and proconfig is not null";
    for (const request of COPIES) {
      const notes = await notesOf(request);
      expect(notes).toMatch(/fixed search_path.*gross\(integer\).*\n.*synchronous_commit/);
      expect(notes).not.toContain('hidden');
      expect(await server.sql(fixed, request.as)).toBe('gross');
    }
    expect(await as('app', 'copy', seen)).toBe(String.raw`3 Asia/Tokyo on it's;\hidden`);
    expect(await as('stage', 'staging', seen)).toBe('3 Asia/Tokyo on');
    expect(await as('reader', 'copy', "select current_setting('statement_timeout') as value")).toBe('9s');

    expect(await notesOf({ table: 'app.prices', as: 'old' })).toContain('gross(integer)');
    expect(await as('app', 'shop', 'select net as value from old where tags[1] is null')).toBe('1');
    expect(await server.sql(fixed, 'shop')).toBe('null');
  });

  test('a table needs no unrelated object, and the result says what it has lost', async () => {
    const { server, notesOf } = await start(
      version,
      `create table zones (id int primary key); insert into zones values (1);
      create function known(int) returns bool language sql as 'select exists (select from zones where id = $1)';
      create table orders (id serial primary key, zone int references zones check (known(zone))); insert into orders values (1, 1);
      create index by_zone on orders (zone); alter table orders cluster on by_zone;
      create table lines (id int references orders); create view recent as table orders; create publication feed for table orders`,
      'create role gone; create table theirs (); alter table theirs owner to gone; grant select on zones to gone',
    );
    const before = await definitionsOf(server, 'shop', '--table=orders');
    await server.sql('drop owned by gone; drop role gone; drop table orders cascade', 'shop');

    expect(await notesOf({ table: 'ORDERS' })).toMatch(/lacks .*orders_zone_fkey\n.*publication feed/);
    const notes = await notesOf({ table: 'orders', as: 'orders' });

    expect(notes).toMatch(/not restored: view public.recent, .*lines_id_fkey/);
    await server.sql(/ALTER PUBLICATION.*/.exec(notes ?? '')?.[0] ?? '', 'shop');
    expect(await server.sql('select tablename as value from pg_publication_tables', 'shop')).toBe('orders');
    expect(await definitionsOf(server, 'shop', '--table=orders')).toEqual(before);
  });

  test('rows load although their check reads a later table, or a value names another', async () => {
    const { restore, source } = await start(
      version,
      `create table zones as select 1 as id; create table other ();
      create function known(int) returns bool language sql as 'select exists (select from zones where id = $1) -- for a';
      create table a (zone int check (known(zone)), about regclass); create table b (like a including all);
      insert into a select 1, 'other' from generate_series(1, 500); insert into b table a`,
    );
    for (const request of COPIES) expect(await restore({ ...source, ...request })).toMatchObject({ rows: 1001 });
    expect(await restore({ ...source, table: 'a' })).toMatchObject({ rows: 500 });
  });

  test('a dropped partition rejoins its table, and a table is never restored without one', async () => {
    const { server, restore, dump } = await start(version, `${SHARES}; create index on items (abs(id))`);
    await server.sql(`create tablespace fast location '${scratchDirectory()}'`);
    await server.sql('alter table rest set tablespace fast; alter index few_abs_idx set tablespace fast', 'shop');
    const source = { dump: await dump('shop'), database: 'shop' };
    const before = await definitionsOf(server, 'shop');
    await server.sql('drop table few', 'shop');
    expect(await restore({ ...source, table: 'few', as: 'few' })).toMatchObject({ rows: 1, notes: [] });
    expect(await definitionsOf(server, 'shop')).toEqual(before);

    await server.sql('alter tablespace fast rename to slow');
    await expect(restore({ ...source, table: 'items' })).rejects.toThrow('fast');
  });

  test('names in another encoding are found, in an archive and in plain SQL', async () => {
    const { server, restore, dump } = await startWithDatabase(version);
    await server.sql("create database old template template0 encoding 'WIN1251' locale 'C'");
    await server.sql(
      `create table чай as select 'я' as value; create index on чай (value) where value <> 'ю'; create materialized view вид as table чай`,
      'old',
    );
    const source = { dump: await dump('old'), database: 'old' };
    const file = `${server.dir}/old.sql`;
    await server.run('pg_dump', '-f', file, 'old');
    await restore({ ...source, as: '"Copy"' });
    await restore({ file, as: 'plain', owner: 'stage' });
    for (const database of ['Copy', 'plain']) expect(await server.sql('table вид', database)).toBe('я');
    expect(await restore({ ...source, table: 'чай', as: 'ещё' })).toMatchObject({ rows: 1 });
    expect(await server.sql("select count(*) as value from pg_indexes where indexdef ~ 'ю'", 'old')).toBe('2');
  });

  test('a staging copy leaves out the views of a foreign table', async () => {
    const { notesOf } = await start(
      version,
      '',
      `create extension file_fdw; create server files foreign data wrapper file_fdw;
      create foreign table remote (id int) server files options (filename '/dev/null');
      create materialized view cached as table remote; create unique index on cached (id); create view latest as table cached`,
    );
    expect(await notesOf({ as: 'staging', owner: 'stage' })).toMatch(/left out .*cached.*latest/);
  });
});

test('a check finds the large objects that it reads', async () => {
  const { server, restore, source } = await start(
    15,
    `create table scans (image oid check (length(lo_get(image)) > 0));
    select lo_from_bytea(n, 'x') from generate_series(20001, 22000) n; insert into scans values (22000)`,
  );
  await restore({ ...source, as: 'copy' });
  expect(await server.sql('select length(lo_get(image)) as value from scans', 'copy')).toBe('1');
});
