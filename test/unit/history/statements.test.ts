import { expect, test } from 'vitest';
import type { Query } from '../../../src/features/feature.ts';
import { explainSql, parameterized } from '../../../src/features/history/explain/explain-sql.ts';
import { tableNamesIn } from '../../../src/features/history/explain/table-names.ts';
import { ENTRY_BYTES } from '../../../src/features/history/record/differences.ts';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { StatementCounter } from '../../../src/features/history/record/statements.ts';
import { storedText } from '../../../src/features/history/record/stored-text.ts';
import { Variants } from '../../../src/features/history/record/variants.ts';
import { shapeOf } from '../../../src/features/history/shape.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';
import { queryUsage } from '../../support/mock-history.ts';

test.each([
  ['select from t where a in ($1) limit $2', "select from t\nwhere a in ($1,$2, $3) /* it's a comment */ limit $4;"],
  ['select from t where a in ($1 /*, ... */)', "select from t where a in (1, 'it''s', 2.5) -- why"],
  ['select from t where (a, b) IN (($1, $2))', 'select from t where (a, b) IN (($1, $2), ($3, $4))'],
  ['select from t where a = any(ARRAY[$1::uuid])', 'select from t where a = any(ARRAY[$1::uuid, $2::uuid])'],
  ['insert into t values ($1, now()) returning id', 'insert into t values ($1, now()), (DEFAULT, now()) returning id'],
  ['select from t where (a = $1 AND b = $2)', 'select from t where (a = $1 AND b = $2) OR (a = $3 AND b = $4)'],
])('%s is a variant of %s, also after it was stored', (one, other) => {
  expect([shapeOf(other), shapeOf(storedText(other, 200, 'all'))]).toEqual([shapeOf(one), shapeOf(one)]);
});

test.each([
  ['select from t1 where a = $1', 'select from t2 where a = $1'],
  ['select from "t 1"', 'select from "t 2"'],
  ['select from t where a in ($1)', 'select from t where a not in ($1)'],
  ['select from t where a in ($1, b)', 'select from t where a in ($1, c)'],
  ['select f($1)', 'select f($1, $2)'],
  ['insert into t values ($1)', 'insert into t values ($1, $2)'],
  ['select from t where a is null', 'select from t where a is true'],
])('%s is no variant of %s', (one, other) => {
  expect(shapeOf(one)).not.toBe(shapeOf(other));
});

test('variants are added up with one that has never finished, but not with those of another database', () => {
  const variants = new Variants();
  const texts = { '1/shop': 'in ($1)', '2/shop': 'in ($1, $2)', '3/blog': 'in ($1)' };
  variants.learn(Object.entries(texts).map(([key, text]) => ({ key, text, shape: shapeOf(text), is_own: false })));
  const queries = [queryUsage('1', 1, 1), queryUsage('2', 2, 1), { ...queryUsage('3', 4, 1), key: '3/blog' }];
  const running = { ...queryUsage('4', 0, 0), waits: { IO: 1_000 } };
  expect(variants.merged([...queries, running], new Map([['4/shop', 'in (7, 8, 9)']]))).toMatchObject([
    { key: '1/shop', calls: 3, waits: { IO: 1_000 } },
    { key: '3/blog', calls: 4 },
  ]);
  expect([1, 2, 3].map((id) => variants.isSingle(id))).toEqual([false, false, true]);
});

test('a reset in the middle of a reading does not count the old totals again', async () => {
  const reading = (calls: number, reset: string) => {
    const entry = Buffer.alloc(ENTRY_BYTES);
    entry.writeDoubleBE(calls, 16);
    return { totals: entry.toString('base64'), reset };
  };
  const readings = [reading(900, 'monday'), reading(910, 'now'), reading(2, 'now')];
  const query: Query = (text) =>
    Promise.resolve([
      text.includes('pg_extension') ? { schema: 'public', minor: 10, names: {} } : (readings.shift() ?? {}),
    ]);
  const counter = new StatementCounter();
  await counter.read(query, 0, () => false);
  expect((await counter.read(query, 10_000, () => false))?.queries).toMatchObject([{ calls: 2 }]);
});

