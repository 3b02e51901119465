// Three members' alerts on a simulated clock, with a real receiver.
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import { Alerting } from '../../../src/features/alerts/alerting.ts';
import { statusOf } from '../../../src/features/alerts/current-status.ts';
import { CONDITIONS } from '../../../src/features/health/catalog.ts';
import { alertContext, healthyView, incident, ledger, NOW_MS } from '../../support/alert-builders.ts';
import { configKey, member } from '../../support/core-builders.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const PATIENT = { timeout: 10_000 };

async function setUp(view = healthyView()) {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  /** A request for the report of a member in `away` fails when its promise resolves. With `isCutOff`, any request does. */
  const world = { nowMs: 0, isCutOff: false, away: new Map<string, Promise<unknown>>() };
  const context = alertContext({ channels: [{ webhook: { url: `${http.url}/hook` } }] }, () => world.nowMs, view);
  const callApi = async (call: { url: string }): Promise<object> => {
    const { hostname, pathname, searchParams } = new URL(call.url);
    const failure = world.isCutOff || pathname.endsWith('/report') ? world.away.get(hostname) : undefined;
    if (failure !== undefined) return failure.then(() => ({ kind: 'failed', why: 'no answer' }));
    if (!pathname.endsWith('/report')) return context.callApi(call);
    const other = members[hostname as 'a'];
    const pull = searchParams.get('pull');
    if (pull !== null) await other.pull(pull);
    return { kind: 'answered', status: 200, body: JSON.stringify(other.report()) };
  };
  const start = (name: string): Alerting => {
    const file = {
      ledger: ledger({ systemId: '' }),
      set: (changed: never): void => void (file.ledger = changed),
      save: () => Promise.resolve(),
    };
    return new Alerting({ ...context, name, member: { status: () => undefined }, callApi } as never, file as never);
  };
  const members = { a: start('a'), b: start('b'), c: start('c') };
  const run = async (seconds: number, ...some: readonly Alerting[]): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      for (const each of some) await each.evaluate();
      world.nowMs += 1_000;
    }
  };
  /** Who has sent, once these members have nothing queued or in flight. */
  const senders = async (...some: readonly Alerting[]): Promise<readonly string[]> => {
    await expect.poll(() => some.every(({ outboxes }) => outboxes[0]?.isIdle), PATIENT).toBe(true);
    return http.notifications().map(({ sent_by: name }) => name);
  };
  await run(1, ...Object.values(members));
  return { http, world, run, senders, ...members };
}

function fireOn(alerting: Alerting): Promise<void> {
  const incidents = [incident({ alert: 'disk_filling', member: 'a', startedMs: NOW_MS })];
  return alerting.commit({ ...alerting.ledger, incidents });
}

test('a member does not take the turn of one that has just returned', async () => {
  const { world, senders, a, b, c } = await setUp();
  world.away.set('a', Promise.resolve());
  await b.catchUp(0);
  world.away.clear();
  await fireOn(c);
  expect(await senders(a, b)).toEqual(['a']);
});

test('a member that was cut off a moment ago waits its turn again', async () => {
  // Without an address, nobody tries to log in to the silent leader.
  const members = [member('a', { role: 'primary', connUrl: undefined }), ...healthyView().members.slice(1)];
  const { world, run, senders, a, b, c } = await setUp(healthyView({ members }));
  world.nowMs += 10_000;
  world.isCutOff = true;
  for (const name of ['a', 'c']) world.away.set(name, Promise.resolve());
  await run(1, b);
  await b.catchUp(0);
  world.away.clear();
  await fireOn(c);
  expect(await senders(a, b)).toEqual(['a']);
});

test('a member does not rely on an answer that has aged while it waited for a silent one', async () => {
  const { world, run, senders, a, b } = await setUp();
  world.nowMs += 60_000;
  await fireOn(a);
  const timeout = new Promise((resolve) => setTimeout(resolve, 50));
  world.away.set(
    'c',
    timeout.then(() => (world.nowMs += 2_000)),
  );
  await Promise.all([run(1, b), run(1, a)]);
  expect(await senders(a, b)).toEqual(['a']);
});

test('a delivery is not repeated when its sender fails just afterwards', async () => {
  const { world, run, senders, a, b, c } = await setUp();
  await fireOn(c);
  await senders(a);
  world.away.set('a', Promise.resolve());
  await run(5, b);
  expect(await senders(b)).toEqual(['a']);
});

test.each([
  ['is slow gets one request', 8, ['a']],
  ['does not answer the first member gets one from the second', 14, ['a', 'b']],
])('a receiver that %s', async (_, seconds, expected) => {
  const { http, run, senders, a, b, c } = await setUp();
  const { respond } = http;
  const first = new Promise<ServerResponse>((resolve) => (http.respond = resolve));
  await fireOn(c);
  const response = await first;
  http.respond = respond;
  await run(seconds, a, b);
  response.end();
  expect(await senders(a, b)).toEqual(expected);
});

test('the next member sends at once if the first fails during its attempt', async () => {
  const { http, world, run, senders, b, c } = await setUp();
  const { respond } = http;
  const first = new Promise((resolve) => (http.respond = resolve));
  await Promise.all([fireOn(c), first]);
  http.respond = respond;
  await run(4, b);
  world.away.set('a', Promise.resolve());
  await run(1, b);
  expect(await senders(b)).toEqual(['a', 'b']);
});

test.each<[string, Partial<MemberData> & { isAway?: true; pause?: true }, string]>([
  ['replays WAL', { state: 'starting' }, 'do not start'],
  ['is being rewound', { state: 'stopped' }, 'do not start'],
  ['hangs', { kornak: { protocol: 1, can: [], unfit: 'hung' } }, 'kornakctl logs'],
  ['is stopped in maintenance mode', { state: 'stopped', pause: true }, 'kornakctl resume'],
  ['has no agent', { state: 'stopped', isAway: true }, CONDITIONS.member_down.hint.slice(1)],
])('the hint for a member that %s', async (_, { isAway, pause, ...data }, hint) => {
  const members = [...healthyView().members.slice(0, 2), member('c', data)];
  const { http, world, run, senders, a } = await setUp(healthyView({ members, config: configKey({ pause }) }));
  if (isAway) world.away.set('c', Promise.resolve());
  await run(20, a);
  await senders(a);
  for (const alerts of [http.notifications(), statusOf(a).alerts])
    expect(alerts.find(({ alert }) => alert === 'member_down')?.hint).toContain(hint);
});
