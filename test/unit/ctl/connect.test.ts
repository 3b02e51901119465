import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { DRIVER_NAMES } from '../../../src/client/connect/choices.ts';
import { clusterRecipe } from '../../../src/client/connect/cluster-recipe.ts';
import { recipeFor, type RecipeRequest } from '../../../src/client/connect/recipe.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { connectionLines } from '../../../src/setup/reconcile/connection-lines.ts';
import { endpointsFile, endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { specOf } from '../setup/fixtures.ts';
import { aSession, BATMAN, failure } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const PSQL = { driver: 'psql', mode: 'session' } as const;
const VIRTUAL_IP = 'proxy: {virtual_ip: 10.0.0.100, read_port: 6001}';

const recipe = (file: string, request: Partial<RecipeRequest> = {}) =>
  recipeFor(endpointsOf({ spec: specOf([1, 2, 3], file) }), { ...PSQL, ...request });

describe('the settings for an installed cluster', () => {
  it.each<[string, Partial<RecipeRequest>, RegExp]>([
    ['', {}, /@([\d.]+:5000,?){3}\/app\?sslmode=verify-full/],
    [VIRTUAL_IP, { mode: 'read-only' }, /@10.0.0.100:6001\//],
    [VIRTUAL_IP, { mode: 'pooled', hostList: true }, /@([\d.]+:6432,?){3}\//],
    ['proxy: {load_balancer: db.example, virtual_ip: 10.0.0.100}', { mode: 'pooled' }, /@db.example:6432\//],
    [VIRTUAL_IP, { localProxy: true, mode: 'read-only' }, /@127.0.0.1:6001\/app\?sslmode=verify-full/],
    ['', { localProxy: true, localPort: 7100, mode: 'pooled' }, /@127.0.0.1:7102\//],
    ['', { hosts: ['db.example', '[fd00::1]:7'] }, /@db.example:5000,\[fd00::1\]:7\//],
    ['proxy: {hosts: []}', {}, /@([\d.]+:5432,?){3}\/.*target_session_attrs=read-write/],
    ['databases: {a: {}, b: {owner: bob}}', { user: 'bob' }, /\/\/bob@.*\/b\?/],
    ['databases: {a: {}, b: {owner: bob}}', { database: 'b' }, /\/\/bob@.*\/b\?/],
  ])('follow "%s" and %j', (file, request, expected) => {
    expect(recipe(file, request).text).toMatch(expected);
  });

  it.each(['node-postgres', 'postgres.js', 'jdbc'] as const)('warn that %s needs one address', (driver) => {
    expect(recipe('', { driver }).warnings).toEqual([expect.stringContaining('virtual IP')]);
    expect(recipe(VIRTUAL_IP, { driver }).warnings).toEqual([]);
    expect(recipe('', { driver, localProxy: true }).warnings).toEqual([]);
  });

  it('say which drivers ignore the timeouts of a URL, unless a local proxy closes their connections', () => {
    expect(recipe(VIRTUAL_IP).warnings).toEqual([expect.stringMatching(/node-postgres and pgJDBC ignore.*LISTEN/)]);
    expect(recipe('', { localProxy: true }).warnings).toEqual([]);
  });

  it.each(DRIVER_NAMES)('for %s turn off or name the prepared statements that the pool lacks', (driver) => {
    const spec = specOf([1, 2, 3], VIRTUAL_IP);
    const [old, current] = ['1.18.0', '1.24.1'].map((version) => {
      const versions = new Map(spec.hosts.map(({ name }) => [name, new Map([['pgbouncer', version]])]));
      return recipeFor(endpointsOf({ spec, versions }), { driver, mode: 'pooled' });
    });
    const off =
      /"prepare_threshold": None|prepareThreshold=0|prepare: false|prepared_statements: false|name: undefined/;
    // Django prepares nothing unless it is asked to.
    if (driver !== 'django') expect([old?.text, old?.warnings].join()).toMatch(new RegExp(`${off.source}|1\\.21`));
    expect(current?.warnings.join()).not.toContain('1.21');
  });

  it('give a local proxy every proxy host, the preferred ones first', () => {
    const { haproxy } = recipe('', { localProxy: true, localPort: 7100, hosts: ['n3', '10.0.0.2'] });
    expect(haproxy).toMatch(/bind 127.0.0.1:7102.*10.0.0.3:6432.*10.0.0.2:6432.*10.0.0.1:6432/s);
    expect(() => recipe('', { localProxy: true, hosts: ['n4'] })).toThrow('not a proxy host');
  });

  it.each([
    [['1.24.1', '1.21.0'], '', false],
    [['1.24.1', '1.18.0'], '', true],
    [['1.24.1', '1.24.1'], 'proxy: {pgbouncer: {max_prepared_statements: 0}}', true],
    [[], '', true],
  ])('with PgBouncer %j and "%s" turn prepared statements off: %s', (installed, file, isOff) => {
    const spec = specOf([1, 2, 3], file);
    const versions = new Map(installed.map((text, at) => [spec.hosts[at]?.name ?? '', new Map([['pgbouncer', text]])]));
    const { text } = recipeFor(endpointsOf({ spec, versions }), { driver: 'jdbc', mode: 'pooled' });
    expect(text.includes('prepareThreshold=0')).toBe(isOff);
  });

  it.each([
    [['1.24.1', '1.22.0'], 'pooled', false],
    [['1.24.1', '1.21.0'], 'pooled', true],
    [[], 'pooled', true],
    [['1.18.0'], 'session', false],
  ] as const)('with PgBouncer %j in mode %s prevent a repeated SET: %s', (installed, mode, prevents) => {
    const spec = specOf([1, 2, 3]);
    const versions = new Map(installed.map((text, at) => [`n${at + 1}`, new Map([['pgbouncer', text]])]));
    for (const driver of ['jdbc', 'asyncpg'] as const) {
      const { text } = recipeFor(endpointsOf({ spec, versions }), { driver, mode });
      expect(/DateStyle|client_encoding/.test(text)).toBe(prevents);
    }
  });

  it('keep unusual names as text', () => {
    const name = String.raw`a b'"\@/?&#<%= é %>`;
    const request = { user: name, database: name, caFile: name };
    const { username, pathname, searchParams } = new URL(recipe(VIRTUAL_IP, request).text);
    expect([username, pathname.slice(1)].map(decodeURIComponent)).toEqual([name, name]);
    expect(searchParams.get('sslrootcert')).toBe(name);
    const { text } = recipe('', { ...request, driver: 'activerecord' });
    expect(parse(text)).toMatchObject({ production: { username: name, database: name, sslrootcert: name } });
    expect(text).not.toContain('<%');
  });

  it('are in the manual as setup prints them', async () => {
    const spec = specOf([1, 2, 3]);
    const hosts = spec.hosts.map((host, index) => ({ ...host, address: `10.20.0.1${index}` }));
    const endpoints = endpointsOf({ spec: { ...spec, name: 'saleor-cluster', hosts } });
    const printed = connectionLines(endpoints, '/root/saleor-cluster.secrets').join('\n');
    expect(await readFile(join(PACKAGE_ROOT, 'docs/install/install.md'), 'utf8')).toContain(printed);
  });
});

async function onHostWith(file: string, content: string, cluster = 'batman') {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-connect-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, file), content);
  const { dcs } = aSession({ clusters: { batman: BATMAN } });
  return clusterRecipe({ cluster, dcs }, PSQL, join(dir, 'endpoints.json'));
}

describe("a host's files", () => {
  it('give the addresses of their own cluster only, without etcd', async () => {
    const spec = specOf([1, 2, 3], VIRTUAL_IP);
    const { content } = endpointsFile({ spec });
    expect(await onHostWith('endpoints.json', content, spec.name)).toEqual(recipe(VIRTUAL_IP));
    expect((await onHostWith('endpoints.json', content)).text).not.toContain('10.0.0.100');
  });

  it('from an older setup give the members with TLS, and say how to get the proxies', async () => {
    const { text, warnings } = await onHostWith('setup.json', '{"version": 1, "cluster": "batman"}');
    expect(text).toMatch(/verify-full.*tls\/ca.crt&target_session_attrs=read-write/);
    expect(warnings[0]).toContain('setup apply');
  });

  it.each(['', '{"version": 2}'])('are refused if they hold "%s"', async (content) => {
    await expect(onHostWith('endpoints.json', content)).rejects.toMatchObject(failure(CTL_ERRORS.unreadableEndpoints));
  });
});

describe('kornakctl connect without setup', () => {
  it('prints only the URL to the standard output, and warns about TLS', async () => {
    const { code, session } = await runCtl(['connect', '--read-only']);
    expect(code).toBe(0);
    expect(session.terminal.text).toMatch(/^postgresql:\/\/postgres@\S+,\S+prefer-standby\S+$/);
    expect(session.terminal.talkLines.join('\n')).toContain('--ca-file');
  });

  it('uses the given proxies', async () => {
    const { session } = await runCtl(['connect', '--json', '--pooled', '--host', 'a:1, b:2', '--host', 'c:3']);
    const text = expect.stringContaining('@a:1,b:2,c:3/') as string;
    expect(JSON.parse(session.terminal.text)).toMatchObject({ mode: 'pooled', text });
  });

  it.each([
    [['--pooled'], CTL_ERRORS.noKnownPool.code],
    [['--driver', 'node-postgres'], CTL_ERRORS.driverNeedsProxy.code],
    [['--host', 'proxy'], CTL_ERRORS.invalidProxy.code],
    [['--host', 'a&b:5000'], CTL_ERRORS.invalidProxy.code],
    [['--local-proxy'], CTL_ERRORS.noHealthUrls.code],
    [['--local-port', '65534'], 'from 1 to 65533'],
    [['--driver', 'odbc'], 'activerecord'],
    [['--pooled', '--read-only'], 'cannot be used with'],
    [['--user', ''], 'must not be empty'],
  ])('refuses %j', async (flags, expected) => {
    const { code, session } = await runCtl(['connect', ...flags]);
    expect([code === 0, session.terminal.text]).toEqual([false, '']);
    expect(session.terminal.talkLines.join('\n')).toContain(expected);
  });
});
