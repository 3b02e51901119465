// A single real server with the database shop, a read-write and a read-only user, and no owner login yet.
import { Client } from 'pg';
import { expect, onTestFinished } from 'vitest';
import type { RunSql } from '../../../src/features/admin/roles/catalog.ts';
import { type AccessChange, listUsers, planChange, runSteps } from '../../../src/features/admin/roles/change.ts';
import type { Access } from '../../../src/features/admin/roles/plan-user.ts';
import { shownSteps } from '../../../src/features/admin/roles/steps.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { LoneServer, valueAt, withQuery } from '../../support/lone-server.ts';

export const DENIED = { code: '42501' };
export const VERIFIER = scramVerifier('secret');
const OWNERS = `select string_agg(distinct pg_get_userbyid(owner)::text, ',') as value from (
  select relowner from pg_class where oid >= 16384 union select proowner from pg_proc where oid >= 16384
  union select lomowner from pg_largeobject_metadata union select datdba from pg_database where datname = current_database()) o(owner)`;
export const OBJECTS = `create table orders (id serial); insert into orders default values; create view recent as table orders;
  create schema later; create table later.notes (id serial); create function total() returns int language sql as 'select 1';
  select lo_create(0); alter default privileges revoke execute on functions from public`;
const NAMES_ITSELF = [
  'create schema wiki authorization shop',
  'create table named (); alter table named owner to shop',
  'set role shop; create table named ()',
  'alter role shop set search_path = wiki, public',
  'alter default privileges for role shop grant select on tables to public',
  'create schema shop; create table named (); table shop.named',
  'alter database shop set work_mem = 8192',
  'create sequence numbers; alter sequence numbers owned by orders.id',
];

export async function start(version: number, parameters = {}) {
  const server = await LoneServer.start(version, undefined, parameters);
  const sql: RunSql = ({ database = 'postgres' }, work) =>
    withQuery({ ...server.target, database }, async (query) => {
      await query('set search_path = pg_catalog');
      return work(query);
    });
  const plan = (change: AccessChange) => planChange(sql, change, ['postgres']);
  const apply = async (change: AccessChange) => {
    const steps = await plan(change);
    await runSteps(sql, steps);
    expect(await plan(change)).toEqual([]);
    return shownSteps(steps).join('\n');
  };
  const as = (user: string, text: string, database = 'shop') => valueAt({ ...server.target, user, database }, text);
  const grant = (name: string, access: Access, database = 'shop') =>
    apply({ kind: 'create-user', name, verifier: VERIFIER, grant: { database, access } });
  const createDatabase = (name: string) => apply({ kind: 'create-database', name });
  await createDatabase('shop');
  await grant('web', 'read-write');
  await grant('analyst', 'read-only');
  return {
    server,
    sql,
    plan,
    apply,
    as,
    grant,
    createDatabase,
    users: () => listUsers(sql),
    owners: (database = 'shop') => server.sql(OWNERS, database),
    /** What `user create --access owner` of release 0.7 ran. */
    grantAsBefore: (name: string) =>
      server.sql(`create role ${name} login password '${VERIFIER}' in role shop_owner;
        alter role ${name} in database shop set role = shop_owner`),
    async session(user: string) {
      const client = new Client({ ...server.target, user, database: 'shop' });
      client.on('error', () => undefined);
      await client.connect();
      onTestFinished(() => client.end());
      return client;
    },
    async expectPlainOwner() {
      for (const statement of NAMES_ITSELF) await as('shop', `begin; ${statement}; rollback`);
    },
    /** The tables that `creator` makes now serve the other users, and the owner. */
    async expectShared(creator: string, owner: string, database = 'shop') {
      await as(creator, 'create schema fresh; create table fresh.t (id serial)', database);
      await as('web', 'insert into fresh.t default values', database);
      expect(await as('analyst', 'select count(*) as value from fresh.t', database)).toBe('1');
      await expect(as('analyst', 'delete from fresh.t', database)).rejects.toMatchObject(DENIED);
      await as(owner, 'alter table fresh.t add note text; drop schema fresh cascade', database);
    },
  };
}
