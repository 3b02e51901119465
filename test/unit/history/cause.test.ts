// What the alert says about refused logins, errors and waiting requests.
import { expect, test } from 'vitest';
import { failed, succeeded } from '../../../src/core/basics/result.ts';
import type { LoadFinding, Rates, Series } from '../../../src/features/history/model.ts';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { PoolRefusals, poolRefusalsIn } from '../../../src/features/history/record/pool-refusals.ts';
import { explanationFor, type History, type Signs } from '../../../src/features/history/trouble/cause.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';

const NOTHING: Signs = { errors: {}, refusals: {}, messages: {}, isWaiting: false };

function history(waits: Series, ...kinds: readonly LoadFinding['kind'][]): History {
  const findings = kinds.map((kind) => ({ kind, summary: `[${kind}]`, hint: `(${kind})`, query: null }));
  return succeeded({ waits, findings, rates: { idle_in_transaction: 0 } as Rates });
}

function causeInLog(message: string, count = 10, prefix = 'shop@orders 10.0.0.5 '): string {
  const log = `2026-05-01 03:00:00.000 UTC [7] ${prefix}${message}\n`.repeat(count);
  return explanationFor({ ...NOTHING, ...errorsIn(entriesIn(log, 'stderr'), []) }, history({ CPU: 9 }, 'cpu')).cause;
}

test.each([
  ['FATAL:  password authentication failed for user "shop"', /shop to database orders from 10.0.0.5.*authentication/],
  [
    'FATAL:  no pg_hba.conf entry for host "fd00::5", user "shop", database "a b", no encryption',
    /a b from fd00::5.*rule/,
  ],
  ['FATAL:  permission denied for database "orders"', /CONNECT/],
  ['ERROR:  column "price" does not exist at character 8', /column "price" does not exist\.$/],
  [
    'ERROR:  cannot update table "t" because it does not have a replica identity and publishes updates',
    /replica identity/,
  ],
])('failures are explained by "%s", and not by the CPU', (message, cause) => {
  expect(causeInLog(message)).toMatch(cause);
});

test("the user of a refused login is known with PostgreSQL's default log_line_prefix", () => {
  expect(causeInLog('FATAL:  role "shop" is not permitted to log in', 1, '')).toContain(
    'logins of user shop: the user',
  );
});

test.each([
  ['ERROR:  invalid input syntax for type uuid: "secret"', 10],
  ['ERROR:  syntax error at or near "secret"', 10],
  ['ERROR:  the card secret has expired', 10],
  ['ERROR:  column "secret-9f3" does not exist', 10],
  ['ERROR:  column "secret" does not exist', 1],
])('the value in "%s" is not repeated', (message, count) => {
  expect(causeInLog(message, count)).not.toContain('secret');
});

test("PgBouncer's refusals count once, without unknown names and without other errors", () => {
  const log = [
    'LOG C-0x55d0: shop/shop@10.0.0.5:4711 closing because: SASL authentication failed (age=0s)',
    'WARNING C-0x55d0: shop/shop@10.0.0.5:4711 pooler error: SASL authentication failed',
    'WARNING C-0x55d0: shop/(nouser)@[fd00::5]:4712 pooler error: no such user',
    'WARNING C-0x55d0: shop/shop@10.0.0.5:4713 pooler error: query_wait_timeout',
    'WARNING C-0x55d0: shop/secret@10.0.0.11:4714 pooler error: SASL authentication failed',
  ].map((line) => `2026-05-01 03:00:00.000 UTC [7] ${line}\n`);
  expect(poolRefusalsIn(log.join(''), 'pg2', [{ key: 'shop\tshop' }])).toEqual({
    'shop\tshop\t10.0.0.5\tpassword\tpg2': 1,
    '\tshop\tfd00::5\tuser\tpg2': 1,
  });
});

test("a router's report counts once, and not at all if it was there before", () => {
  const report = { key: 'refusals/pg2', revision: 0, value: { version: 1, refusals: { shop: 3 } } };
  const refusals = new PoolRefusals({ keysOf: () => ({ get: () => undefined, list: () => [report] }) });
  for (const revision of [5, 5, 6, 6, 9]) {
    report.revision = revision;
    refusals.read();
  }
  expect([refusals.take(), refusals.take()]).toEqual([{ shop: 6 }, {}]);
});

test.each<[string, History, RegExp]>([
  ['a lock beside a busy CPU', history({ Lock: 9, CPU: 1 }, 'cpu', 'lock'), /^\[lock]$/],
  ['the CPU that they wait for', history({ CPU: 9 }, 'cpu'), /^\[cpu]$/],
  ['nothing if they do not wait for the CPU', history({ Other: 9 }, 'cpu', 'lag', 'errors'), /^The cause is unknown/],
  ['nothing if the causes are too small', history({ CPU: 9 }, 'unexplained', 'new'), /^The cause is unknown/],
  ['nothing without a history', failed('it failed'), /^The cause is unknown, because it failed/],
])('waiting requests are explained by %s', (_, found, cause) => {
  expect(explanationFor({ ...NOTHING, isWaiting: true }, found).cause).toMatch(cause);
});

test('timeouts get the remedy for what the requests waited for', () => {
  expect(explanationFor({ ...NOTHING, errors: { timeout: 9 } }, history({ Lock: 2 }, 'lock'))).toMatchObject({
    cause: 'They fail because a timeout expired. [lock]',
    hint: '(lock)',
  });
});

test('a client cannot supply text or an address with its user name', () => {
  const refusal = 'FATAL:  password authentication failed for user "shop" host "10.6.6.6"';
  expect(causeInLog(refusal)).toContain('from 10.0.0.5');
  const line = '[7] WARNING C-0x1: shop/shop@call-me:1 pooler error: no such user';
  expect(poolRefusalsIn(line, 'pg2', [{ key: 'shop\tshop' }])).toEqual({ 'shop\tshop\t\tuser\tpg2': 1 });
});

test('a frequent routine error does not hide a second one', () => {
  const { cause } = explanationFor({ ...NOTHING, errors: { constraint: 20, other: 10 } }, failed('it failed'));
  expect(cause).toMatch(/^They fail because .* Others fail with an error/);
});
