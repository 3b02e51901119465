// The load history's files, and what a leader has learned from them. history-of-0.7.0.test.ts has the first format.
import { describe, expect, test, vi } from 'vitest';
import { HISTORY_API } from '../../../src/features/history/api.ts';
import { errorKindNamed } from '../../../src/features/history/error-kinds.ts';
import { PoolRefusals } from '../../../src/features/history/record/pool-refusals.ts';
import { parseRefusal } from '../../../src/features/history/refusals.ts';
import { loadReport } from '../../../src/features/history/report/load-report.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { knownApplications, TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import { Dice } from '../../long/weeks/dice.ts';
import { Server } from '../../long/weeks/server.ts';
import { queryUsage, sliceOf } from '../../support/mock-history.ts';
import { directoryWith, keysOf, storedBy } from './stored.ts';

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');
  const WRITTEN_MS = Date.parse('2027-01-01T12:00:00Z');
  const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };

  test('its files give the answer that the release gave, and that answer is valid', async () => {
    const dir = await directoryWith(stored.files);
    const answer = JSON.parse(stored.load);
    expect(await memberLoad(new HistoryStore(new Directory(dir)), steps)).toMatchObject(answer);
    expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
  });

  test('the report names a slower query, and errors of a kind that is no longer counted', () => {
    const { findings, rates } = loadReport([{ name: 'pg1', ...JSON.parse(stored.load) }], steps, 2 * WRITTEN_MS);
    expect(rates).toMatchObject({ transactions_per_s: 60, errors_per_s: 30, pool_waiting: 2 });
    expect(findings.find(({ kind }) => kind === 'slower')?.query).toContain('baskets');
    expect(findings.find(({ kind }) => kind === 'errors')?.summary).toContain('starting');
  });

  test('new slices are appended to its files', async () => {
    const dir = await directoryWith(stored.files);
    const store = new HistoryStore(new Directory(dir));
    store.add(sliceOf(WRITTEN_MS + 120_000, [{ ...queryUsage('1', 7, 900), own_ms: 100 }]));
    await store.coarsen(WRITTEN_MS + 240_000);
    await store.write();
    const both = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 240_000, step_ms: 120_000 };
    const load = await memberLoad(new HistoryStore(new Directory(dir)), both);
    expect(loadReport([{ name: 'pg1', ...load }], both, 2 * WRITTEN_MS).queries).toMatchObject([{ calls: 607 }]);
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');
  const WRITTEN_MS = Date.parse('2027-01-03T12:00:00Z');

  test('a new leader judges its load by what was usual, and continues the trouble', async () => {
    const explain = vi.fn().mockResolvedValue({});
    const watch = new TroubleWatch({ keys: keysOf({ usual: stored.usual }), log: { log: vi.fn() }, explain });
    const details = { counts: { ms: 10_000, transactions: 6_000, rollbacks: 5_400 }, errors: { file: 5_400 } };
    for (let index = 10; index < 17; index += 1)
      await watch.take(sliceOf(WRITTEN_MS + index * 10_000, [], { details }), { refusals: {}, messages: {} });
    expect(watch.trouble).toMatchObject({ since_ms: WRITTEN_MS });
  });

  test("the load history's files give the answer that the release gave, and its kinds of errors are known", async () => {
    const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };
    const answer = JSON.parse(stored.load);
    expect(await memberLoad(new HistoryStore(new Directory(await directoryWith(stored.files))), steps)).toMatchObject(
      answer,
    );
    expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
    for (const kind of Object.keys(answer.usage.details.errors))
      expect(errorKindNamed(kind)).not.toEqual(errorKindNamed('other'));
  });
});

describe('stored by 0.10.0', () => {
  const stored = storedBy('0.10.0');
  const WRITTEN_MS = Date.parse('2027-01-04T12:00:00Z');

  test('a new leader knows the applications, and since when one is silent', () => {
    expect(knownApplications(keysOf({ usual: stored.usual }))).toMatchObject([
      { key: 'web\tshop', pause: { since_ms: WRITTEN_MS, is_unexpected: true, work_before: 600 } },
    ]);
  });

  test("a router's report of refused logins", () => {
    const report = { key: 'refusals/pg1', revision: 7, value: JSON.parse(stored.refusals) };
    const list = vi.fn().mockReturnValueOnce([]).mockReturnValue([report]);
    const refusals = new PoolRefusals({ keysOf: () => ({ list }) } as never);
    refusals.read();
    refusals.read();
    expect(Object.entries(refusals.take()).map(([key, count]) => [parseRefusal(key), count])).toEqual([
      [{ user: 'web', database: 'shop', address: '10.0.0.5', reason: 'password', pooler: 'pg1' }, 1],
    ]);
  });

  test("the load history's file gives the answer that the release gave", async () => {
    const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };
    const answer = JSON.parse(stored.load);
    expect(await memberLoad(new HistoryStore(new Directory(await directoryWith(stored.files))), steps)).toMatchObject(
      answer,
    );
    expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
  });
});

describe('stored by 0.11.0', () => {
  const stored = storedBy('0.11.0');

  test('a new leader knows the applications, and the statement that always fails', async () => {
    const keys = keysOf({ usual: stored.usual });
    expect(knownApplications(keys)).toMatchObject([{ key: 'shop\tshop', worked: 4 }]);

    const watch = new TroubleWatch({
      keys,
      log: { log: () => undefined },
      explain: () => Promise.resolve({ cause: '' }),
    });
    const { slice, activity } = new Server(new Dice(1)).record(Date.parse('2027-01-04T12:08:10Z'), () => ({}));
    await watch.take(slice, activity);
    expect(watch.breakages).toMatchObject([{ query: 'order', failures: 3 }]);
  });
});
