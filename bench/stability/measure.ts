// Counts how often a disturbance stops or suspends a healthy primary or changes /sync, with a client writing and every core busy.
import { setTimeout as sleep } from 'node:timers/promises';
import type { SyncMode } from '../../lab/cluster/member-config.ts';
import { HA_ERRORS } from '../../src/errors/ha.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import { readKey } from '../../lab/etcd/queries.ts';
import { starveCpu } from '../../lab/faults/cpu-load.ts';
import { CountingWriter } from '../../lab/writer/counting-writer.ts';
import { BenchCluster } from '../cluster.ts';
import type { Journal } from '../journal.ts';
import { type Disturbance, type Setup, SETUPS } from './disturbances.ts';

export interface StabilityOrder {
  readonly product: ProductName;
  readonly mode: SyncMode;
  readonly runs: number;
  /** Ids of the disturbances to run; empty: all. */
  readonly only: readonly string[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Run {
  readonly isStopped: boolean;
  readonly isSuspended: boolean;
  readonly hasSyncChanged: boolean;
  readonly gapMs: number;
  readonly lost: number;
}

/** After a disturbance. A primary that is stopped later than this counts against the next run. */
const WATCH_MS = 6_000;
/** After a cluster's last disturbance: long enough for any lease to expire. */
const LAST_WATCH_MS = 30_000;
const RECOVERY_MS = 120_000;

/** Changes when the server is restarted, and is undefined unless it is a primary. */
async function primaryIdentity(member: Member): Promise<unknown> {
  const query = 'select pg_postmaster_start_time()::text as started where not pg_is_in_recovery()';
  return (await member.sql(query).catch(() => []))[0]?.['started'];
}

async function syncRevision(cluster: BenchCluster): Promise<number | undefined> {
  return (await readKey(cluster.etcd, cluster.keyPath('sync')))?.revision;
}

async function runOnce(cluster: BenchCluster, disturbance: Disturbance, watchMs: number): Promise<Run> {
  // Patroni 3.0 may leave its standbys asynchronous after a restart of the leader's agent.
  const primary = await (cluster.order.product === 'patroni' ? cluster.healthy() : cluster.ready());
  if (cluster.order.mode === 'quorum') await cluster.synchronous(cluster.members.length - 1, RECOVERY_MS);
  const before = await primaryIdentity(primary);
  const syncBefore = await syncRevision(cluster);
  const logged = (await primary.log()).length;
  const writer = new CountingWriter(cluster);
  await writer.start();
  // A random point in the cycle of renewals.
  await sleep(Math.random() * 1_000);
  const startMs = performance.now();
  await disturbance.run(cluster, primary);
  await sleep(watchMs);
  await cluster.healthy(RECOVERY_MS);
  await writer.acknowledges(RECOVERY_MS);
  await writer.stop();
  const isStopped = before === undefined || (await primaryIdentity(primary)) !== before;
  const isSuspended = (await primary.log()).slice(logged).includes(HA_ERRORS.postmasterSuspended().code);
  const hasSyncChanged = (await syncRevision(cluster)) !== syncBefore;
  const lost = (await writer.lost()).length;
  const run = { isStopped, isSuspended, hasSyncChanged, gapMs: writer.outageMs(startMs), lost };
  if (isHarmed(run, disturbance)) process.stderr.write(`${await cluster.lastWords()}\n`);
  return run;
}

function isHarmed({ isStopped, isSuspended, hasSyncChanged, lost }: Run, { isCut, isCalm }: Disturbance): boolean {
  return isStopped || lost > 0 || (isSuspended && isCut !== true) || (hasSyncChanged && isCalm === true);
}

function report(
  { product, mode, journal, say }: StabilityOrder,
  disturbance: Disturbance,
  runs: readonly Run[],
): number {
  const { id, title } = disturbance;
  const stopped = runs.filter(({ isStopped }) => isStopped).length;
  const suspended = runs.filter(({ isSuspended }) => isSuspended).length;
  const syncChanged = runs.filter(({ hasSyncChanged }) => hasSyncChanged).length;
  const longestGapMs = Math.max(...runs.map(({ gapMs }) => gapMs));
  const lost = runs.reduce((sum, run) => sum + run.lost, 0);
  journal.add('stability', PRODUCTS[product], {
    mode,
    disturbance: id,
    title,
    runs: runs.length,
    stopped,
    suspended,
    syncChanged,
    longestGapMs,
    lost,
  });
  const gap = (longestGapMs / 1_000).toFixed(1);
  say(
    `${product}, synchronous_mode ${mode}, ${title}: stopped in ${stopped} of ${runs.length} runs, suspended in ${suspended}, /sync changed in ${syncChanged}, longest gap ${gap} s, lost ${lost}`,
  );
  return runs.filter((run) => isHarmed(run, disturbance)).length;
}

async function measureSetup(order: StabilityOrder, setup: Setup): Promise<number> {
  const { product, mode, only } = order;
  const chosen = setup.disturbances.filter(
    ({ id, isSyncOnly }) => (only.length === 0 || only.includes(id)) && (mode !== 'off' || isSyncOnly !== true),
  );
  if (chosen.length === 0) return 0;
  // As in setup's default for three nodes.
  const dcs = { ...setup.order.dcs, ...(mode === 'quorum' && { kornak: { require_standby: true } }) };
  const cluster = await BenchCluster.prepare({ ...setup.order, dcs, product, mode });
  let endLoad: (() => void) | undefined;
  let stopped = 0;
  try {
    cluster.startAll();
    await cluster.ready();
    endLoad = starveCpu(1);
    for (const disturbance of chosen) {
      const runs: Run[] = [];
      for (let left = order.runs; left > 0; left -= 1) {
        const isLast = left === 1 && disturbance === chosen.at(-1);
        runs.push(await runOnce(cluster, disturbance, isLast ? LAST_WATCH_MS : WATCH_MS));
      }
      stopped += report(order, disturbance, runs);
    }
    return stopped;
  } finally {
    endLoad?.();
    await cluster.stop();
  }
}

/** Returns the number of runs that harmed the cluster. */
export async function measureStability(order: StabilityOrder): Promise<number> {
  let stopped = 0;
  for (const setup of SETUPS) stopped += await measureSetup(order, setup);
  return stopped;
}
