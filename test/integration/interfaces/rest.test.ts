// The REST API of a real agent: every endpoint, then authentication and malformed requests.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CONTRACT, endpointFor, HEALTH_CHECK } from '../../../src/api/contract.ts';
import { answersOf, documentedRoutes } from '../../../src/api/openapi/document.ts';
import { clusterSchema, statusSchema } from '../../../src/api/openapi/schemas.ts';
import { holdingOf } from '../../support/holding.ts';
import type { TestCluster, TestMember } from '../../support/kornak-cluster.ts';
import { exchanged, requestText } from '../../support/random-requests.ts';
import { AUTHENTICATED, shareRestMember, statusOf } from './rest-rig.ts';

const JSON_TYPE = 'application/json';
const TEXT = 'text/html';
const PAGE = 'text/html;charset=utf-8';
const GUARDED = CONTRACT.filter(({ isUnsafe }) => isUnsafe);

let cluster: TestCluster;
let member: TestMember;

shareRestMember((created) => {
  cluster = created;
  member = cluster.member('a');
});

const sent = (request: string) => exchanged(member.apiPort, request);
const LATER = '"2100-01-01T00:00:00+00:00"';

const LINES: readonly (readonly [string, string, number, string | undefined, RegExp])[] = [
  [
    'GET /',
    '',
    200,
    JSON_TYPE,
    /^{"state": "running", "postmaster_start_time": "[\d-]+ [\d:.+-]+", "role": "primary", /,
  ],
  ['OPTIONS /', '', 200, undefined, /^$/],
  ['HEAD /patroni', '', 503, undefined, /^$/],
  ['GET /nonexist', '', 503, JSON_TYPE, /"role": "primary"/],
  ['GET /patroni', '', 200, JSON_TYPE, /"patroni": {"version": "5.0.0", "scope": "demo", "name": "a"}/],
  ['GET /cluster', '', 200, JSON_TYPE, /^{"members": \[{"name": "a", "role": "leader", .*"scope": "demo"}$/],
  ['GET /history', '', 200, JSON_TYPE, /^\[]$/],
  ['GET /metrics', '', 200, 'text/plain', /^patroni_primary{scope="demo",name="a"} 1$/m],
  ['GET /liveness', '', 200, undefined, /^$/],
  ['GET /readiness', '', 200, undefined, /^$/],
  ['GET /failsafe', '', 200, JSON_TYPE, /^{"a": "http:.*\/patroni"}$/],
  ['GET /config', '', 200, JSON_TYPE, /"ttl": 30/],
  ['PATCH /config', '{"mine":1}', 200, JSON_TYPE, /"ttl": 30.*"mine": 1/],
  ['PUT /config', '{"ttl":30}', 200, JSON_TYPE, /^{"ttl": 30}$/],
  ['POST /failsafe', '{"name":1}', 400, PAGE, /name/],
  ['DELETE /failsafe', '{"name":1}', 400, PAGE, /Error code: 400/],
  [
    'POST /switchover',
    '{"leader":"a"}',
    412,
    TEXT,
    /^switchover is not possible: cluster does not have members except leader$/,
  ],
  ['POST /failover', '{"candidate":"x"}', 412, TEXT, /^candidate does not exists$/],
  ['DELETE /switchover', '', 404, TEXT, /^no switchover is scheduled$/],
  ['POST /restart', '{"role":"replica"}', 503, TEXT, /^restart conditions are not satisfied$/],
  ['POST /restart', `{"schedule":${LATER}}`, 202, TEXT, /^Restart scheduled$/],
  ['POST /restart', `{"schedule":${LATER}}`, 409, TEXT, /^Another restart is already scheduled$/],
  ['DELETE /restart', '', 200, TEXT, /^scheduled restart deleted$/],
  ['POST /reinitialize', '', 503, TEXT, /^I am the leader, can not reinitialize$/],
  ['POST /reload', '', 202, TEXT, /^reload scheduled$/],
  ['POST /wakeup', '', 200, TEXT, /^OK$/],
  ['POST /sigterm', '', 202, TEXT, /^shutdown scheduled$/],
  ['POST /citus', '{"type":"after_promote"}', 200, TEXT, /^OK$/],
  ['POST /mpp', '{"type":"after_promote"}', 200, TEXT, /^OK$/],
  ['GET /kornak/config', '', 200, JSON_TYPE, /"key": "scope", "value": "demo"/],
  ['POST /kornak/trial', '{"ttl":30}', 200, JSON_TYPE, /"outcome": "passed"/],
  ['POST /kornak/bootstrap', '', 409, TEXT, /\w/],
  ['POST /kornak/reinitialize-check', '', 200, JSON_TYPE, /"obstacle": null/],
  ['GET /kornak/divergence', '', 200, JSON_TYPE, /^{"divergences": \[]}$/],
  ['DELETE /kornak/divergence/x', '', 404, TEXT, /record x does not exist/],
  ['GET /kornak/recovery', '', 200, JSON_TYPE, /"scope": "demo"/],
  ['GET /kornak/explain', '', 200, JSON_TYPE, /"lease_left_ms": \d/],
  ['GET /kornak/cluster-switch', '', 200, JSON_TYPE, /"revision": 0/],
  ['GET /kornak/logins', '', 200, JSON_TYPE, /^{"refused_logins": \[]}$/],
  ['GET /kornak/source', '', 200, JSON_TYPE, /^\[]$/],
  ['GET /kornak/recent-log', '', 200, JSON_TYPE, /"at_ms": ?\d/],
];

test.for(LINES)('%s %s: %i', async ([line, body, status, type, text]) => {
  const [method = '', path = ''] = line.split(' ');
  if (path === '/restart') {
    // These lines depend on whether a restart is scheduled.
    await sent(requestText('DELETE', path, '', AUTHENTICATED));
    if (status === 409 || method === 'DELETE')
      await sent(requestText('POST', path, `{"schedule":${LATER}}`, AUTHENTICATED));
  }
  const [head = '', output] = (await sent(requestText(method, path, body, AUTHENTICATED))).split('\r\n\r\n');
  expect([statusOf(head), /Content-Type: (\S+)/.exec(head)?.[1], output]).toEqual([
    status,
    type,
    expect.stringMatching(text),
  ]);
  expect(head).toContain('X-Ours: yes');
  const endpoint = endpointFor(method, path) ?? HEALTH_CHECK;
  const routes = endpoint === HEALTH_CHECK ? [endpoint] : documentedRoutes(endpoint);
  expect(routes.flatMap((route) => Object.keys(answersOf(route)))).toContain(String(status));
});

test('the cases above cover every endpoint except the heartbeat stream', () => {
  const untried = CONTRACT.filter(({ method, path }) => !LINES.some(([line]) => line.startsWith(`${method} ${path}`)));
  expect(untried.map(({ path }) => path)).toEqual(['/kornak/heartbeat']);
});

test.each([
  ['/patroni', statusSchema],
  ['/cluster', clusterSchema],
])('%s matches its OpenAPI schema', async (path, schema) => {
  const { json } = await member.api(path);
  // Parsing drops the fields that the schema lacks.
  expect(schema.parse(json)).toEqual(json);
});

test('every method except GET requires the password, however the path is spelled', async () => {
  expect(CONTRACT.filter(({ method, isUnsafe }) => method !== 'GET' && !isUnsafe)).toEqual([]);
  for (const { method, path } of GUARDED)
    for (const spelled of [path, `${path}/../health`, `${path}?/health`, `http://x${path}`])
      for (const headers of [[], [`Authorization: Basic ${btoa('admin:')}`]])
        expect(await sent(requestText(method, spelled, '{"pause":true}', headers))).toMatch(
          /^HTTP\/1.1 401 [^]*Basic realm="Patroni"/,
        );
  expect(await member.log()).toMatch(/was denied: not authenticated.*127\.0\.0\.1/);
});

test.each([
  [
    'a body of two MiB',
    413,
    `PUT /config HTTP/1.1\r\nHost: x\r\n${AUTHENTICATED[0]}\r\nContent-Length: 2097152\r\n\r\n{`,
  ],
  [
    'a body without an end',
    411,
    `PUT /config HTTP/1.1\r\nHost: x\r\n${AUTHENTICATED[0]}\r\nTransfer-Encoding: chunked\r\n\r\nffffff\r\n{`,
  ],
  [
    'a body nested deep',
    400,
    requestText('PATCH', '/config', `${'{"a":'.repeat(9_000)}1${'}'.repeat(9_000)}`, AUTHENTICATED),
  ],
  ['a flood of headers', 431, requestText('GET', '/', '', Array<string>(1_500).fill('X-More: 0123456789'))],
])('%s: %i', async (_, status, request) => expect(statusOf(await sent(request))).toBe(status));

test('invalid authenticated requests are refused, and the audit log stays small', async () => {
  const names = fc.constantFrom(
    'leader',
    'candidate',
    'scheduled_at',
    'schedule',
    'timeout',
    'force',
    'name',
    'slots',
    '__proto__',
  );
  for (const body of fc.sample(fc.dictionary(names, fc.jsonValue()), { numRuns: 100, seed: 1 }))
    for (const path of ['/switchover', '/failover', '/restart', '/reinitialize', '/failsafe'])
      expect(
        statusOf(await sent(requestText('POST', path, JSON.stringify({ ...body, role: 'replica' }), AUTHENTICATED))),
      ).toBeGreaterThanOrEqual(400);
  expect(await member.log()).not.toContain('API request failed');
  expect((await cluster.storeDump()).match(/"user":"admin"/g)?.length).toBeLessThan(70);
});

test('SIGUSR1 opens no debugger', async () => {
  member.signal('SIGUSR1');
  await holdingOf(member);
  expect(await member.log()).not.toMatch(/Debugger|inspector/);
});
