// An application that starts 20 requests a second on a pool of ten connections.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool, type PoolConfig } from 'pg';

const ROWS = { customers: 1_000, products: 20, charges: 1_500_000 };
export const SHOP_SCHEMA = `
  CREATE TABLE customers AS SELECT id, 'name' AS name FROM generate_series(1, ${ROWS.customers}) id;
  ALTER TABLE customers ADD PRIMARY KEY (id);
  CREATE TABLE products AS SELECT id, 1 AS price, 0 AS sold FROM generate_series(1, ${ROWS.products}) id;
  ALTER TABLE products ADD PRIMARY KEY (id);
  CREATE TABLE orders (id bigserial PRIMARY KEY, customer_id int REFERENCES customers);
  CREATE TABLE receipts (id serial PRIMARY KEY, order_id int);
  CREATE TABLE charges (token text);
  CREATE INDEX charges_token ON charges (lower(token))`;
export const MANY_CHARGES = `INSERT INTO charges SELECT n FROM generate_series(1, ${ROWS.charges}) n`;

const ORDER = `WITH placed AS (INSERT INTO orders (customer_id) VALUES ($1) RETURNING id)
  INSERT INTO receipts (order_id) SELECT id FROM placed`;
const REQUESTS_PER_ORDER = 3;

export class SmallShop {
  /** 0 stops the traffic. */
  requestsPerS = 20;
  failed = 0;
  pool: Pool;
  readonly #config: PoolConfig;

  constructor(config: PoolConfig, end: AbortSignal) {
    this.#config = { max: 10, connectionTimeoutMillis: 5_000, application_name: 'web', ...config };
    this.pool = this.#newPool({});
    void this.#run(end);
  }

  /** Replaces the pool, as a new release of the application does. */
  async deploy(changes: PoolConfig): Promise<void> {
    const old = this.pool;
    this.pool = this.#newPool(changes);
    await old.end();
  }

  #newPool(changes: PoolConfig): Pool {
    // The request that uses a broken connection fails, and is counted there.
    return new Pool({ ...this.#config, ...changes })
      .on('error', () => undefined)
      .on('connect', (client) => client.on('error', () => undefined));
  }

  async #run(end: AbortSignal): Promise<void> {
    for (let count = 0; !end.aborted; count += 1) {
      if (this.requestsPerS > 0) this.#serve(count % REQUESTS_PER_ORDER === 0).catch(() => (this.failed += 1));
      await sleep(1_000 / (this.requestsPerS || 1));
    }
  }

  async #serve(isOrder: boolean): Promise<void> {
    const product = 1 + randomInt(ROWS.products);
    const customer = 1 + randomInt(ROWS.customers);
    const client = await this.pool.connect();
    try {
      await client.query('SELECT count(*) FROM charges WHERE lower(token) = $1', [customer]);
      if (isOrder) await client.query(ORDER, [customer]);
      const last = isOrder ? 'UPDATE products SET sold = sold + 1' : 'SELECT price FROM products';
      await client.query(`${last} WHERE id = $1`, [product]);
    } finally {
      client.release();
    }
  }
}
