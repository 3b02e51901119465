import { expect, test } from 'vitest';
import { shownStatement } from '../../../src/features/dashboard/state/shown-statement.ts';
import { withoutStatementSecrets } from '../../../src/features/monitor/secrets.ts';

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
  expect(shownStatement(sent, 'viewer')).toBe(expected);
  expect(shownStatement(sent, 'operator')).toBe(sent);
});
