import { BenchCluster, type ClusterOrder } from '../cluster.ts';
import type { SyncMode } from '../../lab/cluster/member-config.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { summarise, summaryToText } from '../summary.ts';
import { type Fault, FAULTS } from './faults.ts';
import { type FaultRun, once } from './once.ts';

export interface FailoverOrder {
  readonly products: readonly ProductName[];
  readonly mode: SyncMode;
  readonly runs: number;
  readonly peerRuns: number;
  /** Ids of faults, and `start`; empty: all. */
  readonly only: readonly string[];
  /** Use parallel clusters for the faults after which the peer waits for its lease. */
  readonly isPeerAtOnce: boolean;
  /** Runs the faults under `BusyLoad`. */
  readonly isBusy: boolean;
  /** Clients connect through PgBouncer and HAProxy. */
  readonly isPooled: boolean;
  readonly journal: Journal;
  readonly say: (line: string) => void;
  /** Why network namespaces are unavailable. */
  readonly hostsMissing: string | undefined;
}

export const START = 'start';
/** A failed run is reported and repeated, up to this many times in a row. */
const FAILURES_MAX = 2;

export async function measureFailover(order: FailoverOrder): Promise<void> {
  const isAsked = ({ id }: { readonly id: string }): boolean => order.only.length === 0 || order.only.includes(id);
  const isPossible = ({ hasHosts, title }: Fault): boolean => {
    if (hasHosts !== true || order.hostsMissing === undefined) return true;
    order.say(`skipped: ${title}: ${order.hostsMissing}`);
    return false;
  };
  const faults = FAULTS.filter(isAsked).filter(isPossible);
  for (const product of order.products) {
    if (isAsked({ id: START })) await measureStarts(order, product);
    const isSlow = ({ repair }: Fault): boolean => order.isPeerAtOnce && product !== 'kornak' && repair !== undefined;
    for (const fault of faults) if (!isSlow(fault)) await measureRow(order, product, fault);
    await Promise.all(faults.filter(isSlow).map((fault) => measureRow(order, product, fault)));
  }
}

/** Times the creation of a cluster, from a running etcd to three streaming members. */
async function measureStarts({ mode, runs, journal, say }: FailoverOrder, product: ProductName): Promise<void> {
  const times: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    const cluster = await BenchCluster.prepare({ product, mode });
    try {
      const startMs = performance.now();
      cluster.startAll();
      await cluster.whole();
      const wholeMs = performance.now() - startMs;
      times.push(wholeMs);
      journal.add('failover', PRODUCTS[product], { mode, fault: START, wholeMs });
    } finally {
      await cluster.stop();
    }
  }
  say(`${product} ${mode}: new cluster of three streaming members: ${summaryToText(summarise(times))}`);
}

async function measureRow(order: FailoverOrder, product: ProductName, fault: Fault): Promise<void> {
  const { mode, isBusy, isPooled } = order;
  const bench: Bench = {
    order: { product, mode, isBusy, isPooled, hasHosts: fault.hasHosts === true },
    cluster: undefined,
  };
  try {
    const results = await measureFault(order, bench, fault);
    if (results.length > 0) order.say(rowText(product, order.mode, fault, results));
  } finally {
    await bench.cluster?.stop();
  }
}

/** The cluster under test. It is reused for as long as it recovers by itself. */
interface Bench {
  readonly order: ClusterOrder;
  cluster: BenchCluster | undefined;
}

async function measureFault(order: FailoverOrder, bench: Bench, fault: Fault): Promise<readonly FaultRun[]> {
  const results: FaultRun[] = [];
  const runs = bench.order.product === 'kornak' ? order.runs : order.peerRuns;
  for (let failures = 0; results.length < runs && failures < FAILURES_MAX;) {
    bench.cluster ??= await startCluster(bench.order);
    const result = await tryOnce(order, bench.cluster, fault);
    failures = result === undefined ? failures + 1 : 0;
    results.push(...(result === undefined ? [] : [result]));
    if (result?.wholeMs !== undefined) continue;
    await bench.cluster.stop();
    bench.cluster = undefined;
  }
  return results;
}

async function tryOnce(order: FailoverOrder, cluster: BenchCluster, fault: Fault): Promise<FaultRun | undefined> {
  const { journal, say, mode } = order;
  const { product } = cluster.order;
  try {
    const result = await once(cluster, fault);
    journal.add('failover', PRODUCTS[product], {
      mode,
      fault: fault.id,
      ...(order.isBusy && { busy: true }),
      ...(order.isPooled && { pooled: true }),
      ...result,
    });
    say(runText(product, mode, fault, result));
    return result;
  } catch (error) {
    say(`${product} ${mode}: ${fault.title}: no figure: ${String(error)}`);
    journal.add('failed-run', PRODUCTS[product], { mode, fault: fault.id, why: String(error) });
    return undefined;
  }
}

async function startCluster(order: ClusterOrder): Promise<BenchCluster> {
  const cluster = await BenchCluster.prepare(order);
  try {
    cluster.startAll();
    await cluster.startClients();
    await cluster.ready();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

export function runText(product: string, mode: SyncMode, { title }: Fault, run: FaultRun): string {
  const { outageMs, effectiveOutageMs, lost, overlapMs, wholeMs, chain, afterThaw } = run;
  const thaw =
    afterThaw === undefined ? '' : `, after the thaw ${afterThaw.acks} (last ${Math.round(afterThaw.lastMs)} ms)`;
  const whole = wholeMs === undefined ? 'not healthy' : `healthy after ${Math.round(wholeMs)} ms`;
  const links = Object.entries(chain).map(([name, ms]) => `${name} ${ms}`);
  return (
    `  ${product} ${mode}: ${title}: outage ${Math.round(outageMs)} ms (surviving ${Math.round(effectiveOutageMs)}), lost ${lost}, ` +
    `overlap ${Math.round(overlapMs)} ms${thaw}, ${whole}${protectedText([run])}; ${links.join(' → ')}`
  );
}

function protectedText(runs: readonly FaultRun[]): string {
  const all = runs.map(({ protectedMs }) => protectedMs);
  const times = all.filter((ms) => typeof ms === 'number');
  const late = all.filter((ms) => ms === null).length;
  return (
    (times.length === 0 ? '' : `; protected again ${summaryToText(summarise(times))}`) +
    (late === 0 ? '' : `; ${late} not protected within a minute`)
  );
}

function rowText(product: string, mode: SyncMode, { title }: Fault, runs: readonly FaultRun[]): string {
  const outage = summaryToText(summarise(runs.map(({ effectiveOutageMs }) => effectiveOutageMs)));
  const lost = runs.map((run) => run.lost).join(' ');
  const overlap = Math.round(Math.max(0, ...runs.map(({ overlapMs }) => overlapMs)));
  return `${product} ${mode}: ${title}: outage ${outage}; lost ${lost}; longest overlap ${overlap} ms${protectedText(runs)}`;
}
