// The leader's side of a pause, and the HAProxy routers' decision about logins, on keys in memory.
import { setImmediate as settle } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { ROUTING_ERRORS } from '../../../src/errors/features/routing.ts';
import type { FeatureContext } from '../../../src/features/feature.ts';
import { ClientHold } from '../../../src/features/routing/client-hold.ts';
import { LoginHold } from '../../../src/features/routing/haproxy/login-hold.ts';
import { currentHold, currentNotice, proxyId } from '../../../src/features/routing/records.ts';
import type { ProxyKind, ProxyReport } from '../../../src/features/routing/status.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { leaderKey, view } from '../../support/core-builders.ts';

const led = view({ leader: leaderKey('a', 10) });

function setUp() {
  const stored = new Map<string, JsonRecord>();
  const listeners: (() => void)[] = [];
  const time = { nowMs: 0 };
  const warned = [];
  const keys = {
    list: (prefix: string) =>
      [...stored].flatMap(([key, value]) => (key.startsWith(prefix) ? { key, value, revision: 1 } : [])),
    hold(key: string, value: JsonRecord) {
      stored.set(key, value);
      return Promise.resolve({ release: () => stored.delete(key) });
    },
  };
  const hold = new ClientHold({
    name: 'a',
    keys,
    clock: { ...PROCESS_CLOCK, bootMs: () => time.nowMs, after: () => () => undefined },
    signal: new AbortController().signal,
    cluster: () => ({ view: led }),
    settings: () => ({ drainTimeoutMs: 5_000, pauseTimeoutMs: 30_000, onDrainTimeout: 'cancel' }),
    onChange: (listener: () => void) => listeners.push(listener),
    publish: ({ problem }) => warned.push(problem.code),
    log: { log: () => undefined },
  } as unknown as FeatureContext<'routing'>);
  onTestFinished(() => hold.end());
  const report = (kind: ProxyKind, router: string, fields: ProxyReport) => {
    const identity = { kind, router, address: 'socket' };
    for (const folder of ['online', 'proxies'])
      stored.set(`${folder}/${proxyId(identity)}`, { version: 1, ...identity, ...fields });
    for (const listener of listeners) listener();
    return settle();
  };
  const begin = async (includesLogins = true, forceAfterMs?: number) => {
    const result = hold.begin({ includesLogins, forceAfterMs });
    await settle();
    return { id: currentNotice(keys) ?? '', outcome: () => Promise.race([result, settle()]) };
  };
  return { keys, hold, time, report, begin, warned };
}

test('clients are held once every router is prepared, and the stop waits until logins are held too', async () => {
  const { keys, report, begin } = setUp();
  for (const kind of ['haproxy', 'pgbouncer'] as const) await report(kind, 'p', { preparedFor: '' });
  const { id, outcome } = await begin();
  await report('haproxy', 'p', { preparedFor: id });
  expect(currentHold(keys)).toBeUndefined();
  await report('pgbouncer', 'p', { preparedFor: id, hold: { id, state: 'paused' } });
  expect(await outcome()).toBeUndefined();
  await report('haproxy', 'p', { preparedFor: id, holdsLoginsFor: id });
  expect(await outcome()).toEqual(['PgBouncer on p']);
});

test("held clients wait for an older release's PgBouncer, but not for a frozen router", async () => {
  const { time, report, begin } = setUp();
  for (const kind of ['haproxy', 'pgbouncer'] as const) await report(kind, 'frozen', { preparedFor: '' });
  await report('pgbouncer', 'old', {});
  const { id, outcome } = await begin();
  time.nowMs = 15_000;
  await report('haproxy', 'old', {});
  expect(await outcome()).toBeUndefined();
  await report('pgbouncer', 'old', { hold: { id, state: 'paused' } });
  expect(await outcome()).toEqual(['PgBouncer on old']);
});

test('a request that is withdrawn during the notice holds no client', async () => {
  const { keys, hold, report, begin } = setUp();
  await report('pgbouncer', 'p', { preparedFor: '' });
  const { id, outcome } = await begin();
  await hold.end();
  await report('pgbouncer', 'p', { preparedFor: id });
  expect([await outcome(), currentNotice(keys), currentHold(keys)]).toEqual([[], undefined, undefined]);
});

test('logins wait neither for a long transaction, nor for a stop that does not come', async () => {
  const { keys, report, begin } = setUp();
  const logins = new LoginHold();
  const { id } = await begin();
  expect(logins.next(keys, led, 0)).toBe('hold');
  await report('pgbouncer', 'p', { hold: { id, state: 'draining' } });
  expect(logins.next(keys, led, 300)).toBe('release');
  await report('pgbouncer', 'p', { hold: { id, state: 'paused' } });
  expect([4_000, 7_000].map((nowMs) => logins.next(keys, led, nowMs))).toEqual(['hold', undefined]);
});

test('logins wait only if the request says so', async () => {
  const { keys, begin } = setUp();
  await begin(false);
  expect(new LoginHold().next(keys, led, 0)).toBeUndefined();
});

test('a slow router gets more time to prepare, while no client is held', async () => {
  const { keys, time, report, begin, warned } = setUp();
  await report('pgbouncer', 'slow', { preparedFor: '' });
  const { id, outcome } = await begin(false);
  time.nowMs = 9_000;
  await report('haproxy', 'other', {});
  expect(currentHold(keys)).toBeUndefined();
  await report('pgbouncer', 'slow', { preparedFor: id, hold: { id, state: 'paused' } });
  expect([await outcome(), warned]).toEqual([['PgBouncer on slow'], []]);
});

const NO_RESUMER = ROUTING_ERRORS.resumerFailed({ detail: 'it ended with SIGKILL' });
const failed = (id, problem = NO_RESUMER) => ({ preparedFor: id, hold: { id, state: 'failed' }, problem });

test.each([
  ['succeeds', (id) => ({ preparedFor: id, hold: { id, state: 'paused' } }), ['PgBouncer on p'], []],
  ['fails too, which is reported', failed, [], [ROUTING_ERRORS.notPaused.code]],
])('a pause that fails gets one more attempt, which %s', async (_, answer, paused, codes) => {
  const { keys, report, begin, warned } = setUp();
  await report('pgbouncer', 'p', { preparedFor: '' });
  const { id, outcome } = await begin(false);
  await report('pgbouncer', 'p', failed(id));
  expect([await outcome(), currentHold(keys)]).toEqual([undefined, undefined]);
  await report('pgbouncer', 'p', answer(currentNotice(keys)));
  expect([await outcome(), warned]).toEqual([paused, codes]);
});

test.each([
  ['PgBouncer is down', ROUTING_ERRORS.consoleUnreachable({ address: 'a', detail: 'refused' }), undefined, 0],
  ['the stop is forced', NO_RESUMER, 20_000, 0],
  ['the agent would not wait for it', NO_RESUMER, undefined, 14_000],
])('there is no second attempt if %s', async (_, problem, forceAfterMs, nowMs) => {
  const { time, report, begin, warned } = setUp();
  await report('pgbouncer', 'p', { preparedFor: '' });
  const { id, outcome } = await begin(false, forceAfterMs);
  time.nowMs = nowMs;
  await report('pgbouncer', 'p', failed(id, problem));
  expect([await outcome(), warned]).toEqual([[], [ROUTING_ERRORS.notPaused.code]]);
});
