import { expect, test } from 'vitest';
import { logRepeatedFailure } from '../../../src/features/host/problem-of.ts';
import { SqlFailure } from '../../../src/postgres/access/base/sql-failure.ts';

const ended = new SqlFailure('terminating connection due to administrator command', '57P01');
const refused = new SqlFailure('the database system is shutting down', '57P03');
const bug = new SqlFailure('column "pid" does not exist', '42703');

function levelsAfter(...errors) {
  const levels = [];
  const log = { log: (level) => levels.push(level) };
  let previous;
  for (const error of errors) previous = logRepeatedFailure(log, 'locks', error, previous);
  return levels;
}

test('periodic work that meets a stopping server logs one line, and no error', () => {
  expect(levelsAfter(ended, refused, refused)).toEqual(['INFO']);
});

test('a stopping server does not hide the error that follows it', () => {
  expect(levelsAfter(refused, bug, bug)).toEqual(['INFO', 'ERROR']);
});
