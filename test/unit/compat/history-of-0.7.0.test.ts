// The load history that release 0.7.0 stored, and the answer of a member that still runs it.
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { HISTORY_API, type MemberLoad } from '../../../src/features/history/api.ts';
import { loadReport } from '../../../src/features/history/report/load-report.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { queryUsage, sliceOf } from '../../support/mock-history.ts';

const FILES = fileURLToPath(new URL('../../fixtures/release-0.7.0/history', import.meta.url));
const NO_INDEX = 1_798_812_240_000;
const LISTS = 1_798_812_280_000;
const QUEUE = 1_798_812_370_000;
const stepAt = (at: number, stepMs = 10_000) => ({ from_ms: at, to_ms: at + stepMs, step_ms: stepMs });

async function reportAt(at: number, stepMs?: number, store = new HistoryStore(new Directory(FILES))) {
  const steps = stepAt(at, stepMs);
  return loadReport([{ name: 'pg1', ...(await memberLoad(store, steps)) }], steps, 2 * at);
}

test('its files still name a slower query, and now also show variants and the queue in PgBouncer', async () => {
  expect(await reportAt(NO_INDEX)).toMatchObject({
    verdict: { state: 'worse' },
    findings: [{ kind: 'slower', query: 'select count(*) from baskets where customer=$1' }],
    rates: { transactions_per_s: null },
  });
  const { queries } = await reportAt(LISTS);
  expect(queries.filter(({ query }) => query?.includes(' in ($2') && !query.includes(' ... '))).toHaveLength(1);
  expect(await reportAt(QUEUE)).toMatchObject({ rates: { pool_waiting: 12 }, points: [{ pool_waiting: 12 }] });
  expect((await reportAt(1_798_812_120_000, 120_000)).queries[0]?.calls).toBeGreaterThan(0);
});

test('its sizes of disks and tables are kept for the forecast', async () => {
  const sizes = await new HistoryStore(new Directory(FILES)).sizes.all(stepAt(QUEUE, 86_400_000));
  expect(sizes).toMatchObject([
    {
      disks: [{ free_bytes: 24_039_972_864, wal_bytes: 83_886_080 }],
      tables: [{ table: 'public.counted', bytes: 90_112 }],
    },
  ]);
});

test('new slices are appended to its files, and merged with its own', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-history-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await cp(FILES, dir, { recursive: true });
  const store = new HistoryStore(new Directory(dir));
  store.add(sliceOf(QUEUE + 10_000, [queryUsage('1', 7, 900)], { details: { counts: { pool_ms: 40_000 } } }));
  await store.coarsen(QUEUE + 120_000);
  await store.write();
  const report = await reportAt(QUEUE - 10_000, 120_000, new HistoryStore(new Directory(dir)));
  expect(report.queries.map(({ query_id: id }) => id)).toContain('1');
  expect(report.rates.pool_waiting).toBeCloseTo(8, 0);
});

test('the first write after an update keeps all 48 hours of its 10 s steps', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-history-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const starts = Array.from({ length: 48 * 3 }, (_, index) => 1_798_812_000_000 - (index + 1) * 1_200_000);
  for (const start of starts) await writeFile(join(dir, `load-10s.v1.${start}`), '');
  const store = new HistoryStore(new Directory(dir));
  store.add(sliceOf(QUEUE, []));
  await store.write();
  expect(await readdir(dir)).toHaveLength(starts.length + 1);
});

test("its answer is valid, and is merged with a newer member's", async () => {
  const old = JSON.parse(await readFile(join(FILES, 'load-answer.json'), 'utf8')) as MemberLoad;
  expect(HISTORY_API.load.response.safeParse(old).error).toBeUndefined();
  const store = new HistoryStore(new Directory('/nonexistent'));
  const details = { counts: { ms: 10_000, transactions: 9 }, active: { 'reports\tshop\tshop': 10 } };
  for (const at of [NO_INDEX - 10_000, NO_INDEX])
    store.add(sliceOf(at, [queryUsage('1', 9, 1)], { is_leader: false, details }));
  const loads = [
    { name: 'old', ...old },
    { name: 'new', ...(await memberLoad(store, stepAt(NO_INDEX))) },
  ];
  expect(loadReport(loads, stepAt(NO_INDEX), 2 * NO_INDEX)).toMatchObject({
    findings: [{ kind: 'slower', summary: expect.stringContaining('on old') }],
    rates: { transactions_per_s: null },
  });
});
