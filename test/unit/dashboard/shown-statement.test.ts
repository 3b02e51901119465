import { expect, test } from 'vitest';
import { shownLoad, shownStatement } from '../../../src/features/dashboard/state/shown-statement.ts';
import { withoutStatementSecrets } from '../../../src/features/monitor/secrets.ts';
import { reportOf } from '../../support/mock-history.ts';

test.each([
  [
    "update people set mail = 'a@b', age = 41 where id = $1 -- ann",
    'update people set mail = ?, age = ? where id = $1',
  ],
  ['alter table orders alter note set default 7', 'alter table orders alter note set default ?'],
  ['/* ann */ SET LOCAL app.tenant TO acme; lock people', 'SET LOCAL app.tenant TO ?; lock people'],
  ['begin;set app.mail="a;b", c', 'begin;set app.mail= ?'],
  ['alter role shop in database shop set app.tenant = acme', 'alter role shop in database shop set app.tenant = ?'],
  ['select $$apikey=a$$, $$card$$, $$more$$', 'select …'],
  ["select 1 /* apikey=a*/, '*/ card'", 'select ? …'],
  ["create role ann password 'x' valid until '2030-01-01'", 'create role ann password …'],
])('a viewer reads %j as %j', (statement, expected) => {
  const sent = withoutStatementSecrets(statement, []);
  expect(shownStatement(sent, 'viewer', 'all')).toBe(expected);
  expect(shownStatement(sent, 'operator', 'all')).toBe(sent);
});

test.each([
  ["insert into t values (9,'O'Brien','dave@example.com')", 'none', 'INSERT'],
  ['update t set a = 1; delete from t where mail = "ann"', 'first', 'update t set a = ?; DELETE'],
  ['alter table t add check (mail <> "ann")', 'first', 'ALTER TABLE'],
] as const)('of %j with %s parsed, a viewer reads %j', (statement, parsed, expected) => {
  expect(shownStatement(statement, 'viewer', parsed)).toBe(expected);
  expect(shownStatement(statement, 'operator', parsed)).toBe(statement);
});

test("a viewer reads a partial index's definition without its values", async () => {
  const indexes = ["people_card: btree (card) WHERE (mail = 'ann'::text)"];
  const tables = [{ name: 'people', rows: 1, dead_rows: 0, analyzed_at: null, indexes }];
  const step = { query_key: '1/shop', member: 'pg1', database: 'shop', explain: [], notes: [], tables };
  const report = { ...(await reportOf({ pg1: [] })), next_step: step };
  expect(shownLoad(report, 'viewer').next_step?.tables[0]?.indexes).toEqual([
    'people_card: btree (card) WHERE (mail = ?::text)',
  ]);
  expect(shownLoad(report, 'operator')).toEqual(report);
});
