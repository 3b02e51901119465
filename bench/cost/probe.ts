// Measures what the client probe adds to the processor time of an idle installed cluster, beside one without it.
import { setTimeout as sleep } from 'node:timers/promises';
import { InstalledCluster } from '../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import type { MonitoringOrder } from './monitoring.ts';
import { ticksPerSecond } from './process-cost.ts';

const CLUSTER_FILE = 'proxy: { virtual_ip: 10.0.0.100 }\nalerts: { enabled: true }';
const SETTLE_MS = 40_000;
/** By process name. */
const PROGRAMS = {
  kornak: /^(node|MainThread|kornak)/,
  postgres: /^postgres/,
  proxies: /^(haproxy|pgbouncer)/,
  etcd: /^etcd/,
};

type Cost = Readonly<Record<keyof typeof PROGRAMS, number>>;

/** With `baseline`, the built checkout of a release without the probe, it measures everything that was added since. */
export async function measureProbe({ seconds, journal, say }: MonitoringOrder, baseline?: string): Promise<void> {
  const created = await Promise.allSettled([
    InstalledCluster.create(CLUSTER_FILE),
    InstalledCluster.create(`${CLUSTER_FILE}${baseline === undefined ? '\nprobe: { enabled: false }' : ''}`, baseline),
  ]);
  const clusters = created.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  try {
    for (const each of created) if (each.status === 'rejected') throw each.reason;
    await sleep(SETTLE_MS);
    const [on, off] = await Promise.all(clusters.map((cluster) => costsOf(cluster, seconds)));
    if (on === undefined || off === undefined || !on.isProbed || off.isProbed)
      throw new Error(`a replica must probe in the first cluster only: ${JSON.stringify({ on, off })}`);
    for (const role of ['primary', 'replicas'] as const) {
      const parts = (['kornak', 'postgres', 'proxies'] as const).map(
        (name) => [name, off[role][name], on[role][name]] as const,
      );
      const addedPercent = parts.reduce((sum, [, before, after]) => sum + after - before, 0);
      journal.add('probe', PRODUCTS.kornak, { role, seconds, addedPercent, on: on[role], off: off[role] });
      const texts = parts.map(([name, before, after]) => `${name} ${before.toFixed(2)} to ${after.toFixed(2)}`);
      say(`${role}: ${addedPercent.toFixed(2)} % of a core more (${texts.join(', ')})`);
    }
    // One machine's share depends on which etcd member leads.
    const [etcdOff, etcdOn] = [off, on].map(({ primary, replicas }) => ((primary.etcd + replicas.etcd) / 3).toFixed(2));
    say(`etcd, per member: ${etcdOff} to ${etcdOn} % of a core`);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.remove()));
  }
}

/** `replicas` is the sum of both. */
async function costsOf(
  cluster: InstalledCluster,
  seconds: number,
): Promise<{ primary: Cost; replicas: Cost; isProbed: boolean }> {
  const leader = await cluster.primary();
  const others = cluster.nodes.filter((node) => node !== leader);
  const [primary, replicas] = await Promise.all([percentOf([leader], seconds), percentOf(others, seconds)]);
  const metrics = await Promise.all(others.map((node) => cluster.api(node, '/metrics')));
  return { primary, replicas, isProbed: metrics.some((text) => /^kornak_probe_write_available\S* 1$/m.test(text)) };
}

async function percentOf(nodes: readonly InstalledNode[], seconds: number): Promise<Cost> {
  const read = async (): Promise<string> =>
    (await Promise.all(nodes.map((node) => node.try('cat /proc/[0-9]*/stat')))).map(({ stdout }) => stdout).join('');
  const before = await read();
  await sleep(seconds * 1000);
  const after = await read();
  const percent = (name: RegExp): number =>
    (100 * (ticksOf(after, name) - ticksOf(before, name))) / ticksPerSecond / seconds;
  return Object.fromEntries(Object.entries(PROGRAMS).map(([program, name]) => [program, percent(name)])) as Cost;
}

/** Includes children that have exited, such as PostgreSQL's backends. */
function ticksOf(stats: string, name: RegExp): number {
  return [...stats.matchAll(/^\d+ \((.*)\) (.*)$/gm)]
    .flatMap(([, command = '', fields = '']) => (name.test(command) ? fields.split(' ').slice(11, 15) : []))
    .reduce((sum, field) => sum + Number(field), 0);
}
