// Measures what alerting and scraping add to each member's processor time, and how soon "no primary" arrives without etcd.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../src/lab/cluster/member.ts';
import { allOf } from '../../src/lab/cluster/member-processes.ts';
import { PRODUCTS } from '../../src/lab/cluster/product.ts';
import { until } from '../../src/lab/wait.ts';
import { BenchCluster } from '../cluster.ts';
import type { Journal } from '../journal.ts';
import { ticksPerSecond } from './process-cost.ts';

export interface MonitoringOrder {
  readonly seconds: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

const TABLES = 2_000;
const TABLES_PER_TRANSACTION = 250;
const SETTLE_MS = 20_000;
const SCRAPE_MS = 5_000;

export async function measureMonitoring({ seconds, journal, say }: MonitoringOrder): Promise<void> {
  let alarmMs: number | undefined;
  const receiver = createServer((request, response) => {
    const note = (body: unknown): void => {
      if ((body as { alert?: string }).alert === 'no_primary') alarmMs ??= performance.now();
      response.end();
    };
    json(request).then(note, () => response.end());
  }).listen(0, '127.0.0.1');
  await once(receiver, 'listening');
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', etcdMembers: 1 });
  try {
    cluster.startAll();
    const primary = await cluster.ready();
    await createTables(primary);
    await sleep(SETTLE_MS);
    const without = await cpuPercents(cluster.members, seconds, false);
    await enableAlerts(cluster.members, url);
    await sleep(SETTLE_MS);
    const withMonitoring = await cpuPercents(cluster.members, seconds, true);
    for (const [index, member] of cluster.members.entries()) {
      const [offPercent = 0, onPercent = 0] = [without[index], withMonitoring[index]];
      const role = member === primary ? 'primary' : 'replica';
      journal.add('monitoring', PRODUCTS.kornak, { role, tables: TABLES, seconds, offPercent, onPercent });
      say(
        `${role}: ${offPercent.toFixed(2)} % of a core without monitoring, ${onPercent.toFixed(2)} % with it: ${(onPercent - offPercent).toFixed(2)} % more`,
      );
    }
    // A host that hangs is the slowest case, because every request to it runs into its timeout.
    const faultMs = performance.now();
    for (const member of cluster.etcd.members) member.freeze();
    await primary.freeze();
    const noPrimaryMs = (await until('"no primary" arrives', () => alarmMs, 60_000)) - faultMs;
    journal.add('alert-latency', PRODUCTS.kornak, { noPrimaryMs });
    say(`"no primary" arrived ${(noPrimaryMs / 1000).toFixed(1)} s after the primary and etcd froze`);
  } finally {
    receiver.close();
    await cluster.stop();
  }
}

async function createTables(primary: Member): Promise<void> {
  for (let first = 1; first <= TABLES; first += TABLES_PER_TRANSACTION)
    await primary.sql(`do $$ begin for n in ${first}..${first + TABLES_PER_TRANSACTION - 1} loop
      execute format('create table t%s as select 1 as id', n); end loop; end $$`);
}

async function enableAlerts(members: readonly Member[], url: string): Promise<void> {
  for (const member of members) {
    await member.edit({ kornak: { alerts: { channels: [{ webhook: { url } }], heartbeat_url: url } } });
    member.signal('SIGHUP');
  }
  for (const member of members)
    await until('alerts are evaluated', async () =>
      (await member.api('/metrics')).text.includes('kornak_alert_queue_length'),
    );
}

async function cpuPercents(
  members: readonly Member[],
  seconds: number,
  isScraped: boolean,
): Promise<readonly number[]> {
  const before = await Promise.all(members.map(cpuSeconds));
  const startMs = performance.now();
  while (performance.now() - startMs < seconds * 1000)
    await Promise.all([sleep(SCRAPE_MS), ...(isScraped ? members.map((member) => member.api('/metrics')) : [])]);
  const after = await Promise.all(members.map(cpuSeconds));
  const elapsedSeconds = (performance.now() - startMs) / 1000;
  return after.map((used, index) => (100 * (used - (before[index] ?? 0))) / elapsedSeconds);
}

/** The agent, the feature host, the guard and PostgreSQL, including their children that have exited, such as backends. */
async function cpuSeconds(member: Member): Promise<number> {
  const stats = await Promise.all(
    allOf(member.processes()).map(({ pid }) => readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')),
  );
  const ticks = stats.flatMap((stat) =>
    stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15),
  );
  return ticks.reduce((sum, field) => sum + Number(field), 0) / ticksPerSecond;
}
