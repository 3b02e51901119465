// Measures the memory of Kornak's processes on the nodes of an installed cluster with backups and alerts.
import { setTimeout as sleep } from 'node:timers/promises';
import { InstalledCluster } from '../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import type { MonitoringOrder } from './monitoring.ts';

const CLUSTER_FILE = `proxy: { virtual_ip: 10.0.0.100 }
alerts: { enabled: true }
backup: { prefer_replica: false, repository: { path: /var/lib/postgresql/backups } }`;
const SAMPLES = 5;
/** By command line. */
const PROCESSES = {
  agent: 'kornak /etc/kornak/kornak[.]yml',
  features: 'bundle/features[.]js',
  router: 'kornak route[r]',
  disk: 'disk/main[.]js',
  gate: 'kornak gat[e]',
  guard: 'guard/main[.]js',
};

interface Sample {
  readonly pssMiB: number;
  /** Each process's private memory. */
  readonly privateMiB: Readonly<Record<string, number>>;
  /** Node.js and its libraries, as far as the largest process has them in memory. On a machine of its own, a node pays for all of it. */
  readonly programMiB: number;
}

/** `baseline` is the built checkout of another release, whose cluster runs at the same time. */
export async function measureMemory({ seconds, journal, say }: MonitoringOrder, baseline?: string): Promise<void> {
  const measure = async (checkout: string | undefined): Promise<void> => {
    const cluster = await InstalledCluster.create(CLUSTER_FILE, checkout);
    try {
      const primary = await cluster.primary();
      const report = async (node: InstalledNode): Promise<void> => {
        const [sample, role] = [await medianSample(node, seconds), node === primary ? 'primary' : 'replica'];
        journal.add('memory', PRODUCTS.kornak, { checkout, role, seconds, ...sample });
        const parts = Object.entries({ ...sample.privateMiB, 'Node.js': sample.programMiB });
        say(
          `${checkout ?? 'this build'}, ${role}: ${aloneMiB(sample).toFixed(0)} MiB alone, PSS here ${sample.pssMiB.toFixed(0)} MiB ` +
            `(${parts.map(([name, mib]) => `${name} ${mib.toFixed(0)}`).join(', ')})`,
        );
      };
      await Promise.all(cluster.nodes.map(report));
    } finally {
      await cluster.remove();
    }
  };
  await Promise.all([...new Set([undefined, baseline])].map(measure));
}

/** Samples the second half of the time. */
async function medianSample(node: InstalledNode, seconds: number): Promise<Sample> {
  await sleep(seconds * 500);
  const samples: Sample[] = [];
  while (samples.length < SAMPLES) samples.push(await sleep((seconds * 500) / SAMPLES).then(() => sampleOf(node)));
  return samples.toSorted((one, other) => aloneMiB(one) - aloneMiB(other))[Math.floor(SAMPLES / 2)] as Sample;
}

function aloneMiB({ privateMiB, programMiB }: Sample): number {
  return Object.values(privateMiB).reduce((sum, mib) => sum + mib, programMiB);
}

async function sampleOf(node: InstalledNode): Promise<Sample> {
  const rows = await Promise.all(
    Object.entries(PROCESSES).map(async ([name, pattern]) => {
      const text = await node.run(`cat /proc/$(pgrep --oldest --full '${pattern}')/smaps_rollup`);
      const mib = (field: string): number => Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(text)?.[1]) / 1024;
      return { name, pss: mib('Pss'), own: mib('Anonymous'), files: mib('Rss') - mib('Anonymous') };
    }),
  );
  return {
    pssMiB: rows.reduce((sum, { pss }) => sum + pss, 0),
    privateMiB: Object.fromEntries(rows.map(({ name, own }) => [name, own])),
    programMiB: Math.max(...rows.map(({ files }) => files)),
  };
}
