// Causes one event while the shop's buyers write, and counts what it cost them.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverLab } from '../../lab/drivers/driver-lab.ts';
import { type DriverWriter, stalled } from '../../lab/drivers/writer.ts';
import { moveEtcdLeader } from '../../lab/installed/etcd.ts';
import { type BuyerTally, type ShopWay, startBuyers, tallyBuyers, type Workload } from '../../lab/shop/buyers.ts';
import type { Page } from '../../lab/shop/pager.ts';
import { type LogLine, logsSince } from '../trace.ts';
import type { ShopEvent } from './events.ts';

const SETTLE_MS = 1_000;
const RECOVERY_MS = 60_000;
/** A second outage or a page can follow the first sale. */
const WATCH_MS: Readonly<Record<ShopEvent['kind'], number>> = {
  power: 1_000,
  stop: 1_500,
  pause: 3_000,
  'tolerated-pause': 8_000,
  network: 1_000,
};

export interface Shop {
  readonly lab: DriverLab;
  readonly ways: readonly ShopWay[];
  readonly workload: Workload;
  readonly pages: () => readonly Page[];
  /** The event comes at a random moment within this time. */
  readonly cycleMs: number;
  readonly lossySeconds: number;
}

export interface ShopRun {
  /** In the order of the shop's ways. */
  readonly tallies: readonly BuyerTally[];
  /** The failed requests that began, with a login, after PostgreSQL had exited. Only for a kill or a switchover. */
  readonly failedAfterExit: number | undefined;
  readonly hasNewPrimary: boolean;
  /** How many members ran pg_rewind, apart from the old primary. */
  readonly rewoundReplicas: number;
  readonly pages: readonly string[];
  readonly acknowledged: number;
  readonly lost: number;
  readonly errors: readonly string[];
  readonly logs: readonly LogLine[];
}

export async function observeEvent(shop: Shop, event: ShopEvent): Promise<ShopRun> {
  const { lab, ways, workload, cycleMs, lossySeconds } = shop;
  const { cluster } = lab;
  await Promise.all(cluster.nodes.map((node) => node.boot()));
  const nodeOf = await cluster.roles();
  const victim = nodeOf(event.victim);
  await Promise.all([moveEtcdLeader(cluster.nodes, nodeOf('replica')), lab.routeThrough(victim)]);
  if (ways.includes('Local proxy')) await lab.startLocalProxy(victim);
  const buyers = await startBuyers(lab, ways, workload);
  const writers = buyers.flatMap((each) => each.writers);
  await awaitSales(writers);
  await sleep(SETTLE_MS + Math.random() * cycleMs);
  const [early] = writers.flatMap(({ errors }) => errors);
  if (early !== undefined) throw new Error(`a client failed before the event: ${early}`);

  const startMs = performance.now();
  const startWallMs = Date.now();
  const earlierPages = shop.pages().length;
  const killedWallMs = await event.cause({ cluster, victim, standby: nodeOf('sync_standby'), lossySeconds });
  await awaitSales(writers);
  await sleep(WATCH_MS[event.kind]);
  await awaitSales(writers);
  lab.stopClients();

  const primary = await cluster.healthy();
  const logs = await logsSince(
    cluster.nodes.filter(({ isOn }) => isOn),
    startWallMs,
  );
  const exitMs = startMs + (typeof killedWallMs === 'number' ? killedWallMs - startWallMs : shutDownMs(logs));
  const failedVisits = buyers.flatMap(({ visitor }) => visitor.failedSentMs);
  const rewinds = logs.filter(({ node, text }) => node !== nodeOf('leader').name && text.includes('pg_rewind'));
  return {
    tallies: buyers.map((each) => tallyBuyers(each, startMs)),
    failedAfterExit: event.kind === 'stop' ? failedVisits.filter((sentMs) => sentMs > exitMs).length : undefined,
    hasNewPrimary: primary !== nodeOf('leader'),
    rewoundReplicas: new Set(rewinds.map(({ node }) => node)).size,
    pages: shop
      .pages()
      .slice(earlierPages)
      .map(({ alert, severity }) => `${alert} (${severity})`),
    acknowledged: writers.flatMap(({ acknowledged }) => acknowledged).length,
    lost: (await lab.lost(writers)).length,
    errors: writers.flatMap(({ errors, failedSentMs }) =>
      failedSentMs.map((sentMs, index) => `sent at ${(sentMs - startMs).toFixed(0)} ms: ${errors[index]}`),
    ),
    logs,
  };
}

export async function awaitSales(writers: readonly DriverWriter[]): Promise<void> {
  const idle = await stalled(writers, RECOVERY_MS);
  if (idle.length > 0) throw new Error(`clients do not write: ${idle.join('; ')}`);
}

/** When the first server exited, after the start of the event. 0 if none logged that. */
function shutDownMs(logs: readonly LogLine[]): number {
  return logs.find(({ text }) => text.includes('database system is shut down'))?.ms ?? 0;
}
