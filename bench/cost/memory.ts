// Measures the processor time, the memory and the new processes on the nodes of an idle installed cluster.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { InstalledCluster } from '../../lab/installed/cluster.ts';
import { type InstalledNode, OPERATOR_DIR } from '../../lab/installed/node.ts';
import { passwordHashText } from '../../src/config/values/password-hash.ts';
import { newPasswordHash } from '../../src/features/dashboard/server/passwords.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { until } from '../../src/local/wait.ts';
import type { CostOrder } from './order.ts';
import { KORNAK_PROGRAMS, type NodeUsage, PROGRAM_NAMES, readUsage } from './node-usage.ts';

const PLAIN_FILE = 'proxy: { virtual_ip: 10.0.0.100 }\nalerts: { enabled: true }';
const COMPLETE_FILE = `${PLAIN_FILE}
backup: { prefer_replica: false, repository: { path: ${OPERATOR_DIR}/backups } }
dashboard: { users: { alice: { role: viewer, password: { secret: alice.hash } } } }`;
const SETTLE_MS = 40_000;
const INTERVALS = 6;

interface NodeOrder extends CostOrder {
  /** The built checkout of another release, whose cluster runs at the same time from its own rendered files. */
  readonly baseline: string | undefined;
  /** Without backups and the dashboard. */
  readonly isPlain: boolean;
}

/** By the title of the row. */
type Figures = Readonly<Record<string, number>>;

export async function measureMemory({ seconds, journal, say, baseline, isPlain }: NodeOrder): Promise<void> {
  const checkouts = [...new Set([undefined, baseline])];
  const secrets = { 'alice.hash': passwordHashText(await newPasswordHash(randomUUID())) };
  const created = await Promise.allSettled(
    checkouts.map((checkout) => InstalledCluster.create(isPlain ? PLAIN_FILE : COMPLETE_FILE, checkout, { secrets })),
  );
  const clusters = created.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  const measure = async (cluster: InstalledCluster, index: number): Promise<readonly Figures[]> => {
    const primary = await cluster.primary();
    const all = await Promise.all(cluster.nodes.map((node) => figuresOf(node, seconds)));
    for (const [at, figures] of all.entries()) {
      const role = cluster.nodes[at] === primary ? 'primary' : 'replica';
      journal.add('memory', PRODUCTS.kornak, { checkout: checkouts[index], role, seconds, isPlain, ...figures });
    }
    if ((await cluster.healthy()) !== primary) throw new Error('the primary changed during the measurement');
    return all;
  };
  try {
    for (const each of created) if (each.status === 'rejected') throw each.reason;
    if (!isPlain) await Promise.all(clusters.map(takeFirstBackup));
    await sleep(SETTLE_MS);
    say(`Measuring for ${seconds} s on Node.js ${process.versions.node}. Each figure is the mean of three nodes.`);
    for (const line of tableLines(await Promise.all(clusters.map(measure)))) say(line);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.remove()));
  }
}

/** It would otherwise start by itself during the measurement. */
async function takeFirstBackup(cluster: InstalledCluster): Promise<void> {
  const primary = await cluster.primary();
  await primary.run('install -d -o postgres -g postgres backups');
  await until('the first backup is complete', () => primary.run('kornakctl backup create'), 60_000);
}

async function figuresOf(node: InstalledNode, seconds: number): Promise<Figures> {
  const first = await readUsage(node);
  const readings = [first];
  while (readings.length <= INTERVALS) {
    await sleep((seconds * 1000) / INTERVALS);
    readings.push(await readUsage(node));
  }
  const last = readings.at(-1) ?? first;
  const elapsedS = (last.atMs - first.atMs) / 1000;
  const kornak = Object.keys(KORNAK_PROGRAMS);
  const groups = Object.entries({
    ...Object.fromEntries(PROGRAM_NAMES.map((name) => [name, [name]])),
    'all of Kornak': kornak,
    'the node': PROGRAM_NAMES,
  });
  const percent = (names: readonly string[]): number =>
    (100 * (sum(valuesOf(last, names, 'cpuSeconds')) - sum(valuesOf(first, names, 'cpuSeconds')))) / elapsedS;
  const mib = (names: readonly string[]): number => mean(readings.map((it) => sum(valuesOf(it, names, 'privateMiB'))));
  return {
    ...Object.fromEntries(groups.map(([title, names]) => [`% of a core: ${title}`, percent(names)])),
    'new processes and threads a second': (last.pid - first.pid - INTERVALS) / elapsedS,
    ...Object.fromEntries(groups.map(([title, names]) => [`private MiB: ${title}`, mib(names)])),
    // On a machine of its own, a node pays for all of Node.js that its largest process has in memory.
    'MiB: Kornak with Node.js itself': mib(kornak) + Math.max(...valuesOf(last, kornak, 'filesMiB')),
  };
}

function valuesOf(
  { processes }: NodeUsage,
  programs: readonly string[],
  field: 'cpuSeconds' | 'privateMiB' | 'filesMiB',
): readonly number[] {
  return processes.filter(({ program }) => programs.includes(program)).map((each) => each[field]);
}

function tableLines(clusters: readonly (readonly Figures[])[]): readonly string[] {
  const rows = Object.keys(clusters[0]?.[0] ?? {}).map((title) => {
    const means = clusters.map((nodes) => mean(nodes.map((figures) => figures[title] ?? 0)));
    const [own = 0, other = 0] = means;
    return [title, ...[...means, ...(other > 0 ? [own / other] : [])].map((value) => value.toFixed(2))];
  });
  return [['', 'this build', ...(clusters.length > 1 ? ['baseline', 'ratio'] : [])], ...rows].map((cells) =>
    cells.map((cell, column) => (column === 0 ? cell.padEnd(36) : cell.padStart(12))).join(''),
  );
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length;
}
