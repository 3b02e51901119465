// The listener of a real agent: each line of the contract, and then whatever somebody without the password can send.
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CONTRACT, endpointFor, HEALTH_CHECK } from '../../../src/api/contract.ts';
import { answersOf } from '../../../src/api/openapi/document.ts';
import { clusterSchema, statusSchema } from '../../../src/api/openapi/schemas.ts';
import { holdingOf, witnessedCommand } from '../../support/holding.ts';
import { PASSWORDS, prepareCluster, type TestCluster, type TestMember } from '../../support/kornak-cluster.ts';
import { exchanged, randomRequests, requestText } from '../../support/random-requests.ts';
import { answers } from '../../support/sync-cluster.ts';

const KNOWN = [`Authorization: Basic ${btoa(`admin:${PASSWORDS.rewind}`)}`];
const [JSON_TYPE, TEXT, PAGE] = ['application/json', 'text/html', 'text/html;charset=utf-8'];
const GUARDED = CONTRACT.filter(({ isUnsafe }) => isUnsafe);

let cluster: TestCluster;
let member: TestMember;

beforeAll(async () => {
  cluster = await prepareCluster({ members: ['a'], command: () => witnessedCommand });
  member = cluster.member('a');
  await member.edit({
    restapi: {
      authentication: { username: 'admin', password: PASSWORDS.rewind },
      http_extra_headers: { 'X-Ours': 'yes' },
    },
  });
  member.start();
  await cluster.primary(60_000);
  for (const path of ['/primary', '/failsafe']) await answers(member, path, 200);
});
afterAll(() => cluster.stop());

const sent = (request: string) => exchanged(member.apiPort, request);
const statusOf = (answer: string) => Number(answer.slice(9, 12));
const reign = async () => [member.exitCode, await member.sql('select pg_postmaster_start_time()')];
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
  ['GET /patroni', '', 200, JSON_TYPE, /"patroni": {"version": "4.1.4", "scope": "demo", "name": "a"}/],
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
  ['POST /sigterm', '', 202, TEXT, /^shutdown scheduled$/],
  ['POST /citus', '{"type":"after_promote"}', 200, TEXT, /^OK$/],
  ['POST /mpp', '{"type":"after_promote"}', 200, TEXT, /^OK$/],
  ['GET /kornak/config', '', 200, JSON_TYPE, /"key": "scope", "value": "demo"/],
  ['POST /kornak/trial', '{"ttl":30}', 200, JSON_TYPE, /"outcome": "passed"/],
  ['POST /kornak/bootstrap', '', 409, TEXT, /\w/],
  ['GET /kornak/divergence', '', 200, JSON_TYPE, /^{"divergences": \[]}$/],
  ['DELETE /kornak/divergence/x', '', 404, TEXT, /no divergence x/],
  ['GET /kornak/recovery', '', 200, JSON_TYPE, /"scope": "demo"/],
  ['GET /kornak/explain', '', 200, JSON_TYPE, /"lease_left_ms": \d/],
];

test.for(LINES)('%s %s: %i', async ([line, body, status, type, text]) => {
  const [method = '', path = ''] = line.split(' ');
  const [head = '', said] = (await sent(requestText(method, path, body, KNOWN))).split('\r\n\r\n');
  expect([statusOf(head), /Content-Type: (\S+)/.exec(head)?.[1], said]).toEqual([
    status,
    type,
    expect.stringMatching(text),
  ]);
  expect(head).toContain('X-Ours: yes');
  expect(answersOf(endpointFor(method, path) ?? HEALTH_CHECK)).toHaveProperty(String(status));
});

test('those were all, but for the stream of heartbeats', () => {
  const untried = CONTRACT.filter(({ method, path }) => !LINES.some(([line]) => line.startsWith(`${method} ${path}`)));
  expect(untried.map(({ path }) => path)).toEqual(['/kornak/heartbeat']);
});

test.each([
  ['/patroni', statusSchema],
  ['/cluster', clusterSchema],
])('%s is as OpenAPI has it', async (path, schema) => {
  const { json } = await member.api(path);
  // Parsing drops the fields that the schema lacks.
  expect(schema.parse(json)).toEqual(json);
});

