// Measures what alerting and scraping add to each member's processor time, and how soon "no primary" arrives without etcd.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../src/local/cluster/member.ts';
import { allOf } from '../../src/local/cluster/member-processes.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { argumentsOf, type ProcessId } from '../../src/local/process/processes.ts';
import { until } from '../../src/local/wait.ts';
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
const SETTLE_MS = 60_000;
/** The interval that `monitoring generate` writes. */
const SCRAPE_MS = 10_000;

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
  // An agent gets cheaper as it warms up, so the cluster without monitoring runs at the same time.
  const order = { product: 'kornak', mode: 'on', etcdMembers: 1 } as const;
  const [cluster, control] = await Promise.all([BenchCluster.prepare(order), BenchCluster.prepare(order)]);
  try {
    for (const member of cluster.members)
      await member.edit({ kornak: { alerts: { channels: [{ webhook: { url } }], heartbeat_url: url } } });
    const [primary, controlPrimary] = await Promise.all([startWithTables(cluster), startWithTables(control)]);
    const monitored = [primary, ...cluster.others(primary)];
    const plain = [controlPrimary, ...control.others(controlPrimary)];
    await scrape(monitored, SETTLE_MS);
    const [on, off] = await Promise.all([
      cpuOf(monitored, seconds),
      cpuOf(plain, seconds),
      scrape(monitored, seconds * 1000),
    ]);
    for (const [index, { percent: onPercent, hostPercent }] of on.entries()) {
      const offPercent = off[index]?.percent ?? 0;
      const role = index === 0 ? 'primary' : 'replica';
      journal.add('monitoring', PRODUCTS.kornak, { role, tables: TABLES, seconds, offPercent, onPercent, hostPercent });
      say(
        `${role}: ${offPercent.toFixed(2)} % of a core without monitoring, ${onPercent.toFixed(2)} % with it, ` +
          `of which ${hostPercent.toFixed(2)} % in the feature host`,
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
    await Promise.all([cluster.stop(), control.stop()]);
  }
}

async function startWithTables(cluster: BenchCluster): Promise<Member> {
  cluster.startAll();
  const primary = await cluster.ready();
  for (let first = 1; first <= TABLES; first += TABLES_PER_TRANSACTION)
    await primary.sql(`do $$ begin for n in ${first}..${first + TABLES_PER_TRANSACTION - 1} loop
      execute format('create table t%s as select 1 as id', n); end loop; end $$`);
  return primary;
}

async function scrape(members: readonly Member[], forMs: number): Promise<void> {
  for (const endMs = performance.now() + forMs; performance.now() < endMs;)
    await Promise.all([sleep(SCRAPE_MS), ...members.map((member) => member.api('/metrics'))]);
}

/** `percent` covers the agent, the feature host, the guard and PostgreSQL. */
function cpuOf(members: readonly Member[], seconds: number): Promise<{ percent: number; hostPercent: number }[]> {
  const measure = async (member: Member) => {
    const all = (): readonly ProcessId[] => allOf(member.processes());
    const host = all().filter(({ pid }) => argumentsOf(pid).some((word) => word.endsWith('bundle/features.js')));
    const [before, hostBefore] = await Promise.all([cpuSeconds(all()), cpuSeconds(host)]);
    await sleep(seconds * 1000);
    const [after, hostAfter] = await Promise.all([cpuSeconds(all()), cpuSeconds(host)]);
    return { percent: (100 * (after - before)) / seconds, hostPercent: (100 * (hostAfter - hostBefore)) / seconds };
  };
  return Promise.all(members.map(measure));
}

/** Includes children that have exited, such as PostgreSQL's backends. */
async function cpuSeconds(processes: readonly ProcessId[]): Promise<number> {
  const stats = await Promise.all(processes.map(({ pid }) => readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')));
  const ticks = stats.flatMap((stat) =>
    stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15),
  );
  return ticks.reduce((sum, field) => sum + Number(field), 0) / ticksPerSecond;
}
