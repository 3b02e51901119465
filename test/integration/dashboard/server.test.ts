// The dashboard's HTTP server, against a cluster in memory.
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { DASHBOARD_ERRORS } from '../../../src/errors/features/dashboard.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { mockUser, serveMock, sessionHeaders, withFeatures } from '../../support/mock-dashboard.ts';

const ALICE = mockUser('alice', 'operator', 'secret');
const VICTOR = mockUser('victor', 'viewer', 'secret');
const READS = [
  'session',
  'stream',
  'history',
  'load?last=60000',
  'growth',
  'config',
  'settings?member=pg1',
  'stats/queries?member=pg1',
];

function post(url: string, body: unknown, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(url, {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { 'Content-Type': 'application/json', ...headers },
  });
}

async function refusal(response: Promise<Response>): Promise<[number, string]> {
  const answer = await response;
  return [answer.status, ((await answer.json()) as { code: string }).code];
}

describe('without users', () => {
  test('nobody reads anything, also on loopback, and the login says what to set', async () => {
    const { url } = await serveMock(new MockCluster(), []);
    for (const path of READS) expect((await fetch(`${url}api/${path}`)).status).toBe(401);
    expect(await refusal(post(`${url}api/login`, { user: '', password: '' }))).toEqual([
      403,
      DASHBOARD_ERRORS.noUsers.code,
    ]);
  });

  test.each([
    ['db.test', 200],
    ['DB.test.', 200],
    ['localhost', 200],
    ['[::1]', 200],
    ['other.test', 421],
    ['localhost.other.test', 421],
  ])('the Host header %s gets status %d', async (host, status) => {
    const { url } = await serveMock(new MockCluster(), []);
    const [response] = (await once(get(url, { headers: { host: `${host}:8009` } }), 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(status);
  });
});

describe('with users', () => {
  test('no data is served before the login or after the logout', async () => {
    const { url } = await serveMock(withFeatures(new MockCluster()), [ALICE]);
    const headers = await sessionHeaders(url, 'alice');
    const statuses = (given: Record<string, string>) =>
      Promise.all(READS.map(async (path) => (await fetch(`${url}api/${path}`, { headers: given })).status));
    expect(await statuses({})).toEqual(READS.map(() => 401));
    expect(await statuses(headers)).toEqual(READS.map(() => 200));
    const stream = await fetch(`${url}api/stream`, { headers });
    await post(`${url}api/logout`, {}, headers);
    expect(await statuses(headers)).toEqual(READS.map(() => 401));
    await expect(stream.text()).rejects.toThrow('terminated');
  });

  test('a session follows a change of the role, and ends with a change of the password', async () => {
    const users = [ALICE];
    const { url } = await serveMock(new MockCluster(), users);
    const headers = await sessionHeaders(url, 'alice');
    users[0] = { ...ALICE, role: 'viewer' };
    expect(await refusal(post(`${url}api/plan`, { kind: 'pause' }, headers))).toEqual([
      403,
      DASHBOARD_ERRORS.viewerOnly.code,
    ]);
    users[0] = mockUser('alice', 'operator', 'another');
    expect((await fetch(`${url}api/session`, { headers })).status).toBe(401);
  });

  test.each<Record<string, string>>([
    { 'X-CSRF-Token': '' },
    { 'X-CSRF-Token': 'x'.repeat(43) },
    { Origin: 'http://127.0.0.1:1' },
    { Origin: 'null' },
    { 'Sec-Fetch-Site': 'same-site' },
    { 'Content-Type': 'text/plain' },
  ])('an action with %j is refused', async (override) => {
    const cluster = new MockCluster();
    const { url } = await serveMock(cluster, [ALICE]);
    const headers = { ...(await sessionHeaders(url, 'alice')), ...override };
    expect(await refusal(post(`${url}api/operations`, { kind: 'pause' }, headers))).toEqual([
      403,
      DASHBOARD_ERRORS.crossSite.code,
    ]);
    expect(cluster.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
  });

  test('after five wrong passwords, even the right one has to wait', async () => {
    const { url } = await serveMock(new MockCluster(), [ALICE]);
    const attempt = (password: string) => post(`${url}api/login`, { user: 'alice', password });
    const wrong = await Promise.all(Array.from({ length: 7 }, () => attempt('wrong')));
    expect(wrong.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([401, 401, 401, 401, 401, 429, 429]);
    expect(await refusal(attempt('secret'))).toEqual([429, DASHBOARD_ERRORS.tooManyLogins.code]);
  });

  test('an invalid or oversized request gets an error that says so', async () => {
    const { url } = await serveMock(new MockCluster(), [ALICE]);
    const headers = await sessionHeaders(url, 'alice');
    const plan = (body: unknown) => refusal(post(`${url}api/plan`, body, headers));
    expect(await plan({ kind: 'switchover' })).toEqual([400, DASHBOARD_ERRORS.invalidRequest.code]);
    expect(await plan([])).toEqual([400, DASHBOARD_ERRORS.invalidRequest.code]);
    expect(await plan({ kind: 'edit-config', yaml: '#'.repeat(300_000), revision: 1 })).toEqual([
      413,
      DASHBOARD_ERRORS.tooLarge.code,
    ]);
  });
});

test('the configuration is served without its secrets', async () => {
  const cluster = new MockCluster();
  cluster.config = {
    postgresql: { parameters: { archive_command: 'PGPASSWORD=hunter2 push %p', 'app.signing_key': 'hunter2' } },
  };
  const { url } = await serveMock(cluster, [VICTOR]);
  const headers = await sessionHeaders(url, 'victor');
  const text = await (await fetch(`${url}api/config`, { headers })).text();
  expect(text).toContain('archive_command');
  expect(text).not.toContain('hunter2');
});

test('many pages share one query', async () => {
  const cluster = withFeatures(new MockCluster());
  const { url } = await serveMock(cluster, [VICTOR]);
  const headers = await sessionHeaders(url, 'victor');
  await Promise.all(Array.from({ length: 20 }, () => fetch(`${url}api/stats/queries?member=pg1`, { headers })));
  expect(cluster.calls.filter((call) => call.url.endsWith('/stats/queries?sort=total'))).toHaveLength(1);
});

test('the front end is at most 150 KiB gzipped, and may load nothing from elsewhere', async () => {
  const { url } = await serveMock(new MockCluster(), []);
  const index = await fetch(url);
  expect(index.headers.get('content-security-policy')).toMatch(
    /^default-src 'none'; script-src 'self'; style-src 'self';/,
  );
  const html = await index.text();
  const files = [...html.matchAll(/(?:src|href)="(.+?)"/g)].map(([, path = '']) => new URL(path, url));
  expect(files.map(({ origin }) => `${origin}/`)).toEqual([url, url, url]);
  const responses = await Promise.all(files.map((file) => fetch(file)));
  expect(responses.map(({ headers }) => headers.get('content-encoding'))).toEqual(['gzip', 'gzip', 'gzip']);
  const bodies = [html, ...(await Promise.all(responses.map((response) => response.text())))];
  expect(bodies.reduce((sum, body) => sum + gzipSync(body).length, 0)).toBeLessThanOrEqual(150 * 1024);
});
