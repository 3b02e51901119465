// Two generated hours of a healthy shop, with the noise of its traffic and of the sampling.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Chance } from '../../../sim/time/chance.ts';
import { DAY_MS, HOUR_MS } from '../../../src/core/basics/magnitudes.ts';
import { loadReport } from '../../../src/features/history/report/load-report.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { sum, total } from '../../../src/features/history/series.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { QueryUsage, Slice } from '../../../src/features/history/usage.ts';
import { firstTrouble, sliceOf, START } from '../../support/mock-history.ts';

const HOUR = HOUR_MS / SLICE_MS;
const WEB = 'web\tshop\tshop';

function healthyHours(seed: number, callsPerS: number): Slice[] {
  const chance = new Chance(seed);
  const uniform = (): number => 1 - chance.next();
  const normal = (): number => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform());
  const around = (value: number, spread: number): number => value * Math.exp(spread * normal());
  const poisson = (mean: number): number => {
    let count = 0;
    for (let time = -Math.log(uniform()); time < mean; time -= Math.log(uniform())) count += 1;
    return count;
  };
  /** A sample finds a session or not, and stands for a second. */
  const sampled = (ms: number): number => 1_000 * poisson(ms / 1_000);

  return Array.from({ length: 2 * HOUR }, (_, index) => {
    const traffic = around(callsPerS * (1 + 0.25 * Math.sin(seed + index / 150)), 0.2);
    // A checkpoint every five minutes, and a job of 10 s every ten.
    const pace = around(index % 30 === 0 ? 2 : 1, 0.2);
    const hasJob = index % 60 === 7;
    const queries = Array.from({ length: 20 }, (__, id): QueryUsage => {
      const calls = Math.round(around((2.8 * traffic) / (id + 1), 0.1));
      const ms = calls * pace * around(0.2 + id / 10, 0.3);
      const waits = { CPU: sampled(0.8 * ms), IO: sampled(0.15 * ms), Lock: sampled(0.05 * ms) };
      const work = { calls, blocks: calls * around(5 + id, 0.2) };
      return { key: `${id}/shop`, calls, ms, rows: calls, waits, work };
    });
    if (hasJob) queries.push({ key: 'job/shop', calls: 1, ms: 9_000, rows: 50, waits: { CPU: 9_000 } });
    const calls = sum(queries.map((it) => it.calls));
    const ms = sum(queries.map((it) => it.ms));
    const postgres = Math.min(3_000, ms / 10);
    const others = Math.min(1_000, around(300, 0.6));
    const counts = {
      ms: SLICE_MS,
      calls,
      calls_ms: SLICE_MS,
      transactions: calls / 5,
      rollbacks: poisson(calls / 2_000),
      logins: poisson(2),
      request_ms: 3 * sum(queries.map(({ waits }) => total(waits))),
      blocked_ms: sum(queries.map(({ waits }) => waits?.['Lock'] ?? 0)),
      paused_ms: sampled(300),
      pool_ms: 5 * sampled(40),
      cpu: 4_000,
      cpu_busy: postgres + others,
      cpu_postgres: postgres,
      runnable_ms: sampled(10 * (postgres + others)),
    };
    const details = {
      counts,
      active: { [WEB]: sum(queries.map(({ waits }) => total(waits))) },
      idle: { [WEB]: sampled(2 * ms) },
      errors: { constraint: poisson(0.3), deadlock: poisson(0.005) },
    };
    return sliceOf(START + (index - HOUR) * SLICE_MS, queries, { details });
  });
}

/** Two hours do not fit in a store's memory. */
async function lastHourOf(slices: readonly Slice[]) {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-history-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const store = new HistoryStore(new Directory(dir));
  for (const [index, slice] of slices.entries()) {
    store.add(slice);
    if (index % 100 === 0) await store.write();
  }
  const steps = { from_ms: START, to_ms: START + HOUR_MS, step_ms: SLICE_MS };
  return loadReport([{ name: 'pg1', ...(await memberLoad(store, steps)) }], steps, START + DAY_MS);
}

test.each([10, 300, 3_000])(
  'a healthy hour with %i statements a second gets no finding and no alert',
  async (callsPerS) => {
    for (let seed = 1; seed <= 4; seed += 1) {
      const { verdict, findings } = await lastHourOf(healthyHours(seed, callsPerS));
      expect({ seed, state: verdict?.state, findings }).toEqual({ seed, state: 'same', findings: [] });
      expect(firstTrouble(healthyHours(seed, callsPerS))).toBeUndefined();
    }
  },
);
