// Measures crashes of the primary by the amount of WAL since its checkpoint. Each product has one cluster for all runs.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { DEFAULT_TIMINGS } from '../../lab/installed/patroni.ts';
import { LargeCluster } from '../../lab/large/large-cluster.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { secondsText } from '../summary.ts';
import { crashLonePrimary, removeAgent, removeStandbys } from './lone.ts';
import { type Crash, crashCluster, CRASHES, type CrashRun, type Trial } from './once.ts';
import { crashTables } from './tables.ts';
import { crashPhases, traceText } from './trace.ts';

const CLUSTER_CRASHES = Object.keys(CRASHES) as readonly Crash[];
export const CRASH_IDS = [...CLUSTER_CRASHES, 'lone'];
const KORNAK_CYCLE_MS = 1_000;

interface CrashOrder {
  readonly products: readonly ProductName[];
  readonly runs: number;
  readonly peerRuns: number;
  /** How many runs of each row wait for the old primary. */
  readonly rejoinRuns: number;
  /** Ids of the faults; empty: all. */
  readonly only: readonly string[];
  /** Megabytes of WAL. The lone primary gets only the largest. */
  readonly sizes: readonly number[];
  readonly lagMB: number;
  readonly traceDir: string;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

export async function measureCrashes(order: CrashOrder): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(`cannot run the large cluster: ${missing}`);
  await mkdir(order.traceDir, { recursive: true });
  try {
    for (const product of order.products) await measureProduct(order, product);
  } finally {
    order.say(crashTables(order.journal.entries));
  }
  if (order.journal.entries.some(({ lost }) => lost !== 0)) throw new Error('acknowledged rows were lost');
}

async function measureProduct(order: CrashOrder, product: ProductName): Promise<void> {
  const trials = trialsOf(order, product);
  const hasLone = product === 'kornak' && isChosen(order, 'lone');
  if (trials.length === 0 && !hasLone) return;
  const patroni = product === 'patroni' ? DEFAULT_TIMINGS : undefined;
  const large = await LargeCluster.create(Math.max(...order.sizes) + order.lagMB, patroni);
  try {
    for (const trial of trials) {
      const lag = trial.lagMB > 0 ? `, ${trial.lagMB} MB of lag` : '';
      const row = `${patroni ? 'Patroni' : 'Kornak'}: ${trial.crash}, ${trial.sizeMB} MB${lag}`;
      await record(order, product, row, () => crashCluster(large, trial));
    }
    if (hasLone) await measureLone(order, large);
  } finally {
    await large.lab.remove();
  }
}

function isChosen({ only }: CrashOrder, id: string): boolean {
  return only.length === 0 || only.includes(id);
}

/** Small sizes come first, because pg_wal stays large, and a rewind copies it. */
function trialsOf(order: CrashOrder, product: ProductName): readonly Trial[] {
  const crashes = CLUSTER_CRASHES.filter((crash) => isChosen(order, crash));
  const runs = product === 'kornak' ? order.runs : order.peerRuns;
  const cycleMs = product === 'kornak' ? KORNAK_CYCLE_MS : DEFAULT_TIMINGS.loop_wait * 1_000;
  const round = (sizeMB: number, run: number): Trial[] =>
    crashes.map((crash) => ({ crash, sizeMB, cycleMs, lagMB: order.lagMB, awaitsRejoin: run < order.rejoinRuns }));
  const sizes = order.sizes.toSorted((a, b) => a - b);
  return sizes.flatMap((sizeMB) => Array.from({ length: runs }, (_, run) => round(sizeMB, run)).flat());
}

async function measureLone(order: CrashOrder, large: LargeCluster): Promise<void> {
  const sizeMB = Math.max(...order.sizes);
  const trial: Trial = { crash: 'postmaster-killed', sizeMB, lagMB: 0, cycleMs: KORNAK_CYCLE_MS, awaitsRejoin: false };
  const primary = await removeStandbys(large);
  const measure = async (title: string): Promise<void> => {
    for (let run = 0; run < order.runs; run += 1)
      await record(order, 'kornak', `${title}: lone, ${sizeMB} MB`, () => crashLonePrimary(large, primary, trial));
  };
  await measure('Kornak');
  await removeAgent(primary);
  await measure('PostgreSQL alone');
}

async function record(
  order: CrashOrder,
  product: ProductName,
  row: string,
  crash: () => Promise<CrashRun>,
): Promise<void> {
  const startMs = performance.now();
  const { logs, ...run } = await crash();
  const traceFile = join(order.traceDir, `${row.replaceAll(/\W+/g, '-')}-${Date.now()}.log`);
  await writeFile(traceFile, traceText(logs));
  order.journal.add('crash', PRODUCTS[product], { row, ...run, trace: crashPhases(logs), traceFile });
  const took = secondsText(performance.now() - startMs);
  order.say(`${row}: outage ${secondsText(run.outageMs)}, lost ${run.lost} (the run took ${took})`);
}
