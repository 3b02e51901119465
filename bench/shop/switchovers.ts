// Compares planned switchovers of a quiet shop, and a few failovers, with those of another checkout. One cluster runs at a time.
import { setTimeout as sleep } from 'node:timers/promises';
import { DriverLab } from '../../lab/drivers/driver-lab.ts';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { moveEtcdLeader } from '../../lab/installed/etcd.ts';
import { BETWEEN_ZONES } from '../../lab/network/slow-switch.ts';
import { type Buyers, type BuyerTally, type ShopWay, startBuyers, tallyBuyers } from '../../lab/shop/buyers.ts';
import { PAGER_CHANNEL, startPager } from '../../lab/shop/pager.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { table } from '../report/markdown.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';
import { SHOP_EVENTS, type ShopEvent } from './events.ts';
import { awaitSales } from './once.ts';

export const FAILOVER_IDS = ['postgres-killed', 'power-primary'];

interface SwitchoverOrder {
  readonly runs: number;
  /** Of each of `faults`. */
  readonly failovers: number;
  readonly faults: readonly string[];
  readonly baseline: string | undefined;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Result {
  readonly subject: string;
  readonly event: string;
  /** In the order of `WAYS`. */
  readonly tallies: readonly BuyerTally[];
}

const WAYS: readonly ShopWay[] = ['Virtual IP', 'Virtual IP, pooled'];
const [OWN, BASELINE] = ['Kornak', 'Baseline'];
const SETTLE_MS = 2_000;

export async function measureSwitchovers(order: SwitchoverOrder): Promise<void> {
  const missing = installedMissing();
  if (missing !== undefined) throw new Error(`cannot run the installed cluster: ${missing}`);
  const baseline = order.baseline === undefined ? [] : await measure(order, BASELINE, order.baseline);
  const results = [...baseline, ...(await measure(order, OWN, undefined))];
  const rows = [...new Set(results.map(({ event }) => event))].flatMap((event) => rowsOf(event, results));
  for (const line of ['', ...table(['Longest wait', ...WAYS, 'Failed logins', 'Cut pooled sessions'], rows)])
    order.say(line);
}

function repeated(ids: readonly string[], length: number): readonly ShopEvent[] {
  return SHOP_EVENTS.filter(({ id }) => ids.includes(id)).flatMap((event) => Array.from({ length }, () => event));
}

async function measure(
  order: SwitchoverOrder,
  subject: string,
  checkout: string | undefined,
): Promise<readonly Result[]> {
  const lab = await DriverLab.create({ checkout, links: BETWEEN_ZONES, more: PAGER_CHANNEL });
  try {
    startPager(lab.cluster);
    const buyers = await startBuyers(lab, WAYS, 'orders', 'quiet');
    const results: Result[] = [];
    for (const event of [...repeated(['switchover'], order.runs), ...repeated(order.faults, order.failovers)]) {
      const tallies = await observe(lab, buyers, event);
      results.push({ subject, event: event.title, tallies });
      order.journal.add('switchover', PRODUCTS.kornak, { subject, event: event.id, tallies });
      order.say(`${subject}: ${event.title}: ${tallies.map(({ waitMs }) => secondsText(waitMs)).join(', ')}`);
    }
    lab.stopClients();
    const lost = await lab.lost(buyers.flatMap(({ writers }) => writers));
    if (lost.length > 0) throw new Error(`${subject} lost ${lost.length} acknowledged rows`);
    return results;
  } finally {
    await lab.remove();
  }
}

async function observe(lab: DriverLab, buyers: readonly Buyers[], event: ShopEvent): Promise<readonly BuyerTally[]> {
  const { cluster } = lab;
  const writers = buyers.flatMap((each) => each.writers);
  await Promise.all(cluster.nodes.map((node) => node.boot()));
  const nodeOf = await cluster.roles();
  await moveEtcdLeader(cluster.nodes, nodeOf('replica'));
  if (event.kind === 'power') await lab.routeThrough(nodeOf('leader'));
  await awaitSales(writers);
  await sleep(SETTLE_MS + Math.random() * 1_000);
  const startMs = performance.now();
  await event.cause({ cluster, victim: nodeOf('leader'), standby: nodeOf('sync_standby'), lossySeconds: 0 });
  await awaitSales(writers);
  // A second outage can follow the first sale.
  await sleep(SETTLE_MS);
  await awaitSales(writers);
  return buyers.map((each) => tallyBuyers(each, startMs));
}

function rowsOf(event: string, results: readonly Result[]): readonly string[][] {
  const tallies = (subject: string, way: number): readonly BuyerTally[] =>
    results.flatMap((it) => (it.subject === subject && it.event === event ? (it.tallies[way] ?? []) : []));
  const waits = (subject: string, way: number) => summarise(tallies(subject, way).map(({ waitMs }) => waitMs));
  const row = (subject: string): string[] => [
    `${event}: ${subject}`,
    ...WAYS.map((_, way) => summaryToText(waits(subject, way))),
    String(WAYS.flatMap((_, way) => tallies(subject, way)).reduce((sum, it) => sum + it.failedLogins, 0)),
    String(tallies(subject, 1).reduce((sum, it) => sum + it.cutSessions, 0)),
  ];
  if (waits(BASELINE, 0).n === 0) return [row(OWN)];
  const ratios = WAYS.map((_, way) => (waits(OWN, way).median / waits(BASELINE, way).median).toFixed(2));
  return [row(BASELINE), row(OWN), [`${event}: ratio of the medians`, ...ratios, '', '']];
}
