// When a statement or a login that regularly worked is reported as always failing.
import { expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { statementResults } from '../../../src/features/history/record/failing-statements.ts';
import { poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';
import { shapeOf } from '../../../src/features/history/shape.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import { TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import { Dice, HOUR, MINUTE } from '../../long/weeks/dice.ts';
import { Server } from '../../long/weeks/server.ts';
import { START } from '../../support/mock-history.ts';

const ORDER = { user: 'shop', text: 'order' };
const DUPLICATE = 'duplicate key value violates unique constraint "orders_pkey"';
const EVENTS: Record<string, (server: Server) => void> = {
  o: (server) => server.run(ORDER, 1, 1),
  O: (server) => server.run(ORDER, 20, 1),
  x: (server) => server.fail(ORDER, 1, 'permission denied for table orders'),
  X: (server) => server.fail(ORDER, 3, 'permission denied for table orders'),
  d: (server) => server.fail(ORDER, 1, DUPLICATE),
  D: (server) => server.fail(ORDER, 4, DUPLICATE),
  r: (server) => server.refuse({ user: 'shop', address: '10.0.0.5', cause: 'password', isDirect: true }, 1),
  b: (server) => [ORDER, { user: 'billing', text: 'invoice' }].forEach((statement) => server.run(statement, 20, 1)),
  n: (server) => {
    server.run(ORDER, 20, 1);
    server.refuse({ user: 'billing', address: '10.0.0.6', cause: 'unknown user' }, 20);
  },
};

/** Each event is followed by empty slices, up to `every`. `F` is a failover. Returns `!` for each event that ends with a warning. */
async function warnings(events: string, every: number) {
  const server = new Server(new Dice(1));
  let stored = undefined as JsonRecord | undefined;
  let at = START;
  let states = '';
  const newWatch = () =>
    new TroubleWatch({
      log: { log: () => undefined },
      explain: () => Promise.resolve({ cause: '' }),
      keys: {
        get: (key) => stored && { key, value: stored, revision: 1 },
        update: (_, change) => Promise.resolve(void (stored = change(stored))),
      },
    });
  let watch = newWatch();
  for (const event of events) {
    EVENTS[event]?.(server);
    if (event === 'F') {
      watch = newWatch();
      server.failOver();
    }
    for (let slice = 0; slice < every; slice += 1) {
      const recorded = server.record((at += SLICE_MS), (line) =>
        poolRefusalsIn(line, 'pg1', [{ key: 'billing\tshop' }]),
      );
      await watch.take(recorded.slice, recorded.activity);
    }
    states += watch.breakages?.length ? '!' : '.';
  }
  return { states, breakages: watch.breakages };
}

test.each([
  ['an hourly statement', HOUR, 'oooooxxxxo', '.......!!.'],
  ['a job that retries at once', 5 * MINUTE, 'oooooXXo', '......!.'],
  ['old code that fails for 20 s in a deploy', 1, 'OXXX'.padEnd(30), '.'.repeat(30)],
  ['a second outage', 2 * MINUTE, 'OxxxOxxx', '...!...!'],
  ['a failover in the outage', 2 * MINUTE, 'OxxxFxo', '...!!!.'],
  ['a statement that is no longer sent', 5 * MINUTE, 'OXX   ', '..!!..'],
  ['a new constraint', 2 * MINUTE, 'Oddd', '...!'],
  ['a usual error that now happens every time', MINUTE, 'OdODDDDD', '.......!'],
  ['a small site that is locked out', 3 * MINUTE, 'ooooorrrro', '.......!!.'],
  ['a person who mistypes a password and gives up', 1, 'ooooorrr'.padEnd(30), '.'.repeat(30)],
  ['a typo', MINUTE, 'xxxxxx', '......'],
  ['a migration of a minute', 1, 'OxxxxxxO          ', '..................'],
  ['a user who repeats a wrong input', HOUR, 'ODo', '...'],
  ['the usual duplicates', MINUTE, 'OdoddddodddddO', '..............'],
  ['a forgotten job', 2 * MINUTE, 'ooooorrrorrrrorrr', '.......!.........'],
])('%s', async (_, every, events, states) => {
  expect((await warnings(events, every)).states).toBe(states);
});

test('a login that is refused in a burst every hour gets one warning', async () => {
  const hour = 'rrr'.padEnd(60);
  expect((await warnings(`ooooo${hour.repeat(3)}${' '.repeat(120)}`, MINUTE)).states).toMatch(/^\.+!+\.+$/);
});

test('refusals between the bursts of a worker warn once, and again only when a burst is overdue', async () => {
  const burst = (pause: string) => 'O'.repeat(5 * MINUTE) + pause.padEnd(10 * MINUTE);
  const twice = (burst('').repeat(4) + burst('r'.repeat(8 * MINUTE))).repeat(2);
  expect((await warnings(twice, 1)).states).toMatch(/^\.+!+\.+$/);
  expect((await warnings(twice + burst('r'.repeat(25 * MINUTE)), 1)).states).toMatch(/^\.+!+\.+!+$/);
});

test('a young service that PgBouncer refuses without its name gets a warning', async () => {
  const { states, breakages } = await warnings(
    `${'O'.repeat(30 * MINUTE)}${'b'.repeat(MINUTE)}${'n'.repeat(3 * MINUTE)}`,
    1,
  );
  expect(states).toMatch(/^\.+!{4}$/);
  expect(breakages).toMatchObject([{ user: 'billing' }]);
});

test('the warning has the statement, the error and the remedy', async () => {
  expect((await warnings('Oxxx', MINUTE)).breakages).toMatchObject([
    { query: 'order', failures: 3, cause: expect.stringContaining('denied for table orders'), hint: /GRANT/ },
  ]);
});

function textsFor(recorded: string, statement: string): string[] {
  const variants = { keysOf: (shape: string) => (shape === shapeOf(recorded) ? ['1/shop'] : []) };
  const counter = { totalsOf: (keys: readonly string[]) => ({ calls: keys.length, newCalls: 0 }) };
  const { failures } = statementResults([{ statement, database: '', kind: 'other', message: '' }], variants, counter);
  return failures.map(({ text }) => text).filter(Boolean);
}

test.each([
  ['INSERT INTO t VALUES ($1, $2, $3, $4)', `-- add\nINSERT INTO t VALUES (E'a;b', true, NULL, -5);`],
  ['SELECT a - $1 FROM t WHERE b IS NOT NULL AND c IN ($2)', 'SELECT a - 1 FROM t WHERE b IS NOT NULL AND c IN (1, 2)'],
  ['UPDATE t SET "null" = $1', 'BEGIN; UPDATE t SET "null" = $1; COMMIT'],
])('a failure is matched with %s', (recorded, statement) => {
  expect(textsFor(recorded, statement)).toHaveLength(1);
});

test('the text of a statement that has never worked is not kept', () => {
  expect(textsFor('SELECT $1', 'SELECT secret')).toEqual([]);
});
