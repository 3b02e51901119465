import { expect, test } from 'vitest';
import { haproxyConfig, type HaproxyOptions, serverName } from '../../../src/features/routing/haproxy/config.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { authFileLine, passwordInAuthFile, pgbouncerConfig } from '../../../src/features/routing/pgbouncer/config.ts';
import { repointed } from '../../../src/features/routing/pgbouncer/databases-file.ts';
import { member, view } from '../../support/core-builders.ts';

const refusal = (code: string) =>
  expect.objectContaining({ problem: expect.objectContaining({ code }) as unknown }) as unknown;

test('members with addresses that could break a configuration are left out', () => {
  const members = [
    member('v6', { connUrl: 'postgres://[::1]/postgres', apiUrl: 'https://[::1]/patroni' }),
    member('semicolon', { connUrl: 'postgres://a;b:5432/postgres' }),
    member('silent', { apiUrl: undefined }),
  ];
  expect(routedMembers(view({ members }))).toEqual([
    { name: 'v6', postgres: { host: '::1', port: 5432 }, api: { host: '::1', port: 443, isTls: true } },
  ]);
});

test('unusual member names become distinct server names', () => {
  const names = ['a b', 'a;b', 'a_b', 'узел', 'a\nb'].map(serverName);
  expect(new Set(names).size).toBe(5);
  for (const name of names) expect(name).toMatch(/^[\w.-]+$/);
});

test.each<[Partial<HaproxyOptions>, string]>([
  [{ readPort: 5000 }, 'KN0403'],
  [{ bind: 'a b' }, 'KN0402'],
  [{ socket: '/run/x\nuser root' }, 'KN0401'],
])('HAProxy options %j are refused', (options, code) => {
  expect(() => haproxyConfig({ scope: 'demo', members: [], ...options })).toThrow(refusal(code));
});

test('PgBouncer connects through HAProxy unless it includes a file', () => {
  expect(pgbouncerConfig({ scope: 'demo' })).toContain('* = host=127.0.0.1 port=5000\n');
  const direct = pgbouncerConfig({ scope: 'demo', databasesFile: '/etc/db.ini' });
  expect(direct).toContain('%include /etc/db.ini\n');
  expect(direct).not.toContain('host=');
});

test('verifying the server needs a CA file', () => {
  expect(() => pgbouncerConfig({ scope: 'demo', serverSslMode: 'verify-ca' })).toThrow(refusal('KN0404'));
});

test('a password is read back from the authentication file', () => {
  expect(passwordInAuthFile(`"other" "x"\n${authFileLine('a"b c')}`)).toBe('a"b c');
  expect(passwordInAuthFile(`;${authFileLine('old')}`)).toBeUndefined();
});

test('repointing changes only the hosts and ports of databases', () => {
  const before = `[databases]\n; app = host=x\n"my db" = port = 1 connect_query='set host=''x''' host=old\n* =\n[users]\nu = pool_mode=session\n`;
  expect(repointed(before, { host: 'new', port: 2 })).toEqual({
    names: ['my db', '*'],
    text: `[databases]\n; app = host=x\n"my db" = host=new port=2 connect_query='set host=''x'''\n* =host=new port=2\n[users]\nu = pool_mode=session\n`,
  });
});

test.each([
  [undefined, false],
  ['1.9.0', false],
  ['1.20.1', false],
  ['1.21', true],
  ['1.22.0-1build4', true],
  ['2.0.0', true],
])('PgBouncer %s gets the setting for prepared statements: %s', (version, expected) => {
  expect(/^max_prepared_statements = 200$/m.test(pgbouncerConfig({ scope: 'demo', version }))).toBe(expected);
});
