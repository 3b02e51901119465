// GET, POST and DELETE /failsafe, and which members report failsafe mode as active.
import { describe, expect, test } from 'vitest';
import type { Answer } from '../../../src/api/http/answer.ts';
import { endpointFor } from '../../../src/api/contract.ts';
import { forgetBody, grantBody } from '../../../src/api/peers/failsafe-body.ts';
import { isReady } from '../../../src/api/status/probes.ts';
import { queryFrom } from '../../../src/api/http/query.ts';
import { Meter } from '../../../src/api/metrics/meter.ts';
import { situationOf } from '../../../src/api/status/situation.ts';
import { statusDocument } from '../../../src/api/status/status-document.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { configApi, FakeDesk } from './fake-runtime.ts';
import { aPrimary, aSnapshot, aStandby, aView, HELD, NOW_MS, type Told, TWO } from './snapshots.ts';

const MAP = '{"postgresql0":"http://127.0.0.1:38008/patroni"}';
const ASKED = { name: 'postgresql0', conn_url: 'postgres://x', api_url: 'http://x', slots: { postgresql1: 67393056 } };

async function ask(
  method: string,
  body: object = {},
  told: Told = { sql: aStandby() },
  runtimeApi = new FakeDesk(),
): Promise<Answer> {
  const endpoint = endpointFor(method, '/failsafe');
  if (endpoint === undefined) throw new Error('no such endpoint');
  const situation = situationOf(aSnapshot(told), NOW_MS);
  return endpoint.handle(
    { path: '/failsafe', query: queryFrom(''), body: { ...body } },
    { runtimeApi, scope: 'batman', name: 'postgresql1', configApi, meter: new Meter(), startedMs: 0, situation },
  );
}

describe('GET /failsafe', () => {
  test('returns the members as last read, even while etcd is unreachable', async () => {
    const lastCluster = { view: aView({ ...TWO, failsafe: MAP }), atMs: NOW_MS - 60_000 };
    const answer = await ask('GET', {}, { snapshot: { lastCluster } });
    expect(answer).toMatchObject({ status: 200, body: '{"postgresql0": "http://127.0.0.1:38008/patroni"}' });
  });

  test('returns a 502 page if the key is missing', async () => {
    const lastCluster = { view: aView(TWO), atMs: NOW_MS };
    expect(await ask('GET', {}, { snapshot: { lastCluster } })).toMatchObject({ status: 502 });
  });
});

describe('POST /failsafe', () => {
  test("Patroni's request gets Patroni's response and the WAL position", async () => {
    const runtimeApi = new FakeDesk();
    const answer = await ask('POST', ASKED, { sql: aStandby() }, runtimeApi);
    expect(answer).toMatchObject({ status: 200, body: 'Accepted', headers: { lsn: '67393056' } });
    expect(runtimeApi.asked).toEqual([
      {
        name: 'postgresql0',
        connUrl: 'postgres://x',
        apiUrl: 'http://x',
        slots: { postgresql1: lsn(67393056) },
        own: undefined,
      },
    ]);
  });

  test("Kornak's request has the recipient, the duration and the sequence number", async () => {
    const runtimeApi = new FakeDesk();
    const own = { scope: 'batman', to: 'postgresql1', grantMs: 3_000, term: 12, number: 7 };
    const request = { name: 'postgresql0', connUrl: 'c', apiUrl: 'a', slots: {}, own };
    expect(await ask('POST', grantBody(request), { sql: aStandby() }, runtimeApi)).toMatchObject({ status: 200 });
    expect(runtimeApi.asked).toEqual([request]);
  });

  test("a running primary returns 500 with Patroni's text", async () => {
    const runtimeApi = new FakeDesk();
    runtimeApi.given = { kind: 'refused', status: 500, why: 'Running as a leader' };
    expect(await ask('POST', ASKED, {}, runtimeApi)).toMatchObject({ status: 500, body: 'Running as a leader' });
  });

  test('returns a 502 page if failsafe mode is off', async () => {
    const runtimeApi = new FakeDesk();
    runtimeApi.given = { kind: 'refused', status: 502, why: 'failsafe_mode is off' };
    const answer = await ask('POST', ASKED, {}, runtimeApi);
    expect(answer.status).toBe(502);
    expect(answer.body).toContain('<!DOCTYPE html>');
  });

  test.each([
    ['no name', {}],
    ['a name that is none', { name: 7 }],
    ['a name without end', { name: 'x'.repeat(2_000) }],
    ['own fields that are none', { name: 'a', kornak: 'x' }],
    ['nobody asked', { name: 'a', kornak: { reign: 1, number: 1, promise_ms: 1 } }],
    ['no length', { name: 'a', kornak: { scope: 's', to: 'b', reign: 1, number: 1 } }],
    ['no order', { name: 'a', kornak: { scope: 's', to: 'b', promise_ms: 1 } }],
  ])('a body with %s is refused with the field name, and no grant is given', async (_, body) => {
    const runtimeApi = new FakeDesk();
    const answer = await ask('POST', body, {}, runtimeApi);
    expect(answer).toMatchObject({ status: 400 });
    expect(answer.body).toMatch(/name|kornak/);
    expect(runtimeApi.asked).toEqual([]);
  });

  test('requires the password, like all modifying requests', () => {
    expect(endpointFor('POST', '/failsafe')?.isUnsafe).toBe(true);
    expect(endpointFor('DELETE', '/failsafe')?.isUnsafe).toBe(true);
    expect(endpointFor('GET', '/failsafe')?.isUnsafe).toBe(false);
  });
});

test('DELETE /failsafe submits the withdrawal', async () => {
  const runtimeApi = new FakeDesk();
  const request = { name: 'postgresql0', scope: 'batman', to: 'postgresql1', term: 12, upTo: 9 };
  expect(await ask('DELETE', forgetBody(request), {}, runtimeApi)).toMatchObject({ status: 200 });
  expect(runtimeApi.asked).toEqual([request]);
  expect(await ask('DELETE', { name: 'x' }, {}, runtimeApi)).toMatchObject({ status: 400 });
});

describe('failsafe_mode_is_active', () => {
  const shown = (told: Told): unknown =>
    statusDocument(situationOf(aSnapshot(told), NOW_MS))['failsafe_mode_is_active'];
  const given = { kind: 'given', leader: 'postgresql0', connUrl: undefined, sinceMs: NOW_MS - 1_000 } as const;

  test('on a leader that runs on failsafe grants', () => {
    const lease = { ...HELD, failsafeSinceMs: NOW_MS - 1_000 };
    expect(shown({ sql: aPrimary(), lease })).toBe(true);
    expect(shown({ sql: aPrimary(), lease: HELD })).toBeUndefined();
  });

  test('on a replica with an active grant', () => {
    expect(shown({ sql: aStandby(), observation: { grant: { ...given, untilMs: NOW_MS + 1 } } })).toBe(true);
    expect(shown({ sql: aStandby(), observation: { grant: { ...given, untilMs: NOW_MS } } })).toBeUndefined();
  });

  test('a streaming replica without a leader position is ready in failsafe mode', () => {
    const ready = (untilMs: number): boolean =>
      isReady(
        situationOf(aSnapshot({ sql: aStandby(), observation: { grant: { ...given, untilMs } } }), NOW_MS),
        queryFrom(''),
      );
    expect([ready(NOW_MS + 1), ready(NOW_MS - 1)]).toEqual([true, false]);
  });
});
