// A small shop on any cluster, and five ways to make it slow.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { Member } from '../../src/local/cluster/member.ts';

export interface Shop {
  readonly primary: Member;
  /** The synchronous standby. */
  readonly replica: Member;
}

/** In the shop's statements as a value and in a comment. No history may contain it. */
export const PRIVATE_VALUE = 'card-4111';

const SQL_MS = 120_000;
const INDEX = 'CREATE INDEX baskets_customer ON baskets (customer_id)';
const PRICE = 'SELECT price FROM products WHERE id = 1';
const REPORT = `SELECT count(*) AS "<b>pairs</b>" FROM products a, baskets b, baskets c WHERE a.id + b.id < c.id AND a.name <> '${PRIVATE_VALUE}'`;
const BUYERS = 4;

export async function stockShop(primary: Member): Promise<void> {
  const tables = `CREATE EXTENSION pg_stat_statements;
    CREATE TABLE products AS SELECT id, 'product ' || id AS name, 10 AS price FROM generate_series(1, 20) id;
    CREATE TABLE stock AS SELECT id AS product, 0 AS sold FROM products;
    CREATE TABLE orders (card text);
    CREATE TABLE baskets AS SELECT id, id % 50000 AS customer_id FROM generate_series(1, 300000) id;
    ${INDEX}; ANALYZE`;
  await primary.sql(tables, [], SQL_MS);
}

/** Two buyers compete for each product's row. */
export async function runBuyers(primary: Member, signal: AbortSignal): Promise<void> {
  const buy = async (client: Client, product: number): Promise<void> => {
    await client.query(`SELECT count(*) FROM baskets WHERE customer_id = ${product} /* ${PRIVATE_VALUE} */`);
    await client.query(PRICE);
    await client.query('BEGIN');
    await client.query(`UPDATE stock SET sold = sold + 1 WHERE product = ${product}`);
    await client.query(`INSERT INTO orders VALUES ('${PRIVATE_VALUE}')`);
    await client.query('COMMIT');
    await sleep(100 + 100 * Math.random());
  };
  const buyer = (_: unknown, index: number): Promise<void> =>
    connected(primary, 'shop', async (client) => {
      while (!signal.aborted) await buy(client, 1 + (index % 2));
    });
  await Promise.all(Array.from({ length: BUYERS }, buyer));
}

/** Each lasts for about `ms`, and then repairs what it broke. */
export const INCIDENTS = {
  async 'a dropped index'({ primary }, ms) {
    await primary.sql('DROP INDEX baskets_customer');
    await sleep(ms);
    await primary.sql(INDEX, [], SQL_MS);
  },
  "a migration's lock": ({ primary }, ms) =>
    connected(primary, 'migrate', async (client) => {
      await client.query('BEGIN');
      await client.query(`ALTER TABLE stock ADD note text DEFAULT '${PRIVATE_VALUE}'`);
      await sleep(ms);
    }),
  'a flood of one cheap query': ({ primary }, ms) =>
    connected(primary, 'shop', async (client) => {
      for (const ended = AbortSignal.timeout(ms); !ended.aborted;) await client.query(`${PRICE};`.repeat(10));
    }),
  // It never finishes, so pg_stat_statements does not know it.
  'a report on a replica': ({ replica }, ms) =>
    connected(replica, 'reports', async (client) => {
      await client.query(`SET statement_timeout = ${ms}; SET max_parallel_workers_per_gather = 0; SET jit = off`);
      await client.query(REPORT).catch((error: { code?: string }) => {
        if (error.code !== '57014') throw error;
      });
    }),
  async 'a slow standby'({ replica }, ms) {
    const pid = Number((await replica.sql('SELECT pid FROM pg_stat_wal_receiver'))[0]?.['pid']);
    for (const ended = AbortSignal.timeout(ms); !ended.aborted; await sleep(10)) {
      process.kill(pid, 'SIGSTOP');
      await sleep(700);
      process.kill(pid, 'SIGCONT');
    }
  },
} satisfies Record<string, (shop: Shop, ms: number) => Promise<void>>;

async function connected(member: Member, application: string, work: (client: Client) => Promise<void>): Promise<void> {
  const client = member.client(SQL_MS);
  try {
    await client.connect();
    await client.query(`SET application_name = ${application}`);
    await work(client);
  } finally {
    await client.end();
  }
}