test.each([
  ['select a from t where b in ($1 /*, ... */) limit $601', 'select a from t where b in ($1) limit $2'],
  ['select a + $3 from t where b = $7 group by a + $3', 'select a + $1 from t where b = $2 group by a + $1'],
  ['select from t where tags ? ? and a <> ? limit ?', 'select from t where tags ? $1 and a <> $2 limit $3'],
  [
    "select '1'::numeric(9, 2) from t where at > interval $1 order by 1",
    'select $1::numeric(9, 2) from t where at > $2::interval order by 1',
  ],
  ['select "a?", "$1", a$1 from t', 'select "a?", "$1", a$1 from t'],
  ['select a::varchar(?), b from t group by ?, ? limit ?;', 'select a::varchar, b from t group by 1, 2 limit $1'],
  ['select from t where a = any (array[$2 /*, ... */])', 'select from t where a = any ($1)'],
  ['select ?; DROP TABLE', undefined],
  ['select a, b ... from t', undefined],
  ["select 'cut", undefined],
  ['select 1 \\! ls', undefined],
  ['select "\x15commit\x0f" from t', undefined],
  ['select a[1:"DBNAME"], a[b:USER], "c:d"::text from t', 'select a[$1: "DBNAME"], a[b: USER], "c:d"::text from t'],
  ['VACUUM', undefined],
])('%s is explained as %s', (text, query) => {
  expect(parameterized(text)).toBe(query);
});

test('the EXPLAIN fits the version of PostgreSQL', () => {
  const lines = (version: number) =>
    explainSql('select $1, $2, $1', { version, role: '"App"', schemas: [] }).join('\n');
  expect(lines(160_000)).toBe(
    'BEGIN READ ONLY; SET LOCAL ROLE "App";\nEXPLAIN (GENERIC_PLAN) select $1, $2, $1;\nROLLBACK;',
  );
  expect(lines(150_000)).toMatch(/force_generic_plan[^]*PREPARE[^]*EXECUTE slow_query\(NULL, NULL\)/);
});

test('there is no EXPLAIN with a name that a terminal would take for keystrokes', () => {
  expect(explainSql('select', { version: 160_000, role: '"\x15"', schemas: [] })).toEqual([]);
  expect(explainSql('select', { version: 160_000, role: undefined, schemas: ['"\x1b[201~"'] })).toEqual([]);
});

test('the tables of a query are found after each keyword and comma', () => {
  const names = tableNamesIn(
    'select from Orders o, sales."It""ems" as i join stock using (id) where exists (select from only x)',
  );
  expect(names).toEqual(
    expect.arrayContaining([
      { schema: null, name: 'orders' },
      { schema: 'sales', name: 'It"ems' },
      { schema: null, name: 'stock' },
      { schema: null, name: 'x' },
    ]),
  );
});

test('errors are counted by kind', () => {
  const log = [
    'ERROR:  nextval: reached maximum value of sequence "orders_id_seq" (2147483647)',
    "STATEMENT:  insert into orders values ('secret')",
    'ERROR:  current transaction is aborted, commands ignored until end of transaction block',
    'STATEMENT:  select 1',
    'ERROR:  column "secret" does not exist',
    'STATEMENT:  select from orders where card = "secret"',
    'ERROR:  permission denied for table orders',
    'STATEMENT:  select from orders; select from users where password = "secret"',
    'FATAL:  sorry, too many clients already',
    'FATAL:  remaining connection slots are reserved for non-replication superuser connections',
    'LOG:  server process (PID 77) was terminated by signal 9: Killed',
    'LOG:  duration: 1200 ms  statement: select ERROR:  deadlock detected',
  ].map((line) => `2026-05-01 03:00:00.000 UTC [7] shop@shop ${line}`);
  expect(errorsIn(entriesIn(log.join('\n'), 'stderr'), []).errors).toEqual({
    range: 1,
    schema: 1,
    permission: 1,
    connections: 2,
    crash: 1,
  });
});
