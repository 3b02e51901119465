import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { defaultPassword, withDefaultOptions } from '../../../src/system/libpq-defaults.ts';

const QUERY = { host: 'db1', port: 5432, databases: ['postgres'], username: 'admin' };

let home: string;
beforeEach(() => void (home = mkdtempSync(join(tmpdir(), 'home-'))));
afterEach(() => rmSync(home, { recursive: true }));

function write(text: string, name = '.pgpass', mode = 0o600): string {
  writeFileSync(join(home, name), text, { mode });
  return join(home, name);
}

test.each([
  ['wildcards', '*:*:*:*:a', 'db1', 'a'],
  [
    'the first match',
    'db2:*:*:*:a\n*:1:*:*:b\n*:*:app:*:c\n*:*:*:bob:d\ndb1:5432:postgres:admin:e\n*:*:*:*:f',
    'db1',
    'e',
  ],
  ['comments, short lines and CRLF', '#*:*:*:*:a\r\n\r\n*:*:*\r\n*:*:*:*:b \r\n', 'db1', 'b '],
  ['escapes', String.raw`fd00\:\:1:*:*:*:a\:b\\c:ignored`, 'fd00::1', String.raw`a:b\c`],
  ['an escaped star', String.raw`\*:*:*:*:a`, 'db1', undefined],
  ['localhost for a socket', 'localhost:*:*:*:a', '/run/postgresql', 'a'],
  ['localhost for the loopback address', 'localhost:*:*:*:a', '127.0.0.1', 'a'],
  ['localhost for another host', 'localhost:*:*:*:a', 'db1', undefined],
])('~/.pgpass: %s', async (_, text, host, password) => {
  write(text);
  expect((await defaultPassword({ ...QUERY, host }, { HOME: home })).password).toBe(password);
});

test('PGPASSWORD comes before PGPASSFILE, which replaces ~/.pgpass', async () => {
  write('*:*:*:*:home');
  const env = { HOME: home, PGPASSFILE: write('*:*:*:*:named', 'other') };
  expect(await defaultPassword(QUERY, env)).toEqual({ password: 'named' });
  expect(await defaultPassword(QUERY, { ...env, PGPASSWORD: 'variable' })).toEqual({ password: 'variable' });
});

test('a file that others can read is ignored, with the reason', async () => {
  const path = write('*:*:*:*:secret', '.pgpass', 0o640);
  expect(await defaultPassword(QUERY, { HOME: home })).toEqual({
    why: `password file ${path} has group or world access; run chmod 600 on it`,
  });
});

test('TLS options come from the environment unless they are configured', () => {
  const login = { username: 'admin', options: { sslcert: '/own.crt' } };
  expect(withDefaultOptions(login, { PGSSLCERT: '/other.crt', PGSSLROOTCERT: 'system', PGSSLKEY: '' }).options).toEqual(
    {
      sslcert: '/own.crt',
      sslrootcert: 'system',
      sslmode: 'verify-full',
    },
  );
});
