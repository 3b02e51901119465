// Waits for a standby to warm its cache, and measures what that costs the commits.
import { setTimeout as sleep } from 'node:timers/promises';
import type { BusyShop } from '../../../lab/busy-shop/busy-shop.ts';
import type { Visitors } from '../../../lab/busy-shop/visitors.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { holdsWithin, until } from '../../../src/local/wait.ts';
import { quantile } from '../../summary.ts';
import type { Figures } from './tables.ts';

const CURL = `echo "user = kornak:$(<shop.secrets/restapi.password)" |
  curl -sS --config - --max-time 5 --cacert shop.secrets/ca.crt --write-out '%{http_code}'`;
const POLL_MS = 1_000;
const START_WITHIN_MS = 60_000;
const SLOWEST_MS_PER_MB = 200;
const CALM_POLLS = 15;

/** `unsupported` for a release without warming, which takes the route for a health check. */
export async function cacheState(node: InstalledNode, path = '', method = 'GET'): Promise<string> {
  const { code, stdout, stderr } = await node.try(
    `${CURL} -X ${method} https://${node.address}:8008/kornak/cache/${path}`,
  );
  if (code !== 0) return `unknown (${stderr.trim()})`;
  const body = stdout.slice(0, -3);
  const status = stdout.slice(-3);
  if (status === '404' || body.includes('"patroni":')) return 'unsupported';
  return status === '200' ? (JSON.parse(body) as { state: string }).state : `unknown (HTTP ${status})`;
}

/** Makes the standby catch up with the primary's buffers now, instead of within its next rounds. */
export async function warmNow(shop: BusyShop, node: InstalledNode): Promise<void> {
  if ((await cacheState(node)) === 'unsupported') return;
  await cacheState(node, 'preparation/warming', 'POST');
  const isDone = async (): Promise<boolean> => (await cacheState(node, 'preparation/warming')) === 'done';
  await until('the standby is warm', isDone, START_WITHIN_MS + shop.size.hotMB * SLOWEST_MS_PER_MB);
}

/** Returns the commits' latencies while the standby was warming. It also ends at a deadline, so report the state afterwards. */
export async function awaitWarm(shop: BusyShop, node: InstalledNode, visitors: Visitors): Promise<readonly number[]> {
  const periods: (readonly [number, number])[] = [];
  const isDone = async (): Promise<boolean> => {
    const fromMs = Date.now();
    const state = await cacheState(node);
    if (['warm', 'backoff', 'off', 'unsupported'].includes(state)) return true;
    await sleep(POLL_MS);
    if (state === 'warming') periods.push([fromMs, Date.now()]);
    return false;
  };
  await holdsWithin(isDone, START_WITHIN_MS + shop.size.hotMB * SLOWEST_MS_PER_MB);
  return (await visitors.since(0))
    .filter(({ wallMs }) => periods.some(([fromMs, toMs]) => wallMs >= fromMs && wallMs < toMs))
    .flatMap(({ commitMs }) => commitMs ?? []);
}

/** Compares the commits while a rebooted standby warms with those just afterwards. */
export async function observeWarming(shop: BusyShop, node: InstalledNode, visitors: Visitors): Promise<Figures> {
  const startMs = Date.now();
  const warming = await awaitWarm(shop, node, visitors);
  if (warming.length === 0) return {};
  const warmMs = Date.now();
  // The polls take processor time, so the calm period has them too.
  for (let poll = 0; poll < CALM_POLLS; poll += 1) await cacheState(node).then(() => sleep(POLL_MS));
  const calm = (await visitors.since(warmMs)).flatMap(({ commitMs }) => commitMs ?? []);
  return {
    'wait for warming (s)': (warmMs - startMs) / 1_000,
    'commits while warming': warming.length,
    'commit p99 while warming (ms)': quantile(warming, 0.99),
    'commit p99 when calm (ms)': quantile(calm, 0.99),
    'commit p99, warming / calm': quantile(warming, 0.99) / quantile(calm, 0.99),
  };
}
