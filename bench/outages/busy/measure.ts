// Measures what switchovers and power cuts cost a shop with real data on limited disks. Each build gets one cluster for all its events.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { BusyShop, busyShopMissing, type ShopSize } from '../../../lab/busy-shop/busy-shop.ts';
import { PRODUCTS } from '../../../src/local/cluster/product.ts';
import type { CostOrder } from '../../cost/order.ts';
import { TITLES } from '../tables.ts';
import { BUSY_EVENTS } from './events.ts';
import { becomeIdle, observeIdle } from './idle.ts';
import { observeEvent } from './once.ts';
import { type BusyResult, busyTables, figuresText } from './tables.ts';

export const BUSY_IDS: readonly string[] = ['idle', ...Object.keys(BUSY_EVENTS)];
const BASELINE_IDS = ['idle', 'warm', 'writes'];
const SIZES = `SELECT format('the database has %s, and the products %s; wal_compression is %s',
  pg_size_pretty(pg_database_size('shop')), pg_size_pretty(pg_table_size('products')), current_setting('wal_compression'))`;

/** `seconds` is the length of one idle run. */
interface BusyOrder extends CostOrder {
  readonly runs: number;
  /** For both builds. Empty: all events, and `BASELINE_IDS` for the baseline. */
  readonly only: readonly string[];
  readonly baseline: string | undefined;
  readonly size: ShopSize;
  readonly traceDir: string;
}

export async function measureBusyShop(order: BusyOrder): Promise<void> {
  const missing = busyShopMissing();
  if (missing !== undefined) throw new Error(`cannot run the busy shop: ${missing}`);
  await mkdir(order.traceDir, { recursive: true });
  const results: BusyResult[] = [];
  try {
    for (const checkout of new Set([undefined, order.baseline])) await measure(order, checkout, results);
  } finally {
    for (const line of busyTables(results)) order.say(line);
  }
  const problems = results.flatMap((run) => run.problems.map((problem) => `${run.subject}: ${run.event}: ${problem}`));
  if (problems.length > 0) throw new Error(problems.join('\n'));
}

/** Adds each result at once, so that a later failure does not discard it. */
async function measure(order: BusyOrder, checkout: string | undefined, results: BusyResult[]): Promise<void> {
  const { runs, only, size, seconds, traceDir, journal } = order;
  const [subject, usualIds] = checkout === undefined ? [TITLES.own, BUSY_IDS] : [TITLES.baseline, BASELINE_IDS];
  const ids = only.length > 0 ? only : usualIds;
  const say = (text: string): void => order.say(`[${process.uptime().toFixed(0)} s] ${subject}: ${text}`);
  const add = (result: BusyResult, ...notes: readonly string[]): void => {
    results.push(result);
    journal.add('busy-shop', PRODUCTS.kornak, { ...result, ...size, checkout, notes });
    say([`${result.event}: ${figuresText(result.figures)}`, ...result.problems, ...notes].join('; '));
  };
  const shop = await BusyShop.create(size, checkout);
  try {
    say(await (await shop.cluster.primary()).sql(SIZES));
    if (ids.includes('idle')) {
      await becomeIdle(shop);
      for (let run = 0; run < runs; run += 1)
        add({ subject, event: 'Idle', figures: await observeIdle(shop, seconds), problems: [] });
    }
    for (const [id, event] of Object.entries(BUSY_EVENTS).filter(([each]) => ids.includes(each)))
      for (let run = 0; run < runs; run += 1) {
        const trace = `busy-${subject.toLowerCase()}-${id}-${Date.now()}`;
        const { note, ...observed } = await observeEvent(shop, event, join(traceDir, trace));
        add({ subject, event: event.title, ...observed }, note, `${trace}.log`);
      }
  } finally {
    await shop.remove();
  }
}
