// What `restore --table` does in the database, on a lone server. pg_dump of the original says what is right.
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Problem } from '../../../src/errors/problem.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { backedUpShop } from '../../support/earlier-tables.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const COUPONS = `create table campaigns (id int primary key);
  create table coupons (id serial primary key, code citext unique, campaign_id int references campaigns, parent_id int references coupons);
  create table orders (id serial primary key, coupon_id int references coupons on delete set null, total int);
  create view coupon_use as select c.id, c.code, count(o.id) from coupons c left join orders o on coupon_id = c.id group by c.id;
  insert into campaigns values (1), (2); insert into coupons (code, campaign_id) select 'C' || n, 1 from generate_series(1, 50) n;
  insert into orders (coupon_id, total) select n % 50 + 1, n from generate_series(1, 200) n`;

const EVENTS = `create table events (id int, day int, coupon_id int references coupons, primary key (id, day)) partition by range (day);
  create table events_1 partition of events for values from (0) to (10);
  create table events_2 partition of events for values from (10) to (20) partition by hash (id);
  create table events_2a partition of events_2 for values with (modulus 2, remainder 0);
  create table events_2b partition of events_2 for values with (modulus 2, remainder 1);
  create index on events (coupon_id); comment on constraint events_coupon_id_fkey on events is 'it''s a key';
  create table remarks (event_id int, day int, foreign key (event_id, day) references events);
  insert into events select n, n % 20, n % 50 + 1 from generate_series(1, 100) n; insert into remarks values (1, 1), (11, 11)`;

const EVERYTHING = `${COUPONS}; ${EVENTS};
  create index on coupons (lower(code::text)); create statistics coupon_pairs on campaign_id, parent_id from coupons;
  create function noted() returns trigger language plpgsql as 'begin return new; end';
  create trigger noted before update on coupons for each row when (old.code is distinct from new.code) execute function noted();
  create function is_open(coupons) returns boolean language sql as 'select $1.id > 0';
  create function newest() returns setof coupons language sql as 'table public.coupons';
  revoke all on function newest from public; grant execute on function newest to reader;
  alter table coupons enable row level security; create policy open on coupons to reader using (is_open(coupons));
  alter table orders enable row level security;
  create policy known on orders as restrictive using (exists (select from coupons where id = coupon_id));
  create view "Top 'ten'" as table coupon_use limit 10; comment on view coupon_use is 'per coupon';
  create trigger noted instead of insert on coupon_use for each row execute function noted();
  create view others as select id from coupons where code is distinct from 'c1';
  create materialized view totals as select count(*) from others; create unique index on totals (count);
  create materialized view unfilled as table coupons with no data;
  grant select on coupons, coupon_use to reader; grant update (code) on coupons to analyst; grant usage on coupons_id_seq to analyst;
  create table vouchers (id int default nextval('coupons_id_seq'));
  create table "Größen" (id smallint generated always as identity (increment -2 start -1 maxvalue -1) primary key, coupon_id int references coupons);
  create table child () inherits ("Größen"); insert into "Größen" (coupon_id) values (1);
  create table legacy (coupon_id int); insert into legacy values (999);
  alter table legacy add foreign key (coupon_id) references coupons deferrable initially deferred not valid`;

const NOT_VALID =
  "select string_agg(conrelid::regclass::text, ' ' order by conrelid) as value from pg_constraint where not convalidated";

async function problemOf(work: Promise<unknown>): Promise<Problem> {
  const error = await work.then(
    () => new Error('it has succeeded'),
    (thrown: unknown) => thrown,
  );
  if (error instanceof Refusal) return error.problem;
  throw error;
}

/** The SQL in an error about unfinished work. */
function adviceIn({ message }: Problem): string {
  return message.split('\n').slice(1).join('\n');
}

