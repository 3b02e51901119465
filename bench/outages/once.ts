// Causes one outage, times its steps, and brings the node back.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverWriter } from '../../lab/drivers/writer.ts';
import { etcdLeader, moveEtcdLeader } from '../../lab/installed/etcd.ts';
import { type BuyerTally, tallyBuyers } from '../../lab/shop/buyers.ts';
import { longestGap } from '../../src/local/writer/ledger.ts';
import { awaitSales } from '../shop/once.ts';
import { type LogLine, logsSince, phasesIn, type Trace } from '../trace.ts';
import type { Outage } from './events.ts';
import { awaitReturn } from './return.ts';
import type { OpenShop } from './shop.ts';

export interface OutageRun {
  /** In the order of the shop's ways. */
  readonly tallies: readonly BuyerTally[];
  /** The longest time in which no client committed. */
  readonly standstillMs: number;
  readonly hadEtcdLeader: boolean;
  readonly steps: Trace;
  /** Undefined if the node has stayed the primary. */
  readonly back: Comeback | undefined;
}

/** The times count from the boot or the end of the stall, or from the last commit if the machine kept running. */
interface Comeback {
  readonly streamsMs: number;
  readonly synchronousMs: number | undefined;
  /** The longest time in which no client committed meanwhile. */
  readonly standstillMs: number;
}

/** How long the cluster is healthy before each outage. */
const CALM_MS = 3_000;
/** The end of that time, in which the benchmark itself does nothing. */
const UNDISTURBED_MS = 1_000;
/** A second outage can follow the first sale. A standby's removal from /sync can come later still. */
const WATCH_MS = { primary: 1_500, standby: 5_000 };
/** A sale that follows a longer gap ends a client's wait. */
const USUAL_GAP_MS = 400;

/** Rejects if a row is lost, whatever else has failed. */
export async function observeOutage(shop: OpenShop, outage: Outage, trace: Tracer): Promise<OutageRun> {
  try {
    return await observe(shop, outage, trace);
  } finally {
    await shop.checkRows();
  }
}

type Tracer = (logs: readonly LogLine[]) => Promise<void>;

async function observe(shop: OpenShop, outage: Outage, trace: Tracer): Promise<OutageRun> {
  const { cluster } = shop.lab;
  const nodeOf = await cluster.roles();
  const roles = { primary: nodeOf('leader'), standby: nodeOf('sync_standby'), other: nodeOf('replica') };
  const victim = roles[outage.victim];
  const { buyers, writers } = shop;
  const { etcdLeaderOn } = outage;
  const [leader] = await Promise.all([
    etcdLeaderOn === undefined
      ? etcdLeader(cluster.nodes)
      : moveEtcdLeader(cluster.nodes, roles[etcdLeaderOn]).then(() => roles[etcdLeaderOn]),
    shop.gatherClientsOn(roles.primary),
    sleep(CALM_MS - UNDISTURBED_MS),
  ]);
  await sleep(UNDISTURBED_MS + Math.random() * shop.cycleMs);
  await outage.before?.(shop, roles.primary);

  const startMs = performance.now();
  const { wallMs, undo } = await outage.cause(victim, roles, shop);
  const faultMs = wallMs - Date.now() + performance.now();
  try {
    await awaitSales(writers);
    await sleep(WATCH_MS[outage.victim]);
    await awaitSales(writers);
  } catch (error) {
    // A stalled disk would block the cluster's removal.
    await undo?.();
    throw error;
  }
  const tallies = buyers.map((each) => tallyBuyers(each, startMs));
  const { gapMs: standstillMs, endedMs } = longestGap(commitTimes(writers), startMs);
  const [direct, pooled] = buyers.map((each) => firstSaleAfter(each.writers, faultMs));

  const undoneMs = performance.now();
  await undo?.();
  const primary = await cluster.primary();
  if (outage.changesPrimary && primary === victim) throw new Error('the primary has not changed');
  const returned = primary === victim ? undefined : await awaitReturn(cluster, primary, victim);
  await awaitSales(writers);
  const sinceMs = undo === undefined ? endedMs - standstillMs : undoneMs;
  const back = returned && {
    streamsMs: returned.streamsMs - sinceMs,
    synchronousMs: returned.synchronousMs && returned.synchronousMs - sinceMs,
    standstillMs: longestGap(commitTimes(writers), undoneMs).gapMs,
  };
  const logs = await logsSince(cluster.nodes, wallMs);
  await trace(logs);
  const phases = phasesIn(logs.filter(({ ms }) => ms < undoneMs - faultMs));
  const steps = { ...phases, 'First commit': direct, 'First pooled commit': pooled };
  return { tallies, standstillMs, hadEtcdLeader: leader === victim, steps, back };
}

function commitTimes(writers: readonly DriverWriter[]): readonly number[] {
  return writers.flatMap(({ acknowledged }) => acknowledged.map(({ atMs }) => atMs)).toSorted((a, b) => a - b);
}

/** The time from the fault to the end of the first long gap between any two sales of these buyers. */
function firstSaleAfter(buyers: readonly DriverWriter[], faultMs: number): number | undefined {
  const times = commitTimes(buyers).map((ms) => ms - faultMs);
  return times.find((ms, index) => ms > 0 && ms - (times[index - 1] ?? 0) > USUAL_GAP_MS);
}
