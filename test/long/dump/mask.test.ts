// No user of a masked copy finds an original value, during the load or afterwards. The mask is the manual's example.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { identifier } from '../../../src/core/model/sql-quote.ts';
import { LEFTOVERS, refusedWith } from '../../support/imports.ts';
import { withQuery } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { startWithDatabase } from '../../support/round-trip.ts';

const MANUAL = readFileSync(new URL('../../../docs/backup/dumps.md', import.meta.url), 'utf8');
const MASK = /`mask.sql` for a shop:\s+```sql\n([^`]+)/.exec(MANUAL)?.[1] ?? '';
/** Every personal value has the word "secret". */
const SHOP = `
  create table customers (id int primary key, name text, email text unique, phone text, password_hash text,
    loud text generated always as (upper(name)) stored);
  create table orders (id int, customer int references customers, shipping_address text, note text, total int) partition by hash (id);
  create table orders_all partition of orders for values with (modulus 1, remainder 0);
  create table payment_methods (id int primary key, card text);
  create table card_holders (method int references payment_methods on delete cascade, name text);
  create table sessions (token text, address text); create index on sessions (lower(token));
  create statistics session_pairs (mcv) on token, address from sessions;
  create table audit_log (old text);
  create function audit() returns trigger language plpgsql as 'begin insert into audit_log values (old::text); return new; end';
  create trigger audit after update on customers for each row execute function audit();
  insert into customers select n, 'secret name ' || n % 5, 'secret' || n, 'secret phone', 'secret hash' from generate_series(1, 200) n;
  insert into orders select id, id, 'secret street', 'secret note', 10 from customers;
  insert into payment_methods select id, 'secret card' from customers; insert into card_holders select id, name from customers;
  insert into sessions select 'secret token', 'secret address' from customers;
  create view contacts as select name, email from customers;
  create materialized view mailing as select name, shipping_address from customers c join orders on customer = c.id;
  create materialized view names as select distinct name from mailing`;
const USERS = ['stage', 'web', 'tester'];
const READABLE = `select oid::regclass::text as name from pg_class where relkind in ('r', 'p', 'v', 'm') and relispopulated
  and (oid >= 16384 or relname ~ '^pg_stats') and has_table_privilege(oid, 'select')`;
const SCRATCH = "select max(datname) as value from pg_database where datname ~ '^kornak_dump_restore_'";
/** Stands in for autovacuum, and then waits until the test drops the role `gate`. */
const PAUSE = `analyze; do $$ begin while exists (select from pg_roles where rolname = 'gate') loop perform pg_sleep(0.05); end loop; end $$;`;
const IS_PAUSED = "select count(*) as value from pg_stat_activity where query ~ '^do .*gate'";
const WAIT = { timeout: 120_000 };

async function start(version: number) {
  const lab = await startWithDatabase(version);
  await lab.as('app', 'shop', SHOP);
  const request = { dump: await lab.dump('shop'), database: 'shop', as: 'staging', owner: 'stage', replace: true };
  /** The tables, views and statistics in which the user finds an original value. */
  const leaksTo = (user: string, database = 'staging'): Promise<string[]> =>
    withQuery({ ...lab.server.target, user, password: user, database }, async (query) => {
      const leaks: string[] = [];
      for (const { name } of await query(READABLE))
        if ((await query(`select from ${String(name)} t where t::text ~* 'secret' limit 1`)).length > 0)
          leaks.push(String(name));
      return leaks;
    });
  const masked = (sql: string, change: object = {}) =>
    lab.restore({ ...request, mask: { file: 'mask.sql', sql }, ...change });
  /** Runs `work` with the name of the new copy, while that still has the original values. */
  const paused = async (work: (scratch: string) => Promise<void>, change: object = {}) => {
    await lab.server.sql('create role gate');
    const restoring = masked(PAUSE + MASK, change);
    restoring.catch(() => undefined);
    await expect.poll(() => lab.server.sql(IS_PAUSED), WAIT).toBe('1');
    await work(await lab.server.sql(SCRATCH));
    await lab.server.sql('drop role gate');
    return restoring;
  };
  const expectClosed = async (scratch: string, users: readonly string[]): Promise<void> => {
    for (const user of users) {
      for (const text of [
        `grant connect on database ${scratch} to ${identifier(user)}`,
        `alter database ${scratch} connection limit -1`,
      ])
        await lab.as(user, 'postgres', text).catch(() => undefined);
      await expect(lab.as(user, scratch)).rejects.toMatchObject({
        code: expect.stringMatching(/42501|53300/) as unknown,
      });
    }
  };
  return { ...lab, request, leaksTo, masked, paused, expectClosed };
}