describeVersions([15, 18], 'restore --table on PostgreSQL %i', (version) => {
  test('brings back what CASCADE has dropped, and moves the sequences past what was issued later', async () => {
    const shop = await backedUpShop(
      version,
      EVERYTHING,
      `create publication feed for table coupons; alter default privileges grant select on tables to analyst;
      alter default privileges grant execute on functions to analyst`,
    );
    const before = await shop.state();
    await shop.sql('insert into vouchers values (700000); drop table coupons, "Größen" cascade');
    expect((await shop.plan(['Coupons'])).tables).toEqual([
      { table: 'public.coupons', as: null, bytes: null, is_unlogged: false },
    ]);

    const result = await shop.restore(['Coupons', 'public."Größen"', 'child']);
    await shop.sql('delete from vouchers');

    expect(await shop.state()).toEqual(before);
    expect(result.tables).toEqual([
      { table: 'public.coupons', as: null, rows: 50 },
      { table: 'public."Größen"', as: null, rows: 1 },
    ]);
    expect(result.dependents).toEqual(
      expect.arrayContaining(['view public.coupon_use', 'policy known on public.orders']),
    );
    expect(await shop.sql("select nextval('coupons_id_seq') as value")).toBe('800001');
    expect(Number(await shop.sql(`select nextval('"Größen_id_seq"') as value`))).toBeLessThan(-3000);
    expect(await shop.sql(NOT_VALID)).toBe('legacy');
    expect(readdirSync(shop.server.dir).filter((name) => name.startsWith('data.'))).toEqual([]);
  });

  test('brings back a partitioned table, and single partitions', async () => {
    const shop = await backedUpShop(
      version,
      `${COUPONS}; ${EVENTS}; create table logs (day int) partition by list (day); create index on logs (day);
      create table logs_1 partition of logs for values in (1); create table logs_rest partition of logs default; insert into logs values (1), (2);
      create materialized view joined as select count(*) from events, logs_1`,
    );
    const before = await shop.state();
    await shop.sql('drop table events cascade');
    await shop.restore(['events']);
    expect(await shop.state()).toEqual(before);

    await shop.sql('drop table events_2, logs_1 cascade; insert into logs values (1)');
    expect((await problemOf(shop.restore(['logs_1']))).message).toContain('has rows that belong in public.logs_1');
    await shop.sql('delete from logs where day = 1; alter table events add kind text');
    expect((await problemOf(shop.restore(['events_2']))).message).toContain('differs in: column kind text');
    await shop.sql('alter table events drop kind');
    await shop.restore(['events_2', { name: 'logs', as: 'old_logs' }, 'logs_1']);
    await shop.sql('drop table old_logs; drop table events_2a cascade');
    await shop.restore(['events_2a']);
    expect(await shop.state()).toEqual(before);
  });

  test('keeps the table if later rows violate a key, and its advice completes the keys', async () => {
    const shop = await backedUpShop(version, `${COUPONS}; ${EVENTS}`);
    const before = await shop.state();
    await shop.sql(`insert into coupons (id) values (300000); insert into orders values (0, 300000); insert into events values (0, 15, 300000);
      drop table coupons cascade`);

    const problem = await problemOf(shop.restore(['coupons']));

    expect(problem.code).toBe('KN0330');
    expect(problem.message).toMatch(/orders_coupon_id_fkey[^]*events_coupon_id_fkey/);
    expect(await shop.sql("select nextval('coupons_id_seq') as value")).toBe('400001');
    for (const row of ['orders values (-1, 77)', 'events values (-1, 15, 77)'])
      await expect(shop.sql(`insert into ${row}`)).rejects.toMatchObject({ code: '23503' });
    await shop.sql('delete from orders where id = 0; delete from events where id = 0');
    await shop.sql(adviceIn(problem));
    expect(await shop.state()).toEqual(before);
  });

  test('changes nothing if one object fails, and restores tables one after the other', async () => {
    const shop = await backedUpShop(
      version,
      `${COUPONS}; create view spent as select code, total from coupons, orders`,
    );
    const before = await shop.state();
    await shop.sql(
      'drop table coupons, campaigns cascade; alter table orders rename total to amount; create table later ()',
    );
    const dropped = await shop.state();

    expect(await problemOf(shop.restore(['coupons']))).toMatchObject({
      code: 'KN0329',
      message: expect.stringContaining('view public.spent'),
    });
    expect(await problemOf(shop.restore(['coupons', 'later']))).toMatchObject({ code: 'KN0328' });
    expect(await problemOf(shop.restore(['nowhere.coupons']))).toMatchObject({ code: 'KN0331' });
    expect(await problemOf(shop.restore([{ name: 'coupons', as: 'orders' }]))).toMatchObject({ code: 'KN0312' });
    expect(await shop.state()).toEqual(dropped);

    const { notes } = await shop.restore(['coupons'], { exclude_objects: ['view public.spent'] });
    expect(notes).toContain(
      'left out table constraint coupons_campaign_id_fkey on public.coupons, because table public.campaigns is missing',
    );
    await shop.restore(['campaigns']);
    await shop.sql(`drop table later; alter table orders rename amount to total;
      set role shop; create view spent as select code, total from coupons, orders`);
    expect(await shop.state()).toEqual(before);
  });

  test('puts the old rows beside a table that exists, for nobody but its owner, and publishes no rows', async () => {
    const shop = await backedUpShop(
      version,
      `${COUPONS}; ${EVENTS}; grant select on orders to reader; create table notes (id int); create table old_events ();  insert into notes values (1);
      create policy known on notes using (exists (select from orders));
      create function refuse() returns trigger language plpgsql as 'begin raise $$no$$; end';
      create trigger refuse before truncate on orders execute function refuse()`,
      'create publication feed for all tables; grant pg_read_all_data to analyst',
    );
    const before = await shop.state();
    await shop.sql(
      'delete from orders where total > 150; drop table notes, old_events; revoke select on orders from reader; alter table orders enable row level security',
    );
    await shop.sql("select pg_create_logical_replication_slot('feed', 'pgoutput')");
    const wanted = [{ name: 'orders', as: 'old_orders' }, { name: 'events', as: 'old_events' }, 'notes'];
    expect((await shop.plan(wanted)).tables[0]).toMatchObject({ as: 'public.old_orders', is_unlogged: true });

    const { tables, notes } = await shop.restore(wanted);

    const published = `select count(*) as value from pg_logical_slot_peek_binary_changes('feed', null, null, 'proto_version', '1', 'publication_names', 'feed')
      where get_byte(data, 0) = ascii('I')`;
    expect(await shop.sql(published)).toBe('0');
    expect(notes).toContainEqual(expect.stringContaining('old_orders is unlogged'));
    expect(await shop.sql('select count(*) as value from orders')).toBe('150');
    expect(await shop.sql('select count(*) as value from old_events')).toBe('100');
    expect(await shop.sql("select count(*) as value from pg_trigger where tgrelid = 'old_orders'::regclass")).toBe('0');
    const as = await shop.session();
    await as('set role reader');
    await expect(as('table old_orders')).rejects.toMatchObject({ code: '42501' });
    await as('set role analyst');
    expect(await as('table old_orders')).toEqual([]);
    await as('set role shop');
    await as(tables[0]?.insert_missing ?? '');
    await as(
      'drop table old_orders, old_events; create table old_events (); grant select on orders to reader; alter table orders disable row level security',
    );
    expect(await shop.state()).toEqual(before);
  });

  test('gives nothing to roles that are gone, and ignores a transaction that was only prepared', async () => {
    const shop = await backedUpShop(
      version,
      `${COUPONS}; grant select on coupons to reader, analyst`,
      "create role author; alter table orders owner to reader; alter view coupon_use owner to author; commit; begin; insert into coupons (id) values (0); prepare transaction 'open'",
    );
    await shop.sql("rollback prepared 'open'");
    await shop.sql(
      'drop table coupons cascade; alter table orders owner to shop; drop role reader, author; alter role analyst rename to auditor',
    );
    await shop.sql('create role heir; reassign owned by shop to heir');

    await shop.restore(['coupons']);

    const rights = `select array_agg(distinct relowner::regrole || ' ' || coalesce(grantee::regrole::text, ''))::text as value
      from pg_class left join aclexplode(relacl) on grantee <> relowner where relname in ('coupons', 'coupon_use')`;
    expect(await shop.sql(rights)).toBe('{"heir ","heir auditor"}');
    expect(await shop.sql('select count(*) as value from coupon_use')).toBe('50');
  });

  test('lets the application write while a long transaction keeps it from its locks', async () => {
    const shop = await backedUpShop(version, COUPONS);
    const before = await shop.state();
    await shop.sql('drop table coupons cascade');
    const blocker = await shop.session();
    const application = await shop.session();
    await blocker('begin; update orders set total = total where id = 1');
    const problem = await problemOf(shop.restore(['coupons'], { patienceMs: 1 }));
    expect(problem).toMatchObject({ code: 'KN0329', message: expect.stringContaining('kept its tables locked') });
    expect(await shop.sql("select to_regclass('coupons') as value")).toBe('null');

    const restoring = shop.restore(['coupons']);
    const waiting = "select count(*) as value from pg_locks where relation = 'orders'::regclass and not granted";
    await expect.poll(() => shop.sql(waiting), { timeout: 60_000, interval: 20 }).toBe('1');
    // This would wait for the blocker too, if the restore kept its place in the queue.
    await application('update orders set total = total where id = 2; update campaigns set id = id');
    await blocker('commit');
    await restoring;
    expect(await shop.state()).toEqual(before);
  });
});
