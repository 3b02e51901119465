// Measures what twenty open dashboard tabs add to an idle cluster. Each tab acts like a separate browser on the Performance page,
// which is the most expensive one: it has its own event stream, and fetches the locks, the load and the charts after every sample.
import { once, setMaxListeners } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../src/local/cluster/member.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import type { Journal } from '../journal.ts';
import { cpuMs } from './process-cost.ts';

interface DashboardOrder {
  readonly seconds: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

const TABS = 20;
const SETTLE_MS = 15_000;

export async function measureDashboard({ seconds, journal, say }: DashboardOrder): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', etcdMembers: 1 });
  const closing = new AbortController();
  // Every open request of every tab listens to this signal.
  setMaxListeners(0, closing.signal);
  try {
    const ports = await freePorts(cluster.members.length);
    for (const [index, member] of cluster.members.entries())
      await member.edit({ kornak: { dashboard: { listen: `127.0.0.1:${ports[index]}` } } });
    cluster.startAll();
    const primary = await cluster.ready();
    const url = `http://127.0.0.1:${ports[cluster.members.indexOf(primary)]}/api/`;
    await until('the dashboard answers', async () => (await fetch(`${url}session`)).ok);
    const firstLoadKiB = (await firstLoadBytes(new URL('/', url).href)) / 1024;
    say(`first load: ${firstLoadKiB.toFixed(1)} KiB gzipped`);
    for (const tabs of [0, TABS]) {
      await Promise.all(Array.from({ length: tabs }, () => openTab(url, primary.name, closing.signal)));
      await sleep(SETTLE_MS);
      const cost = await costOver(seconds, primary, cluster.others(primary));
      journal.add('dashboard', PRODUCTS.kornak, { tabs, seconds, firstLoadKiB, ...cost });
      say(
        `${tabs} tabs: ${Object.entries(cost)
          .map(([name, value]) => `${name} ${value.toFixed(2)}`)
          .join(', ')}`,
      );
    }
  } finally {
    closing.abort();
    await cluster.stop();
  }
}

/** The page and the files that it names, as they are sent. */
async function firstLoadBytes(page: string): Promise<number> {
  const names = [...(await (await fetch(page)).text()).matchAll(/(?:src|href)="([^"]+)"/g)].map(
    ([, name = '']) => name,
  );
  const sizes = ['', ...names].map(async (name) => {
    const request = get(new URL(name, page), { headers: { 'accept-encoding': 'gzip' } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return (await buffer(response)).length;
  });
  return (await Promise.all(sizes)).reduce((a, b) => a + b, 0);
}

async function openTab(url: string, member: string, signal: AbortSignal): Promise<void> {
  const [stream] = (await once(get(`${url}stream`, { signal }), 'response')) as [IncomingMessage];
  if (stream.statusCode !== 200) throw new Error(`the event stream has status ${stream.statusCode}`);
  stream.on('error', () => undefined);
  stream.on('data', (chunk: Buffer) => {
    if (!chunk.includes('event: sampled')) return;
    for (const path of [`stats/locks?member=${member}`, 'load?last=3600000', 'samples?last=3600000'])
      fetch(url + path, { signal })
        .then((response) => response.arrayBuffer())
        .catch(() => undefined);
  });
}

/** The primary serves the dashboard. Its HA loop is the one that matters most. */
async function costOver(seconds: number, primary: Member, others: readonly Member[]): Promise<Record<string, number>> {
  const sum = async (ids: readonly { readonly pid: number }[], withChildren = false): Promise<number> =>
    (await Promise.all(ids.map(({ pid }) => cpuMs(pid, withChildren)))).reduce((a, b) => a + b, 0);
  const total = async (member: Member): Promise<number> => {
    const { agent, jobs, postgres } = member.processes();
    return sum([...agent, ...jobs, ...postgres], true);
  };
  const read = async () => {
    const { text } = await primary.api('/metrics');
    const metric = (name: string): number => Number(new RegExp(`^kornak_${name}\\{.*\\} (\\S+)$`, 'm').exec(text)?.[1]);
    return {
      atMs: performance.now(),
      host: await sum(primary.processes().jobs),
      agent: await sum(primary.processes().agent),
      member: await total(primary),
      others: (await Promise.all(others.map(total))).reduce((a, b) => a + b, 0),
      delayS: metric('loop_delay_seconds_sum'),
      cycleS: metric('cycle_seconds_sum'),
      cycles: metric('cycle_seconds_count'),
    };
  };
  const before = await read();
  await sleep(seconds * 1_000);
  const after = await read();
  const per = (field: keyof typeof after, unit: keyof typeof after): number =>
    (after[field] - before[field]) / (after[unit] - before[unit]);
  return {
    hostCpuPercent: 100 * per('host', 'atMs'),
    agentCpuPercent: 100 * per('agent', 'atMs'),
    memberCpuPercent: 100 * per('member', 'atMs'),
    otherMembersCpuPercent: 100 * per('others', 'atMs'),
    meanLoopDelayMs: 1_000 * per('delayS', 'cycles'),
    meanCycleMs: 1_000 * per('cycleS', 'cycles'),
  };
}
