// Generated load histories.
import { DAY_MS, MINUTE_MS } from '../../src/core/basics/magnitudes.ts';
import { explainSql } from '../../src/features/history/explain/explain-sql.ts';
import type { LoadReport, Mark, Period, Sample } from '../../src/features/history/model.ts';
import { loadReport } from '../../src/features/history/report/load-report.ts';
import { memberLoad, memberSamples } from '../../src/features/history/report/member-load.ts';
import { added, sum } from '../../src/features/history/series.ts';
import { Directory } from '../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../src/features/history/store/store.ts';
import { SLICE_MS, startOf } from '../../src/features/history/tiers.ts';
import { judged, type Judgement } from '../../src/features/history/trouble/judge.ts';
import { readingOf } from '../../src/features/history/trouble/reading.ts';
import { NOTHING_USUAL } from '../../src/features/history/trouble/usual.ts';
import type { QueryUsage, Slice } from '../../src/features/history/usage.ts';
import type { MockCluster } from './mock-cluster.ts';

export function queryUsage(id: string, calls: number, meanMs: number, wait = 'CPU'): QueryUsage {
  return { key: `${id}/shop`, calls, ms: calls * meanMs, rows: calls, waits: { [wait]: calls * meanMs } };
}

export function sliceOf(at: number, queries: readonly QueryUsage[], more: Partial<Slice> = {}): Slice {
  const sums = { statement_ms: sum(queries.map(({ ms }) => ms)), waits: added(queries.map(({ waits }) => waits)) };
  const rest = { is_leader: true, cores: 4, sampled_ms: SLICE_MS, standbys: {}, blockers: [] };
  return { at, charts: { at }, queries, ...sums, ...rest, ...more };
}

export const START = Date.parse('2026-05-01T00:00:00Z');

/** The report of the first `slices` from `START`. Each member has the `texts`, by query ID, and the `marks`. */
export async function reportOf(
  members: Readonly<Record<string, readonly Slice[]>>,
  slices = 1,
  { texts = {}, marks = [] }: { texts?: Record<string, string>; marks?: readonly Mark[] } = {},
): Promise<LoadReport> {
  const steps = { from_ms: START, to_ms: START + slices * SLICE_MS, step_ms: SLICE_MS };
  const loads = Object.entries(members).map(async ([name, all]) => {
    const store = new HistoryStore(new Directory('/nonexistent'));
    for (const slice of all) store.add(slice);
    for (const [id, text] of Object.entries(texts)) store.texts.add({ at: START, key: `${id}/shop`, text });
    for (const mark of marks) store.marks.add({ at: mark.at_ms, mark });
    return { name, ...(await memberLoad(store, steps)) };
  });
  return loadReport(await Promise.all(loads), steps, START + DAY_MS);
}

/** The symptom for which `requests_failing` would first fire, if a leader recorded these slices in a row. */
export function firstTrouble(slices: readonly Slice[]): string | undefined {
  let judgement: Judgement = { usual: NOTHING_USUAL, window: [] };
  for (const [index, slice] of slices.entries())
    if (judgement.symptom === undefined) judgement = judged(judgement, index * SLICE_MS, readingOf(slice));
  return judgement.symptom?.text;
}

const TEXTS = [
  'SELECT id, product_id, quantity FROM baskets WHERE customer_id = $1',
  'SELECT id, name, price FROM products WHERE category = $1 ORDER BY rank LIMIT $2',
  'INSERT INTO orders (customer_id, total) VALUES ($1, $2) RETURNING id',
  'UPDATE stock SET sold = sold + $1 WHERE product_id = $2',
  'SELECT created_at::date, sum(total) FROM orders GROUP BY created_at::date',
];

const WITH_INDEX = { ms: 0.4, blocks: 6, listMs: 1.6, queued: 0 };
const WITHOUT_INDEX = { ms: 84, blocks: 5_400, listMs: 2.1, queued: 2 };

/** A shop whose baskets had no index from 30 to 15 minutes ago. pg1 is the primary, and pg2 runs reports. */
class ShopHistory extends HistoryStore {
  readonly #member: string;
  readonly #nowMs: number;

