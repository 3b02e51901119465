import { expect, test } from 'vitest';
import { lockedOut } from '../../../src/postgres/jobs/trial/locked-out.ts';

const WHO = {
  localHost: 'localhost',
  database: 'postgres',
  superuser: { username: 'boss' },
  replication: { username: 'copy' },
};
const STREAMS = 'hostssl replication copy 192.0.2.0/24 md5';

test.each([
  'host all all all md5',
  'host postgres +admins ::1/128 md5',
  'host all a,boss 0.0.0.0/0 md5',
  'host all all samehost md5',
  'include more.conf',
])('%s may let the agent in', (line) => {
  expect(lockedOut([line, STREAMS], WHO)).toBeUndefined();
});

test.each([
  'local all all peer',
  'host app all all md5',
  'host all app all md5',
  'host all all 192.0.2.0/24 md5',
  'host all all all reject',
  '# host all all all md5',
])('%s locks the agent out', (line) => {
  expect(lockedOut([line, STREAMS], WHO)).toBe('pg_hba: no line allows the agent to connect as boss at localhost');
});

test('the database keyword all does not match replication connections', () => {
  expect(lockedOut(['local all all peer', 'host all all all md5'], { ...WHO, usesSocket: true })).toBe(
    'pg_hba: no line allows replication connections for copy',
  );
});
