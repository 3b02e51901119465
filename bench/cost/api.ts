// Measures REST API throughput and latency with ApacheBench. Each request opens a new connection, as a load balancer's check does.
// The client shares the machine.
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import { run, runChecked } from '../../src/local/process/run.ts';
import type { Journal } from '../journal.ts';
import { type Running, sideBySide } from './side-by-side.ts';

export interface ApiOrder {
  readonly products: readonly ProductName[];
  readonly seconds: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

const PATHS = ['/primary', '/cluster', '/metrics', '/config', '/readiness'] as const;
const CLIENTS = 10;
const WARM_S = 1;
/** `ab -t` would otherwise stop after 50,000 requests. */
const PER_SECOND_MAX = 100_000;

export async function measureApi(order: ApiOrder): Promise<void> {
  if ((await run(['ab', '-V'])).code !== 0) throw new Error('ab is missing: apt-get install apache2-utils');
  await sideBySide(order.products, async (all) => {
    for (const path of PATHS) {
      const rates = new Map<ProductName, number>();
      for (const running of all) rates.set(running.product, await measurePath(order, running, path));
      const [own, peer] = [rates.get('kornak'), rates.get('patroni')];
      if (own !== undefined && peer !== undefined)
        order.say(`${path}: ${(own / peer).toFixed(2)} times Patroni's rate`);
    }
  });
}

/** Returns the requests per second. */
async function measurePath({ seconds, journal, say }: ApiOrder, { product, primary }: Running, path: string) {
  const url = `http://127.0.0.1:${primary.apiPort}${path}`;
  await load(url, WARM_S);
  const figures = await load(url, seconds);
  const { perSecond, p50Ms, p99Ms, maxMs } = figures;
  journal.add('api', PRODUCTS[product], { path, clients: CLIENTS, seconds, ...figures });
  say(`${product} ${path}: ${Math.round(perSecond)} a second, p50 ${p50Ms} ms, p99 ${p99Ms} ms, max ${maxMs} ms`);
  return perSecond;
}

/** Throws unless every response has a 2xx status. Latencies are in whole milliseconds. */
async function load(url: string, seconds: number) {
  // -l accepts responses of different lengths.
  const flags = ['-q', '-l', '-c', CLIENTS, '-t', seconds, '-n', seconds * PER_SECOND_MAX].map(String);
  const report = await runChecked(['ab', ...flags, url], { timeoutMs: (seconds + 60) * 1_000 });
  const figure = (label: string): number => Number(new RegExp(`^ *${label} +([\\d.]+)`, 'm').exec(report)?.[1]);
  if (figure('Failed requests:') !== 0 || report.includes('Non-2xx')) throw new Error(`${url} failed:\n${report}`);
  return {
    perSecond: figure('Requests per second:'),
    p50Ms: figure('50%'),
    p99Ms: figure('99%'),
    maxMs: figure('100%'),
  };
}