test('whatever is no GET wants the password, by any spelling of its path', async () => {
  expect(CONTRACT.filter(({ method, isUnsafe }) => method !== 'GET' && !isUnsafe)).toEqual([]);
  for (const { method, path } of GUARDED)
    for (const spelled of [path, `${path}/../health`, `${path}?/health`, `http://x${path}`])
      for (const headers of [[], [`Authorization: Basic ${btoa('admin:')}`]])
        expect(await sent(requestText(method, spelled, '{"pause":true}', headers))).toMatch(
          /^HTTP\/1.1 401 [^]*Basic realm="Patroni"/,
        );
  expect(await member.log()).toMatch(/is denied: not authenticated.*127\.0\.0\.1/);
});

test.each([
  ['a body of two MiB', 413, `PUT /config HTTP/1.1\r\nHost: x\r\n${KNOWN[0]}\r\nContent-Length: 2097152\r\n\r\n{`],
  [
    'a body without an end',
    411,
    `PUT /config HTTP/1.1\r\nHost: x\r\n${KNOWN[0]}\r\nTransfer-Encoding: chunked\r\n\r\nffffff\r\n{`,
  ],
  ['a body nested deep', 400, requestText('PATCH', '/config', `${'{"a":'.repeat(9_000)}1${'}'.repeat(9_000)}`, KNOWN)],
  ['a flood of headers', 431, requestText('GET', '/', '', Array<string>(1_500).fill('X-More: 0123456789'))],
])('%s: %i', async (_, status, request) => expect(statusOf(await sent(request))).toBe(status));

test('nonsense from who has the password is refused, and its audit stays small', async () => {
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
        statusOf(await sent(requestText('POST', path, JSON.stringify({ ...body, role: 'replica' }), KNOWN))),
      ).toBeGreaterThanOrEqual(400);
  expect(await member.log()).not.toContain('API request failed');
  expect((await cluster.storeDump()).match(/"user":"admin"/g)?.length).toBeLessThan(70);
});

test('silent, slow and pipelining clients keep nobody from a health check, and cost no lease', async () => {
  const before = await reign();
  const openings = ['', 'GET / HTTP/1.1\r\nX: ', 'GET /kornak/explain HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(1_500)];
  const sockets = Array.from({ length: 450 }, (_, at) => {
    const socket = connect({ port: member.apiPort, host: '127.0.0.1', localAddress: '127.0.0.2' });
    socket
      .on('error', () => undefined)
      .resume()
      .write(openings[at % openings.length] ?? '');
    return socket;
  });
  const checks = new Set<number>();
  const left = async () => {
    checks.add(statusOf(await sent(requestText('OPTIONS', '/'))));
    return sockets.filter(({ destroyed }) => !destroyed).length;
  };
  await expect.poll(left, { timeout: 60_000 }).toBe(0);
  expect([[...checks], await reign()]).toEqual([[200], before]);
});

test('10,000 random requests: refusals and reads, no secret, no restart, and nothing is left of them', async () => {
  const [before, held] = [await reign(), await holdingOf(member)];
  const requests = randomRequests(10_000, 5);
  const statuses = new Set<number>();
  const client = async () => {
    for (let request = requests.pop(); request !== undefined; request = requests.pop()) {
      const answer = await sent(request);
      statuses.add(statusOf(answer));
      if (answer.includes('s3cret') || (statusOf(answer) === 200 && !/^(GET|HEAD|OPTIONS) /.test(request)))
        throw new Error(`${request}\n${answer}`);
    }
  };
  await Promise.all(Array.from({ length: 8 }, client));
  expect([...statuses].filter((status) => ![0, 200, 400, 401, 404, 408, 417, 501, 502, 503].includes(status))).toEqual(
    [],
  );
  expect([...statuses]).toEqual(expect.arrayContaining([200, 400, 401, 501, 503]));
  expect(await reign()).toEqual(before);
  const grown = async () => {
    const { heapMiB, descriptors } = await holdingOf(member);
    return {
      heap: heapMiB > held.heapMiB * 1.15,
      sockets: Number(descriptors['socket']) > Number(held.descriptors['socket']) + 1,
    };
  };
  await expect.poll(grown, { timeout: 60_000, interval: 1_000 }).toEqual({ heap: false, sockets: false });
});

test('SIGUSR1 opens no debugger', async () => {
  member.signal('SIGUSR1');
  await holdingOf(member);
  expect(await member.log()).not.toMatch(/Debugger|inspector/);
});
