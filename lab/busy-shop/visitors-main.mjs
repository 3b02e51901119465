// The program behind visitors.ts. An input line is a time, and the answer lists the requests since then. "stop" waits for the last answers.
import { randomInt, randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';

const REQUESTS_PER_SECOND = 80;
const PRODUCTS_SHOWN = 40;
const REQUESTS_PER_ORDER = 4;
const CONNECTIONS = 30;
const TIMEOUT_MS = 10_000;
const BATCHES_PER_SECOND = 10;

const { host, ca, products, stock } = JSON.parse(process.argv[2]);
const requests = [];
const stopping = new AbortController();

function createPool(max) {
  const login = { host, port: 6432, database: 'shop', user: 'shop', ssl: { ca, host } };
  const timeouts = { connectionTimeoutMillis: TIMEOUT_MS, query_timeout: TIMEOUT_MS, idleTimeoutMillis: 0 };
  const created = new Pool({ ...login, ...timeouts, max, keepAlive: true, keepAliveInitialDelayMillis: 1_000 });
  return created.on('error', report);
}

function report(error) {
  process.stderr.write(`${error.message}\n`);
}

async function serve(pool) {
  const request = { wallMs: Date.now() };
  const isOrder = requests.push(request) % REQUESTS_PER_ORDER === 0;
  try {
    const shown = Array.from({ length: PRODUCTS_SHOWN }, () => 1 + randomInt(products));
    await pool.query('SELECT max(price) FROM products WHERE id = ANY ($1)', [shown]);
    if (isOrder) {
      const order = randomUUID();
      const startMs = performance.now();
      await pool.query('INSERT INTO writes VALUES ($1)', [order]).finally(() => {
        request.commitMs = performance.now() - startMs;
      });
      request.order = order;
    }
  } catch (error) {
    request.error = error.message;
  }
  request.waitMs = Date.now() - request.wallMs;
}

/** A request does not wait for earlier ones. */
async function sendRequests(pool) {
  const answers = [];
  for (let dueMs = performance.now(); !stopping.signal.aborted; dueMs += 1_000 / REQUESTS_PER_SECOND) {
    answers.push(serve(pool));
    await sleep(Math.max(0, dueMs - performance.now()));
  }
  await Promise.all(answers);
}

/** Cycles through the stock. Time lost in a pause is not made up, so the rate is never exceeded. */
async function updateStock(pool) {
  const batch = Math.round(stock.rowsPerSecond / BATCHES_PER_SECOND);
  for (let done = 0; !stopping.signal.aborted; done += batch) {
    const ids = Array.from({ length: batch }, (_, index) => 1 + ((done + index) % stock.rows));
    const update = pool.query('UPDATE stock SET price = price + 1 WHERE id = ANY ($1)', [ids]);
    await Promise.all([update.catch(report), sleep(1_000 / BATCHES_PER_SECOND)]);
  }
}

function withWaitSoFar(request) {
  return { waitMs: Date.now() - request.wallMs, ...request };
}

const shopPool = createPool(CONNECTIONS);
// An application that has run for a while has all its connections.
await Promise.all(Array.from({ length: CONNECTIONS }, () => shopPool.query('SELECT 1')));
const running = Promise.all([sendRequests(shopPool), stock && updateStock(createPool(1))]);
process.stdout.write('ok started\n');
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'stop') {
    stopping.abort();
    await running;
  }
  const listed = requests.filter(({ wallMs }) => line === 'stop' || wallMs >= Number(line));
  process.stdout.write(`ok ${JSON.stringify(listed.map(withWaitSoFar))}\n`);
}
process.exit(0);