  constructor(member: string, nowMs: number) {
    super(new Directory('/nonexistent'));
    this.#member = member;
    this.#nowMs = nowMs;
    for (const at of [this.#nowMs - DAY_MS, this.#nowMs])
      for (const [id, text] of TEXTS.entries()) this.texts.add({ at, key: `${id}/shop`, text });
    for (const mark of [
      { at_ms: this.#ago(120), kind: 'failover', text: 'failover from pg2 to pg1' },
      { at_ms: this.#ago(52), end_ms: this.#ago(46), kind: 'backup', text: 'backup on pg3' },
      { at_ms: this.#ago(9), kind: 'settings', text: 'work_mem = 16MB' },
    ])
      this.marks.add({ at: mark.at_ms, mark });
  }

  override async *slices(period: Period, stepMs: number): AsyncGenerator<Slice> {
    for (let at = period.from_ms; at < Math.min(period.to_ms, Date.now()); at += stepMs) {
      if (at > this.#ago(400) && at < this.#ago(340)) continue;
      const pace = (seed: number): number =>
        1 + Math.sin(at / 2e5 + seed) / 9 + Math.sin(at / 27e3) / 20 + ((Math.sin(at + seed) * 1e4) % 1) / 25;
      const calls = (perS: number): number => Math.round((perS * pace(perS) * stepMs) / 1000);
      const isSlow = at >= this.#ago(30) && at < this.#ago(15);
      const { ms, blocks, listMs, queued } = isSlow ? WITHOUT_INDEX : WITH_INDEX;
      const baskets = { ...queryUsage('0', calls(61), ms), work: { calls: calls(61), blocks: calls(61) * blocks } };
      const queries = {
        pg1: [
          { ...baskets, waits: { CPU: baskets.ms * 0.8, IO: baskets.ms * 0.2 } },
          queryUsage('1', calls(410), listMs),
          queryUsage('2', calls(47), 5, 'SyncRep'),
          queryUsage('3', calls(53), 3, 'Lock'),
        ],
        pg2: [queryUsage('4', calls(1), 290, 'IO')],
      }[this.#member];
      const isLeader = this.#member === 'pg1';
      const charts = { at, spanMs: stepMs, ...(isLeader && chartsAt(pace(1))) };
      const details = detailsOf(queries ?? [], stepMs, isLeader, queued * pace(5));
      yield sliceOf(at, queries ?? [], { sampled_ms: stepMs, is_leader: isLeader, charts, details });
    }
  }

  #ago(minutes: number): number {
    return this.#nowMs - minutes * MINUTE_MS;
  }
}

function detailsOf(queries: readonly QueryUsage[], ms: number, isLeader: boolean, queued: number): Slice['details'] {
  const activeMs = sum(queries.map((query) => query.ms));
  if (!isLeader) return { counts: { ms, transactions: ms / 1_000 }, active: { 'reports\tshop\tshop': activeMs } };
  const counts = { ms, transactions: 0.9 * ms, pool_ms: queued * ms };
  return { counts, active: { 'web\tshop\tshop': activeMs }, idle: { 'mailer\tshop\tshop': 0.3 * ms } };
}

function chartsAt(load: number): Omit<Sample, 'at'> {
  return {
    lagBytes: { pg2: 20_000 * load, pg3: 150_000 * load ** 5 },
    transactionsPerS: { pg1: 900 * load, pg2: 300 * load, pg3: 120 },
    rollbacksPerS: { pg1: 2 * load },
    loginsPerS: { pg1: 0.4 * load },
    tempBytesPerS: { pg1: 0, pg2: 2e6 * load },
    connections: { pg1: Math.round(40 * load), pg2: 12, pg3: 7 },
    walBytesPerS: { pg1: 2_500_000 * load },
    waits: { CPU: Math.round(4 * load), Lock: Math.round(load ** 9), IO: 2, LWLock: 0, SyncRep: 1, Other: 0 },
    lockWaits: { pg1: Math.round(load ** 9) },
    checkpointBytesPerS: { pg1: 900_000 * load },
    cacheHitPercent: { pg1: 100 - 3 * load },
    diskUsedPercent: { pg1: 61, pg2: 58, pg3: 40 },
    commitMs: { Commit: 3 * load ** 4, 'Wait for pg2': 2 * load ** 4 },
    cpuPercent: { pg1: 55 * load, pg2: 20 * load, pg3: 9 },
    memoryPercent: { pg1: 48, pg2: 37, pg3: 31 },
    diskReadBytesPerS: { pg1: 6e6 * load, pg2: 1e6, pg3: 0 },
    diskWriteBytesPerS: { pg1: 5e6 * load, pg2: 4e6 * load, pg3: 3e6 * load },
    diskLatencyMs: { pg1: 0.6, pg2: 1.5 * load ** 4, pg3: 0.4 },
    diskBusyPercent: { pg1: 30 * load, pg2: 65 * load, pg3: 15 },
    poolQueue: { lb1: Math.round(load ** 7), lb2: 0 },
  };
}

export function historyRoutes(): MockCluster['routes'] {
  const nowMs = startOf(Date.now(), SLICE_MS);
  const asked = (url: string) => {
    const { hostname, searchParams } = new URL(url);
    const number = (name: string): number => Number(searchParams.get(name));
    const steps = { from_ms: number('from_ms'), to_ms: number('to_ms'), step_ms: number('step_ms') };
    return [new ShopHistory(hostname.replace('.test', ''), nowMs), steps] as const;
  };
  const disk = { path: '/var/lib/postgresql/17/shop', total_bytes: 2e11, free_bytes: 78e9, bytes_per_day: 2e9 };
  return {
    'GET /kornak/history/load': ({ url }) => memberLoad(...asked(url)),
    'GET /kornak/history/samples': ({ url }) => memberSamples(...asked(url)),
    'GET /kornak/history/statement': () => ({
      explain: explainSql(TEXTS[0] ?? '', { version: 170_000, role: 'shop', schemas: [] }),
      tables: [
        {
          name: 'public.baskets',
          rows: 1_200_000,
          dead_rows: 310,
          analyzed_at: null,
          indexes: ['public.baskets_pkey: UNIQUE btree (id)'],
        },
      ],
      notes: [],
    }),
    'GET /kornak/history/growth': () => ({
      observed_ms: 7 * DAY_MS,
      disks: [{ ...disk, full_at_ms: Date.now() + 39 * DAY_MS }],
      tables: [{ database: 'shop', table: 'public.events', bytes: 61e9, grown_bytes: 12e9 }],
    }),
  };
}
