// Measures what the shop's cluster reads and computes after its visitors have left.
import { setTimeout as sleep } from 'node:timers/promises';
import type { BusyShop } from '../../../lab/busy-shop/busy-shop.ts';
import { KORNAK_PROGRAMS, readUsage } from '../../cost/node-usage.ts';
import { prepare } from './events.ts';
import type { Figures } from './tables.ts';
import { warmNow } from './warming.ts';

const VISIT_MS = 3_000;
const SETTLE_MS = 10_000;
/** The disk sees a read only if the kernel has not cached the page. */
const EVICT_TABLES = `for file in $(find /var/lib/postgresql/*/shop/base -type f -size +2M); do
  dd if=$file count=0 iflag=nocache; done`;

export async function becomeIdle(shop: BusyShop): Promise<void> {
  await prepare(shop, { state: 'warm' });
  const standby = (await shop.cluster.roles())('sync_standby');
  const visitors = await shop.startVisitors();
  await sleep(VISIT_MS);
  await visitors.stop();
  await sleep(SETTLE_MS);
  await warmNow(shop, standby);
}

/** Each figure is the sum of the three machines. */
export async function observeIdle(shop: BusyShop, seconds: number): Promise<Figures> {
  await Promise.all(shop.cluster.nodes.map((node) => node.run(EVICT_TABLES)));
  const first = await readTotals(shop);
  await sleep(seconds * 1_000);
  const last = await readTotals(shop);
  const growth = (total: keyof Totals): number => last[total] - first[total];
  return {
    'read from the disks (bytes)': growth('readBytes'),
    'CPU of Kornak (% of a core)': (100 * growth('kornakSeconds')) / growth('seconds'),
    'CPU of PostgreSQL (% of a core)': (100 * growth('postgresSeconds')) / growth('seconds'),
  };
}

type Totals = Readonly<Record<'seconds' | 'readBytes' | 'kornakSeconds' | 'postgresSeconds', number>>;

async function readTotals(shop: BusyShop): Promise<Totals> {
  const { nodes } = shop.cluster;
  const processes = (await Promise.all(nodes.map(readUsage))).flatMap((usage) => usage.processes);
  const cpuOf = (programs: readonly string[]): number =>
    processes.reduce((sum, { program, cpuSeconds }) => sum + (programs.includes(program) ? cpuSeconds : 0), 0);
  return {
    seconds: performance.now() / 1_000,
    readBytes: nodes.reduce((sum, node) => sum + shop.diskOf(node).get('readBytes'), 0),
    kornakSeconds: cpuOf(Object.keys(KORNAK_PROGRAMS)),
    postgresSeconds: cpuOf(['PostgreSQL']),
  };
}
