// Whom the REST API admits if the member's file has no protection of its own. Requests are made up, so they can come from any address.
import type { IncomingMessage } from 'node:http';
import { describe, expect, test } from 'vitest';
import { CONTRACT, endpointFor } from '../../../src/api/contract.ts';
import type { ApiSettings } from '../../../src/api/api-settings.ts';
import { Admission } from '../../../src/api/http/admission.ts';
import type { JsonObject } from '../../../src/api/http/request-body.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import type { Snapshot } from '../../../src/core/model/snapshot.ts';
import { FakeDesk } from './fake-runtime.ts';
import { aSnapshot, aView, NOW_MS } from './snapshots.ts';

const OWN = 'login1-aaaa';
const PEER = '192.0.2.2';
const NEIGHBOR = '192.0.2.9';
const GRANT = { name: 'b', api_url: `http://${PEER}:8008/patroni` };

const loginOf = (password: string) => ({ username: 'kornak', password: new Redacted(password) });

function memberKey(host: string, can: readonly string[] | undefined): string {
  return JSON.stringify({ api_url: `http://${host}:8008/patroni`, kornak: can && { protocol: 1, can } });
}

/** `peer` has the capabilities of the other member. It is undefined for Patroni, and null if its key has expired. */
function snapshotWith(peer: readonly string[] | undefined | null): Snapshot {
  const view = aView({
    'members/a': memberKey('192.0.2.1', [OWN]),
    ...(peer !== null && { 'members/b': memberKey(PEER, peer) }),
    failsafe: JSON.stringify({ a: 'http://192.0.2.1:8008/patroni', b: GRANT.api_url }),
  });
  const { observation, ...rest } = aSnapshot({ name: 'a', view });
  return { ...rest, observation: { ...observation, self: { ...observation.self, loginFingerprint: OWN } } };
}

class Clocked extends FakeDesk {
  timeMs = NOW_MS;

  override nowMs(): number {
    return this.timeMs;
  }
}

interface Caller {
  readonly from: string;
  readonly password?: string;
  readonly body?: JsonObject;
}

function memberWith(snapshots: readonly Snapshot[], change: Partial<ApiSettings> = {}) {
  const runtime = new Clocked();
  const settings = { listen: { host: '', port: 0 }, defaultLogins: [loginOf('derived')], ...change };
  const admission = new Admission(runtime, settings);
  for (const snapshot of snapshots) runtime.show(snapshot);
  async function status(route: string, { from, password, body = {} }: Caller): Promise<number> {
    const [method = '', path = ''] = route.split(' ');
    const headers = password === undefined ? {} : { authorization: `Basic ${btoa(`kornak:${password}`)}` };
    const request = { headers, socket: { remoteAddress: from } } as IncomingMessage;
    const denial = await admission.denial(request, endpointFor(method, path) ?? expect.unreachable());
    return denial === undefined || denial.unless?.(body) === true ? 200 : denial.answer.status;
  }
  const changeLogin = (password: string): void =>
    admission.reconfigure({ ...settings, defaultLogins: [loginOf(password)] });
  return { runtime, status, changeLogin };
}

const GUARDED = CONTRACT.filter(({ isUnsafe }) => isUnsafe).map(({ method, path }) => `${method} ${path}`);

describe('when all members send the same login', () => {
  const { status } = memberWith([snapshotWith([OWN])]);

  test.each(GUARDED)('%s needs it', async (route) => {
    expect(await status(route, { from: NEIGHBOR, password: 'derived' })).toBe(200);
    expect(await status(route, { from: NEIGHBOR, body: GRANT })).toBe(401);
    expect(await status(route, { from: NEIGHBOR, password: '', body: GRANT })).toBe(401);
    for (const from of [PEER, '127.0.0.1'])
      expect(await status(route, { from, body: GRANT })).toBe(route === 'POST /reload' ? 200 : 401);
  });

  test('the expired key of a member changes nothing', async () => {
    const { status: later } = memberWith([snapshotWith([OWN]), snapshotWith(null)]);
    expect(await later('POST /failsafe', { from: NEIGHBOR, body: GRANT })).toBe(401);
  });

  test("without etcd, the members' hosts may ask for a grant, because their login may have changed", async () => {
    const known = snapshotWith([OWN]);
    const outage = { ...known, observation: { ...known.observation, cluster: unknown('no answer') } };
    const { status: without } = memberWith([known, outage]);
    expect(await without('POST /failsafe', { from: PEER, password: 'new', body: GRANT })).toBe(200);
    expect(await without('POST /failsafe', { from: NEIGHBOR, body: GRANT })).toBe(401);
    expect(await without('PATCH /config', { from: PEER })).toBe(401);
  });
});

