// `restore --table` on a lone server, from a base backup and a restore point.
import { onTestFinished } from 'vitest';
import { planTables } from '../../src/features/dump/earlier/plan.ts';
import { restoreTables } from '../../src/features/dump/earlier/restore-tables.ts';
import type { Query } from '../../src/features/feature.ts';
import { checkedTablesRequest, type TablesRequest } from '../../src/features/restore/tables.ts';
import { Client } from 'pg';
import { LoneServer, TASK } from './lone-server.ts';
import { definitionsOf, rowsOf } from './round-trip.ts';

type Wanted = readonly (string | TablesRequest['tables'][number])[];

interface Options {
  readonly exclude_objects?: readonly string[];
  readonly patienceMs?: number;
}

/** The role `shop` owns the database `shop`, and runs `schema` in it. That state is the target. */
export async function backedUpShop(version: number, schema: string, asSuperuser = '') {
  const server = await LoneServer.start(version, undefined, { wal_level: 'logical', max_prepared_transactions: '2' });
  await server.sql('create role shop; create role reader; create role analyst');
  await server.sql('create database shop owner shop');
  const sql = (statement: string): Promise<string> => server.sql(statement, 'shop');
  await server.takeBaseBackup();
  await sql('create extension citext');
  await sql(`set role shop; ${schema}`);
  await sql(asSuperuser);
  await sql("select pg_create_restore_point('before')");
  const context = server.dumpContext(server.dir);
  const request = (tables: Wanted, excluded?: readonly string[]): TablesRequest =>
    checkedTablesRequest({
      source: { target: { kind: 'name', value: 'before' }, ...server.source },
      database: 'shop',
      tables: tables.map((name) => (typeof name === 'string' ? { name } : name)),
      exclude_objects: excluded,
    });
  return {
    server,
    sql,
    plan: (tables: Wanted) => planTables(context, request(tables)),
    restore: (tables: Wanted, { exclude_objects: excluded, patienceMs }: Options = {}) =>
      restoreTables(context, request(tables, excluded), TASK, patienceMs),
    state: async () => ({ definitions: await definitionsOf(server, 'shop'), rows: await rowsOf(server, 'shop', 'rm') }),
    /** It stays open until the test ends. */
    async session(): Promise<Query> {
      const client = new Client({ ...server.target, user: 'postgres', database: 'shop' });
      await client.connect();
      onTestFinished(() => client.end());
      return async (text) => (await client.query<Record<string, unknown>>(text)).rows ?? [];
    },
  };
}
