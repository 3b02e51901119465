import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { IMPORT_ERRORS } from '../../../src/errors/features/import.ts';
import { readSource } from '../../../src/features/import/source/defaults.ts';
import {
  sourceFiles,
  sourcePlace,
  sourceText,
  splitPassword,
  startupSettings,
} from '../../../src/features/import/source/url.ts';

test('reads an encoded URL, and separates its password', () => {
  const source = splitPassword('postgresql://a%40b:s%2Fecret@[::1]/my%20shop?sslmode=require');
  expect(source).toEqual({ url: 'postgresql://a%40b@[::1]/my%20shop?sslmode=require', password: 's/ecret' });
  expect(sourcePlace(source)).toMatchObject({
    host: '::1',
    port: 5432,
    database: 'my shop',
    login: { username: 'a@b', options: { sslmode: 'require' } },
  });
  expect(splitPassword('postgres://a@localhost/b?password=secret')).toEqual({
    url: 'postgresql://a@localhost/b',
    password: 'secret',
  });
});

test.each([
  ' "postgres://a:secret@localhost/b?sslmode=require&connect_timeout=5&schema=public" ',
  'jdbc:postgresql://localhost/b?user=a&password=secret&ssl=true&ApplicationName=shop',
  'postgresql+psycopg://a:secret@localhost/b?sslmode=require',
  'DATABASE_URL=postgres://a:secret@localhost/b?sslmode=require',
  'export DATABASE_URL="host=localhost user=a password=secret sslmode=require"\r\n',
  "psql 'postgres://a:secret@localhost/b?sslmode=require&gssencmode=disable&options=endpoint%3Dx'",
  "host = localhost\n user='a' password=wrong password=secret requiressl=1 sslcert=''",
])('accepts the pasted %s', (url) => {
  const { login } = sourcePlace({ url });
  expect([login.username, login.password?.reveal(), login.options]).toEqual(['a', 'secret', { sslmode: 'require' }]);
});

test.each([
  'postgres://a:secret@localhost/b?pgbouncer=true',
  'host=localhost password=secret',
  'mysql://a:secret@localhost/b',
  'postgres://a:secret@/b',
  "host=localhost user=a password='secret",
  'host=localhost user=a password=my secret',
  'host=localhost user=a port=1,2',
  'PGPASSWORD=secret psql -h localhost',
  '',
  'postgres://a:secret@localhost:port/b',
  'postgres://a:12/secret@localhost/b',
  'postgres://a:secret%@localhost/b',
  'postgres://a:secret%00@localhost/b',
  'postgres://a:x@y/secret@localhost/b',
  'postgres://a@localhost/b?password=x&secret=y',
  'postgres://a@localhost/b?sslpassword=secret',
  'postgres://a@localhost/b?gssencmode=require',
  'postgres://a@localhost/b?secret',
  'postgres://a@localhost/b?sslmode=secret',
])('refuses %s without repeating it', (url) => {
  const problem = expect.objectContaining({
    code: IMPORT_ERRORS.invalidUrl.code,
    message: expect.not.stringContaining('secret'),
  });
  expect(() => sourcePlace({ url })).toThrow(expect.objectContaining({ problem }));
});

test.each([
  ['postgres://a@localhost/b?password=x+y', 'x+y'],
  ['jdbc:postgresql://localhost/b?user=a&password=x+y', 'x y'],
  ['postgres://a:x#y?z:[@localhost/b', 'x#y?z:['],
  ['postgres://a:x@y@localhost/b?application_name=c@d', 'x@y'],
  [String.raw`host=localhost user=a dbname=b password='x \'y\\%'`, "x 'y\\%"],
  ["host=localhost user=a password=x'y= dbname=b", "x'y="],
])('finds the password in %s', (url, password) => {
  expect(splitPassword(url)).toEqual({ url: 'postgresql://a@localhost/b', password });
  expect(sourceText({ url })).toBe('localhost/b');
});

test.each([
  ['postgres://a@localhost', { database: 'a' }],
  ['postgres:///b?host=::1&port=7&user=a&dbname=c', { host: '::1', port: 7, database: 'c' }],
  ['postgres://a@%2Frun%2Fold/b', { host: '/run/old' }],
  ['hostaddr=127.0.0.2 user=a', { host: '127.0.0.2' }],
  ['postgres://a@localhost,[::1]:7/b', { host: 'localhost,::1', login: { options: { port: '5432,7' } } }],
])('finds the server in %s', (url, place) => {
  expect(sourcePlace(splitPassword(url))).toMatchObject(place);
});

test('keeps files and settings, also in a URL that 0.6.0 stored', () => {
  const source = splitPassword(
    String.raw`host=localhost user=a sslrootcert=/a+b sslkey=/k options='-c search_path=x,\\ y --lock-timeout=1s'`,
  );
  expect(sourceFiles(source)).toEqual(['/a+b', '/k']);
  expect(startupSettings(source)).toEqual([
    { name: 'search_path', value: 'x, y' },
    { name: 'lock_timeout', value: '1s' },
  ]);
  expect(sourceFiles({ url: 'postgis://a@localhost/b?sslrootcert=%2Fmy+ca' })).toEqual(['/my ca']);
});

test('completes a string from the service file, the environment and the password file', async () => {
  const HOME = mkdtempSync(`${tmpdir()}/kornak-source-`);
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  writeFileSync(
    `${HOME}/.pg_service.conf`,
    '[older]\nport=1\n[old]\n#port=2\nhost=localhost\ndbname=b\n\n[new]\nport=3\n',
  );
  writeFileSync(`${HOME}/.pgpass`, 'localhost:7:c:a:secret\n', { mode: 0o600 });
  const env = { HOME, PGSYSCONFDIR: HOME, PGHOST: '127.0.0.2', PGPORT: '7', USER: 'a' };
  expect(await readSource('service=old dbname=c', env)).toEqual({
    url: 'postgresql://a@localhost:7/c',
    password: 'secret',
  });
  expect(await readSource('shop', env)).toEqual({ url: 'postgresql://a@127.0.0.2:7/shop' });
  expect(await readSource('postgres://a@localhost/c', env)).toEqual({ url: 'postgresql://a@localhost/c' });
  const verifying = { ...env, PGSSLMODE: 'verify-full', PGSSLROOTCERT: 'system' };
  expect((await readSource('postgres://a@localhost/c', verifying)).url).toMatch(/verify-full&sslrootcert=system$/);
  expect((await readSource('postgres://a@localhost/c?ssl=true', { ...env, PGSSLMODE: 'disable' })).url).toMatch(
    /require$/,
  );
  await expect(readSource('service=typo', env)).rejects.toMatchObject({
    problem: { code: IMPORT_ERRORS.invalidUrl.code },
  });
});