describe.each([
  ['Patroni', undefined],
  ['a member with a protection of its own', []],
  ['a member with other passwords', ['login1-bbbb']],
])('beside %s', (_, can) => {
  const { status } = memberWith([snapshotWith(can)]);

  test("the members' hosts are admitted, and a neighbor is not", async () => {
    for (const from of [PEER, `::ffff:${PEER}`, '127.0.0.1', '::1'])
      expect(await status('POST /restart', { from, password: 'other' })).toBe(200);
    expect(await status('POST /restart', { from: NEIGHBOR })).toBe(401);
  });

  test('its failsafe requests and heartbeats are admitted from behind NAT', async () => {
    for (const route of ['POST /failsafe', 'DELETE /failsafe', 'GET /kornak/heartbeat'])
      expect(await status(route, { from: NEIGHBOR, body: GRANT })).toBe(200);
    expect(await status('POST /failsafe', { from: NEIGHBOR, body: { ...GRANT, name: 'x' } })).toBe(401);
  });

  test('it keeps failsafe mode after its key has expired, and nothing else', async () => {
    const { status: later } = memberWith([snapshotWith(can), snapshotWith(null)]);
    expect(await later('POST /failsafe', { from: NEIGHBOR, body: GRANT })).toBe(200);
    expect(await later('POST /restart', { from: PEER })).toBe(401);
  });

  test('the API closes when that member sends the login too', async () => {
    const { status: later } = memberWith([snapshotWith(can), snapshotWith([OWN])]);
    expect(await later('POST /restart', { from: PEER })).toBe(401);
  });
});

test('an agent that has started without etcd admits any failsafe request, and nothing else', async () => {
  const { status } = memberWith([aSnapshot({ name: 'a' })]);
  expect(await status('POST /failsafe', { from: NEIGHBOR, body: GRANT })).toBe(200);
  expect(await status('PATCH /config', { from: '127.0.0.1' })).toBe(401);
});

test("without any password, only the members' hosts are admitted", async () => {
  const { status } = memberWith([snapshotWith([])], { defaultLogins: [] });
  expect(await status('PATCH /config', { from: PEER })).toBe(200);
  expect(await status('PATCH /config', { from: NEIGHBOR })).toBe(401);
});

test('each earlier login lasts ten minutes', async () => {
  const { runtime, status, changeLogin } = memberWith([snapshotWith([OWN])]);
  const statuses = () =>
    Promise.all(
      ['derived', 'second', 'third'].map((password) => status('POST /restart', { from: NEIGHBOR, password })),
    );
  changeLogin('second');
  runtime.timeMs += 300_000;
  changeLogin('third');
  expect(await statuses()).toEqual([200, 200, 200]);
  runtime.timeMs += 300_000;
  changeLogin('third');
  expect(await statuses()).toEqual([401, 200, 200]);
});

test("a file's own protection replaces the default", async () => {
  const listed = memberWith([snapshotWith([OWN])], { allowlist: [NEIGHBOR] });
  expect(await listed.status('POST /restart', { from: NEIGHBOR })).toBe(200);
  expect(await listed.status('POST /restart', { from: PEER, password: 'derived' })).toBe(403);
  const own = memberWith([snapshotWith(undefined)], { authentication: loginOf('own') });
  for (const route of ['POST /reload', 'POST /failsafe'])
    expect(await own.status(route, { from: PEER, password: 'derived', body: GRANT })).toBe(401);
});
