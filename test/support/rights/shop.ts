// A database with each way in which PostgreSQL limits a user, and one user of each kind.
import { type LoginServer, startLoginServer } from '../logins/server.ts';

const KINDS = { writer: 'read-write', reader: 'read-only' } as const;

/** Every session is tenant 1, and every row of another tenant or of a closed table says "secret". */
const OBJECTS = `
  create table notes (id int, note text); insert into notes values (1, 'open');
  create table orders (id int, note text); insert into orders values (1, 'own'), (2, 'secret'), (3, 'secret too');
  alter table orders enable row level security; create policy own on orders using (id = 1);
  create table invoices (id int, note text); insert into invoices table orders;
  alter table invoices enable row level security, force row level security; create policy own on invoices using (id = 1);
  create table events (id int, note text) partition by list (id); create table "All events" partition of events default;
  insert into events table orders; alter table events enable row level security; create policy own on events using (id = 1);
  create table staff (id int, note text); insert into staff values (1, 'secret salary');

  create view own_orders with (security_invoker) as table orders;
  create view all_orders as table orders;
  create view nested_orders as table all_orders;
  create view order_ids as select id, 'hidden' as note from orders;
  create view writable_ids as select id from orders;
  create view own_invoices as table invoices;
  create materialized view stored_orders as table own_orders;

  create function plain() returns text language sql as $$ select 'plain' $$;
  create function open() returns text language sql security definer as $$ select 'open' $$;
  create function "Pay out"(amount int, out text) language sql security definer as $$ select 'secret payment' $$;
  create function open(int) returns text language sql security definer as $$ select 'secret overload' $$;
  create function for_writers() returns text language sql security definer as $$ select 'for writers' $$;
  create schema private;
  create function private.hidden() returns text language sql security definer as $$ select 'secret function' $$;
  create function private.tenant() returns int language sql security definer as 'select 1';
  alter policy own on events using (id = private.tenant());
  select lo_from_bytea(5001, 'open file'), lo_from_bytea(5002, 'secret file');

  revoke all on "All events", staff, all_orders, nested_orders, stored_orders, order_ids, writable_ids from shop_rw, shop_ro;
  revoke all on schema private from shop_rw, shop_ro;
  revoke all on function "Pay out", open(int), for_writers from public;
  grant select (id) on staff to shop_ro, partner; grant select (id), update (id) on staff to shop_rw;
  grant select on order_ids, writable_ids to public;
  grant execute on function for_writers to shop_rw, partner;
  grant select on large object 5001 to public;
  grant select on notes, orders, own_orders to partner;
  alter default privileges revoke all on functions from public;
  alter default privileges grant select on tables to partner`;

/** The policies of orders apply to the role api, and so to all who use its view and its function. */
export const LIMITED_OWNER = `grant select on orders to api;
  create view api_orders as table orders; alter view api_orders owner to api;
  create view outer_orders as table api_orders; alter view outer_orders owner to shop;
  create function api_notes() returns text language sql security definer as 'select max(note) from public.orders';
  alter function api_notes owner to api; grant select on api_orders, outer_orders to public; grant select on api_orders to shop`;

/** The database billing stands for another server. */
const FOREIGN = (dir: string): string => `create extension postgres_fdw;
  create server billing foreign data wrapper postgres_fdw options (host '${dir}', dbname 'billing');
  create user mapping for public server billing options (user 'postgres', password_required 'false');
  create foreign table accounts (id int, note text) server billing; alter foreign table accounts owner to shop;
  create view open_accounts as table accounts; alter view open_accounts owner to shop; grant select on accounts to shop_rw`;

/** Has the users shop (the owner), shop_writer, shop_reader, partner (with grants of its own) and stranger. */
export async function startShop(
  version: number,
  onEnd: (cleanUp: () => void | Promise<void>) => void,
): Promise<LoginServer> {
  const parameters = { archive_mode: 'off', autovacuum: 'off', full_page_writes: 'off', wal_level: 'logical' };
  const lab = await startLoginServer(version, { parameters, onEnd });
  const { server } = lab;
  await lab.change({ kind: 'create-database', name: 'shop' });
  await lab.createUser('shop', { database: 'shop', access: 'owner' });
  await createUsers(lab, 'shop');
  for (const name of ['partner', 'stranger']) await lab.createUser(name);
  await server.sql('create role api; grant connect on database shop to partner');
  await lab.as('shop', 'shop', OBJECTS);
  await server.sql('create database billing');
  await server.sql("create table accounts as select 1 as id, 'live' as note", 'billing');
  await server.sql(FOREIGN(server.dir), 'shop');
  return lab;
}

export async function createUsers(lab: LoginServer, database: string): Promise<void> {
  for (const [kind, access] of Object.entries(KINDS)) await lab.createUser(`${database}_${kind}`, { database, access });
}
