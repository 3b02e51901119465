// Measures an idle cluster: memory and CPU time of each agent, its guard and its helper processes, and requests to etcd.
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../cluster.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { EtcdFront } from './etcd-front.ts';
import { cpuMs, type Memory, memoryOf, pidsWith } from './process-cost.ts';

export interface IdleOrder {
  readonly products: readonly ProductName[];
  readonly seconds: number;
  /** Numbers of members. */
  readonly sizes: readonly number[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** Time for a new cluster to finish its startup work. */
const SETTLE_MS = 60_000;

export interface MemberCost {
  readonly role: 'leader' | 'replica';
  readonly agent: Memory;
  readonly guard: Memory;
  readonly agentCpuPercent: number;
  readonly guardCpuPercent: number;
  /** The agent's other children, except PostgreSQL. */
  readonly helpersCpuPercent: number;
  readonly requestsPerMinute: number;
  readonly requests: Readonly<Record<string, number>>;
}

export async function measureIdle({ products, seconds, sizes, journal, say }: IdleOrder): Promise<void> {
  for (const members of sizes)
    for (const product of products) {
      const found = await idleOf(product, members, seconds);
      journal.add('idle', PRODUCTS[product], { members, seconds, ...found });
      say(
        `${product}, ${members} members, ${seconds} s idle, whole after ${Math.round(found.startMs)} ms; etcd ${found.etcdCpuPercent.toFixed(2)} % CPU`,
      );
      for (const each of found.costs) say(`  ${costText(each)}`);
    }
}

async function idleOf(product: ProductName, members: number, seconds: number) {
  const front = await EtcdFront.listen();
  const cluster = await BenchCluster.prepare({
    product,
    mode: 'on',
    members,
    etcdMembers: 1,
    etcdFrontUrl: front.url,
  });
  try {
    front.serve(cluster.etcd.endpoints[0] ?? '', () => cluster.members.map(({ agentPid }) => agentPid));
    const startMs = performance.now();
    cluster.startAll();
    await cluster.whole();
    const wholeMs = performance.now() - startMs;
    const primary = await cluster.ready();
    await sleep(SETTLE_MS);
    const etcd = (await pidsWith('etcd', cluster.etcd.endpoints[0] ?? '')).at(-1);
    const watched = cluster.members.map((node) => {
      const { guard, jobs } = node.processes();
      return { node, guard: guard[0]?.pid, helpers: jobs.map(({ pid }) => pid) };
    });
    const readCpu = () =>
      Promise.all(
        watched.map(({ node, guard, helpers }) =>
          Promise.all([cpuMs(node.agentPid), cpuMs(guard), totalCpuMs(helpers)]),
        ),
      );
    const [before, etcdBefore] = [await readCpu(), await cpuMs(etcd)];
    front.reset();
    const fromMs = performance.now();
    await sleep(seconds * 1_000);
    const tookMs = performance.now() - fromMs;
    const counts = new Map([...front.counts].map(([pid, paths]) => [pid, new Map(paths)]));
    const [after, etcdAfter] = [await readCpu(), await cpuMs(etcd)];
    const share = (fromCpuMs = 0, toCpuMs = 0): number => ((toCpuMs - fromCpuMs) / tookMs) * 100;
    const costs = await Promise.all(
      watched.map(async ({ node, guard }, index): Promise<MemberCost> => {
        const paths = counts.get(node.agentPid) ?? new Map<string, number>();
        const perMinute = (number: number): number => (number * 60_000) / tookMs;
        return {
          role: node === primary ? 'leader' : 'replica',
          agent: await memoryOf(node.agentPid),
          guard: await memoryOf(guard),
          agentCpuPercent: share(before[index]?.[0], after[index]?.[0]),
          guardCpuPercent: share(before[index]?.[1], after[index]?.[1]),
          helpersCpuPercent: share(before[index]?.[2], after[index]?.[2]),
          requestsPerMinute: perMinute([...paths.values()].reduce((sum, each) => sum + each, 0)),
          requests: Object.fromEntries([...paths].map(([path, number]) => [path, perMinute(number)])),
        };
      }),
    );
    const unattributed = [...(counts.get(0)?.values() ?? [])].reduce((sum, each) => sum + each, 0);
    return { startMs: wholeMs, etcdCpuPercent: share(etcdBefore, etcdAfter), unattributed, costs };
  } finally {
    await cluster.stop();
    front.close();
  }
}

async function totalCpuMs(pids: readonly number[]): Promise<number> {
  return (await Promise.all(pids.map((pid) => cpuMs(pid)))).reduce((sum, each) => sum + each, 0);
}

function costText(cost: MemberCost): string {
  const { role, agent, guard, agentCpuPercent, guardCpuPercent, helpersCpuPercent, requestsPerMinute } = cost;
  const total = agentCpuPercent + guardCpuPercent + helpersCpuPercent;
  const memory = ({ rssMiB, pssMiB }: Memory): string => `RSS ${rssMiB.toFixed(1)} PSS ${pssMiB.toFixed(1)} MiB`;
  return (
    `${role}: agent ${memory(agent)}, guard ${memory(guard)}, CPU ${total.toFixed(2)} % ` +
    `(agent ${agentCpuPercent.toFixed(2)}, guard ${guardCpuPercent.toFixed(2)}, helpers ${helpersCpuPercent.toFixed(2)}), ` +
    `${requestsPerMinute.toFixed(1)} etcd requests a minute`
  );
}
