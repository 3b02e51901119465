// When the leader's history says that applications fail or queue.
import { expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { Counts, Details } from '../../../src/features/history/details.ts';
import { errorKindOf } from '../../../src/features/history/error-kinds.ts';
import type { Series } from '../../../src/features/history/model.ts';
import { sum, total } from '../../../src/features/history/series.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import { TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import type { QueryUsage } from '../../../src/features/history/usage.ts';
import { queryUsage, sliceOf, START } from '../../support/mock-history.ts';

/** One slice. */
interface Load {
  readonly queries: readonly QueryUsage[];
  readonly counts?: Counts;
  readonly clients?: Details;
  readonly errors?: Series;
  readonly refusals?: Series;
  readonly isReplica?: true;
  readonly lacksCalls?: true;
}

const MINUTE = 6;
const HOUR = 60 * MINUTE;
const OWN_TRANSACTIONS = 60;
const TOO_LARGE = 'value "99999999999" is out of range for type integer';

const shop = (calls = 400, meanMs = 2): QueryUsage[] =>
  ['list', 'cart', 'sell'].map((id) => queryUsage(id, calls, meanMs));
const running = (id: string, sessions: number): QueryUsage => ({
  ...queryUsage(id, 0, 0),
  waits: { IO: sessions * SLICE_MS },
});
const CALM: Load = { queries: shop() };
const IDLE: Load = { queries: [] };
const COLD: Load = { queries: shop(100, 600) };
const TIMEOUTS: Load = { queries: [], errors: { timeout: 100 }, counts: { request_ms: 1e5, blocked_ms: 1e5 } };

class Cluster {
  at = START;
  writes = 0;
  hasEtcd = true;
  stored: JsonRecord | undefined;
  watch = this.newWatch();

  newWatch(): TroubleWatch {
    return new TroubleWatch({
      log: { log: () => undefined },
      explain: () => Promise.resolve({ cause: 'A cause.' }),
      keys: {
        get: (key) => this.stored && { key, value: this.stored, revision: 1 },
        update: (_, change) => {
          if (!this.hasEtcd) return Promise.reject(new Error('etcd is unreachable'));
          this.stored = JSON.parse(JSON.stringify(change(this.stored))) as JsonRecord;
          this.writes += 1;
          return Promise.resolve();
        },
      },
    });
  }

  /** One character for each slice: `!` is trouble, `.` is none, and `?` is undecided. */
  async run(
    slices: number,
    { queries, counts, clients, errors = {}, refusals = {}, isReplica, lacksCalls }: Load,
  ): Promise<string> {
    const calls = sum(queries.map((it) => it.calls));
    const usual = { calls, rollbacks: total(errors), transactions: calls + total(errors) + OWN_TRANSACTIONS };
    const sessions = {
      request_ms: sum(queries.map(({ ms }) => ms)),
      client_ms: sum(queries.map(({ waits }) => total(waits))),
    };
    const details = {
      ...clients,
      errors,
      counts: { ...usual, ...sessions, ...(!lacksCalls && { calls_ms: SLICE_MS }), ...counts },
    };
    const activity = { work: calls === 0 ? {} : { 'shop\tshop': calls / 10 }, refusals, messages: {} };
    let states = '';
    for (; states.length < slices; this.at += SLICE_MS) {
      await this.watch.take(sliceOf(this.at, queries, { details, is_leader: isReplica !== true }), activity);
      states += this.watch.trouble === null ? '?' : this.watch.trouble ? '!' : '.';
    }
    return states;
  }
}

async function usedTo(load: Load, slices = HOUR): Promise<Cluster> {
  const cluster = new Cluster();
  expect(await cluster.run(slices, load)).not.toContain('!');
  return cluster;
}

const uncounted = (transactions: number, requests: number): Load => ({
  queries: [],
  lacksCalls: true,
  counts: { transactions, request_ms: requests * SLICE_MS },
});

test.each<[string, Load, Load, RegExp]>([
  ['timeouts behind a lock', CALM, TIMEOUTS, /^10 requests a second fail, and 10 requests wait/],
  ['the same on a cluster that was idle', IDLE, TIMEOUTS, /^10 requests a second fail/],
  ['a cold cache', CALM, COLD, /^18 requests wait at a time$/],
  ['a cold cache without pg_stat_statements', uncounted(1_000, 0.2), uncounted(300, 20), /^20 requests wait/],
  [
    "a queue in the application's pool of five",
    { queries: shop(4_000, 0.5) },
    { queries: shop(800, 20) },
    /^4.8 requests/,
  ],
  [
    'a queue in PgBouncer under more traffic',
    CALM,
    { queries: shop(800, 80), counts: { pool_ms: 3e6 } },
    /^319 requests/,
  ],
  ['one query that no longer finishes', CALM, { queries: [...shop().slice(1), running('list', 12)] }, /^12 requests/],
  [
    'timeouts on one table of a busy server',
    { queries: shop(4_000) },
    { ...TIMEOUTS, queries: shop(4_000) },
    /^10 requests a second fail/,
  ],
  [
    "a new query that fills the application's pool",
    CALM,
    { queries: [...shop(8), queryUsage('new', 33, 3_000)] },
    /^9.9 requests wait/,
  ],
  ['connections that all hang in old transactions', CALM, { ...IDLE, counts: { client_ms: 2e5 } }, /^20 requests wait/],
  [
    'IDs that no longer fit into a column',
    CALM,
    { queries: shop().slice(0, 2), errors: { [errorKindOf(TOO_LARGE)]: 400 } },
    /^40 requests/,
  ],
  [
    'a constraint that fails every order',
    CALM,
    { queries: shop().slice(0, 2), errors: { constraint: 400 } },
    /^40 requests/,
  ],
  ['a column that is missing', CALM, { ...CALM, errors: { schema: 200 } }, /^20 requests a second fail$/],
  [
    'a wrong password',
    CALM,
    { queries: [], errors: { login: 200 }, refusals: { 'shop\tshop': 200 } },
    /^20 requests a second fail/,
  ],
  [
    'more errors than are read from the log',
    { queries: shop(2e4, 0.1) },
    { queries: shop(2e4, 0.1), errors: { range: 50 }, counts: { rollbacks: 9_000 } },
    /^900 requests/,
  ],
  [
    'the same beside many usual constraint errors',
    { queries: shop(2e4, 0.1), errors: { constraint: 100 } },
    { queries: shop(2e4, 0.1).slice(1), errors: { schema: 300 }, counts: { rollbacks: 2e4, transactions: 6e4 } },
    /^\d,?\d{3} requests a second fail/,
  ],
])('%s is trouble after a minute, and for as long as it lasts', async (_, usual, load, symptom) => {
  const cluster = await usedTo(usual);
  const sinceMs = cluster.at;
  expect(await cluster.run(3 * HOUR, load)).toMatch(/^\.{6}!+$/);
  expect(cluster.watch.trouble).toEqual({
    since_ms: sinceMs,
    symptom: expect.stringMatching(symptom),
    cause: 'A cause.',
  });
  expect(await cluster.run(MINUTE, usual)).toBe('!!!...');
  expect(await cluster.run(2 * MINUTE, load)).toMatch(/^\.{6}!+$/);
});

test.each<[string, Load, Load]>([
  ['a parallel report', CALM, { queries: [...shop(400, 6), running('report', 8)] }],
  ['a report while the traffic falls', CALM, { queries: [...shop(100, 6), queryUsage('report', 20, 3_000)] }],
  ['a bulk load', CALM, { queries: [...shop(400, 12), queryUsage('copy', 100, 800)] }],
  [
    'a bulk load that skips duplicates',
    CALM,
    { queries: [...shop(), queryUsage('add', 5_000, 1)], errors: { constraint: 300 } },
  ],
  ['a bulk load on an idle cluster', IDLE, { queries: [queryUsage('copy', 100, 800)] }],
  [
    'a bulk load with more workers than its pool',
    { queries: shop(10) },
    { queries: [...shop(10), queryUsage('copy', 200, 1_000)], counts: { pool_ms: 3e5 } },
  ],
  ['the loss of pg_stat_statements', { queries: shop(400, 40) }, uncounted(1_260, 4.8)],
  ['workers that sleep between polls', CALM, { queries: shop(5), counts: { client_ms: 8e4 } }],
  [
    "workers that go to sleep while another user's report begins",
    CALM,
    {
      queries: [...shop(5), running('report', 6)],
      counts: { client_ms: 14e4 },
      clients: { active: { '\tjob\tshop': 6e4, '\tshop\tshop': 8e4 }, asleep: { '\tshop\tshop': 8e4 } },
    },
  ],
  ['a quiet night', CALM, IDLE],
  [
    'a visitor who sends a huge number',
    { queries: shop(30) },
    { queries: shop(30), errors: { [errorKindOf(TOO_LARGE)]: 10 } },
  ],
  ['ten times the traffic', CALM, { queries: shop(4_000, 8) }],
  [
    'the usual errors with ten times the traffic',
    { ...CALM, errors: { timeout: 100 } },
    { queries: shop(4_000), errors: { timeout: 1_000 } },
  ],
  [
    'the end of a job beside busy workers',
    { queries: [...shop(400, 40), queryUsage('job', 5e4, 0.1)] },
    { queries: shop(400, 40) },
  ],
  ['a short queue in a busy pool', CALM, { queries: shop(2e4, 3), counts: { pool_ms: 3e5 } }],
  ['a scanner in a quiet night', CALM, { ...IDLE, errors: { login: 100 }, refusals: { 'admin\tshop': 100 } }],
  ['a port scanner', CALM, { ...CALM, errors: { login: 100, other: 100 } }],
])('%s is no trouble', async (_, usual, load) => {
  const cluster = await usedTo(usual);
  expect((await cluster.run(HOUR, load)) + (await cluster.run(HOUR, usual))).not.toContain('!');
});

test('heavy statements that let requests through in bursts are trouble, also if calls were not counted at first', async () => {
  const cluster = await usedTo(uncounted(1_260, 0.2), 20);
  await cluster.run(MINUTE, CALM);
  let states = '';
  for (const calls of [0, 160, 0, 120, 140, 100, 160])
    states += await cluster.run(1, { queries: [...shop(calls), queryUsage('heavy', 10, 10_000)] });
  expect(states).toBe('......!');
});

test('trouble from sleeping sessions begins when the work stopped, so that it is compared with the time before', async () => {
  const cluster = await usedTo(CALM, 3 * MINUTE);
  await cluster.run(1, { queries: shop(200), counts: { client_ms: 5e4 } });
  const sinceMs = cluster.at;
  await cluster.run(2 * MINUTE, { ...IDLE, counts: { client_ms: 1e5 } });
  expect(cluster.watch.trouble?.since_ms).toBe(sinceMs);
});

test('a few errors do not make trouble of a report that runs while the traffic falls', async () => {
  const cluster = await usedTo(CALM, 3 * MINUTE);
  await cluster.run(1, { ...CALM, errors: { schema: 200 } });
  const report = { queries: [...shop(100, 6), queryUsage('report', 20, 3_000)] };
  expect(await cluster.run(3 * MINUTE, report)).not.toContain('!');
});

test("a deploy of two minutes is no trouble for a busy shop while the shop's own report runs", async () => {
  const busy = shop(4_000, 3);
  const report = running('report', 5);
  const cluster = await usedTo({ queries: busy, counts: { client_ms: 36_000 } });
  await cluster.run(MINUTE, { queries: [...busy, report], counts: { client_ms: 86_000 } });
  expect(await cluster.run(2 * MINUTE, { queries: [report] })).not.toContain('!');
});

test('a batch job that waits for its own locks beside a healthy shop is no trouble', async () => {
  const cluster = await usedTo(CALM, 3 * HOUR);
  await cluster.run(10 * MINUTE, { queries: [...shop(), queryUsage('backfill', 1_000, 1)] });
  const blocked = { queries: [...shop(), queryUsage('backfill', 20, 3_000)], counts: { blocked_ms: 6e4 } };
  expect(await cluster.run(3 * MINUTE, blocked)).not.toContain('!');
});

test("leaked transactions that take the application's pool within ten minutes are trouble", async () => {
  const cluster = await usedTo(CALM);
  let states = '';
  for (let slice = 1; slice <= 12 * MINUTE; slice += 1) {
    const share = Math.min(1, slice / (10 * MINUTE));
    const leakedMs = 20 * share * SLICE_MS;
    const clients = { idle: { 'web\tshop\tshop': leakedMs } };
    states += await cluster.run(1, { queries: shop(400 * (1 - share)), counts: { client_ms: leakedMs }, clients });
  }
  expect(states).toMatch(/!$/);
});

test('an outage of under a minute is no trouble, and does not become usual', async () => {
  const cluster = await usedTo(CALM, MINUTE);
  for (let round = 0; round < 20; round += 1)
    expect((await cluster.run(5, COLD)) + (await cluster.run(MINUTE, CALM))).not.toContain('!');
  expect(await cluster.run(7, COLD)).toBe('......!');
});

test('the usual errors are remembered over an idle night, which writes nothing to etcd', async () => {
  const weekday = { ...CALM, errors: { timeout: 100 } };
  const cluster = await usedTo(weekday);
  await cluster.run(2 * HOUR, IDLE);
  const { writes } = cluster;
  await cluster.run(8 * HOUR, IDLE);
  expect(cluster.writes).toBe(writes);
  expect(await cluster.run(HOUR, weekday)).not.toContain('!');
  expect(cluster.writes).toBeLessThanOrEqual(writes + 7);
});

test('a decline over two hours does not become usual', async () => {
  const cluster = await usedTo(CALM, 24 * HOUR);
  for (let meanMs = 2; meanMs < 400; meanMs *= 1.045) await cluster.run(MINUTE, { queries: shop(400, meanMs) });
  expect(cluster.watch.trouble).toBeTruthy();
});

test('an outage in the first minute of a cluster is trouble', async () => {
  expect(await new Cluster().run(8, TIMEOUTS)).toBe('??????!!');
});

test('the failure of one statement in six does not become usual for a young cluster', async () => {
  const cluster = await usedTo(CALM, 4);
  expect(await cluster.run(HOUR, { ...CALM, errors: { timeout: 240 } })).toMatch(/^[?.]{6}!+$/);
});

test('trouble begins and ends if pg_stat_statements is read only in every second slice', async () => {
  const cluster = new Cluster();
  const run = async (calls: number, meanMs: number): Promise<string> => {
    const unread = uncounted(3 * calls, (3 * calls * meanMs) / SLICE_MS);
    const queries = shop(2 * calls, meanMs).map((query) => ({ ...query, waits: { CPU: calls * meanMs } }));
    let states = '';
    while (states.length < 4 * MINUTE)
      states +=
        (await cluster.run(1, { queries, counts: { ...unread.counts, calls_ms: 2 * SLICE_MS } })) +
        (await cluster.run(1, unread));
    return states;
  };
  expect([await run(400, 40), await run(400, 600), await run(400, 40)].join()).toMatch(/^\?+\.+,\.{6}!+,!{3}\.+$/);
});

test('a new primary knows what was usual on the old one', async () => {
  const cluster = await usedTo(CALM);
  cluster.watch = cluster.newWatch();
  expect(await cluster.run(8, { ...IDLE, isReplica: true })).toBe('????????');
  expect(await cluster.run(8, COLD)).toBe('??????!!');
});

test.each([
  [COLD, /^\?{6}!+$/],
  [CALM, /^\?{6}\.+$/],
])('a restart or a failover in the trouble ends it only on evidence (%#)', async (load, states) => {
  const cluster = await usedTo(CALM);
  const sinceMs = cluster.at;
  await cluster.run(HOUR, COLD);
  cluster.watch = cluster.newWatch();
  expect(await cluster.run(HOUR, load)).toMatch(states);
  expect(cluster.watch.trouble?.since_ms).toBe(load === COLD ? sinceMs : undefined);
});

test('trouble is found without etcd, and saved when it returns', async () => {
  const cluster = await usedTo(CALM);
  cluster.hasEtcd = false;
  expect(await cluster.run(7, COLD)).toBe('......!');
  cluster.hasEtcd = true;
  await cluster.run(1, COLD);
  expect(cluster.stored).toMatchObject({ version: 1, trouble_since_ms: START + HOUR * SLICE_MS });
});

test.each([
  [{ ...CALM, errors: { timeout: 100 } }, /!\?+\.+$/],
  [COLD, /^\.+!+$/],
])('after a day, trouble becomes usual only if the work gets done (%#)', async (load, states) => {
  expect(await (await usedTo(CALM)).run(25 * HOUR, load)).toMatch(states);
});

test('a new primary notices an application that has not come back, and a restart does not end the warning', async () => {
  const cluster = await usedTo(CALM);
  const silence = { user: 'shop', database: 'shop', since_ms: cluster.at };
  for (const slices of [2 * MINUTE, 1]) {
    cluster.watch = cluster.newWatch();
    expect(cluster.watch.silences).toBeNull();
    await cluster.run(slices, IDLE);
    expect(cluster.watch.silences).toMatchObject([silence]);
  }
  await cluster.run(1, CALM);
  expect(cluster.watch.silences).toEqual([]);
});