describeVersions([13, 14, 15, 18], 'a masked copy on PostgreSQL %i', (version) => {
  test('shows its users no original value, during a refresh or afterwards', async () => {
    const { server, as, createUser, leaksTo, masked, paused, expectClosed } = await start(version);
    await masked(MASK);
    await createUser('web', { database: 'staging', access: 'read-write' });
    await createUser('tester', { database: 'staging', access: 'read-only' });

    const { notes } = await paused(async (scratch) => {
      expect(await leaksTo('postgres', scratch)).toEqual(
        expect.arrayContaining(['customers', 'pg_stats', 'pg_stats_ext']),
      );
      await expectClosed(scratch, [...USERS, 'app', 'reader']);
      for (const user of USERS) expect(await leaksTo(user)).toEqual([]);
    });

    for (const user of [...USERS, 'postgres']) expect(await leaksTo(user)).toEqual([]);
    expect(notes).toContain('the copy is masked with mask.sql');
    expect(await as('tester', 'staging', "select count(*) as value from names where name ~ '^Customer'")).toBe('200');
    expect(await as('tester', 'staging', "select count(*) as value from pg_stats where tablename = 'customers'")).toBe(
      '6',
    );
    expect(
      await as(
        'stage',
        'staging',
        'select pg_get_userbyid(datdba) as value from pg_database where datname = current_database()',
      ),
    ).toBe('stage');
    expect(await as('app', 'shop', "select count(*) as value from customers where name ~ 'secret'")).toBe('200');
    expect(await server.sql(LEFTOVERS)).toBe('0');
  });
});

test('a mask that fails or is killed leaves the earlier copy, and a refresh needs a mask', async () => {
  const { server, as, restore, request, leaksTo, masked, paused } = await start(15);
  await masked(`begin; ${MASK} drop materialized view names; create table earlier ()`);
  const expectEarlier = async (): Promise<void> => {
    await as('stage', 'staging', 'table earlier');
    expect([await leaksTo('stage'), await server.sql(LEFTOVERS)]).toEqual([[], '0']);
  };

  await expect(masked('select 1;\r\n\r\nupdate customers\r\n  set nmae = null')).rejects.toMatchObject(
    refusedWith({ code: 'KN0324' }, 'line 3 of the mask mask.sql'),
  );
  await expect(
    masked('alter table orders enable row level security, force row level security;\ndelete from orders'),
  ).rejects.toMatchObject(refusedWith({ code: 'KN0324' }, 'line 2'));
  const kill = async (scratch: string): Promise<void> =>
    void (await server.sql(`select pg_terminate_backend(pid) from pg_stat_activity where usename = '${scratch}'`));
  await expect(paused(kill)).rejects.toMatchObject({ problem: { code: 'KN0315' } });
  await expect(restore(request)).rejects.toMatchObject({ problem: { code: 'KN0326' } });
  await expectEarlier();

  const { notes } = await restore({ ...request, no_mask: true });
  expect(notes?.join()).toContain('the production data of "shop"');
  expect(await leaksTo('stage')).toEqual(expect.arrayContaining(['customers', 'contacts', 'mailing', 'pg_stats']));
  await restore(request);
});

test("a copy with the original's owner, or from a script that fills its views, is masked too", async () => {
  const { server, as, restore, leaksTo, paused, expectClosed } = await start(15);
  const change = { as: 'copy', owner: undefined, replace: undefined };
  await paused((scratch) => expectClosed(scratch, ['app', 'reader']), change);
  for (const user of ['app', 'reader', 'postgres']) expect(await leaksTo(user, 'copy')).toEqual([]);
  expect(await as('app', 'copy', 'select count(*) as value from names')).toBe('200');

  const file = `${server.dir}/shop.sql`;
  writeFileSync(file, `set search_path = public; ${SHOP}; analyze;\n`);
  await restore({ file, as: 'scripted', owner: 'stage', mask: { file: 'mask.sql', sql: MASK } });
  expect(await leaksTo('postgres', 'scripted')).toEqual([]);
  expect(await as('stage', 'scripted', 'select count(*) as value from names')).toBe('200');
});

test("every unmasked copy says that it has production's data", async () => {
  const { server, restore, request } = await start(15);
  const file = `${server.dir}/shop.sql`;
  writeFileSync(file, 'create table public.customers (name text);\n');
  const copies = [
    { dump: request.dump, database: 'shop', as: 'same_owner' },
    { file, as: 'from_file' },
    { file, as: 'owned_from_file', owner: 'stage' },
  ];
  for (const copy of copies) expect((await restore(copy)).notes?.join()).toMatch(/not masked.*production data/);
});
