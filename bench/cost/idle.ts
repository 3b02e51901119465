// Measures idle clusters: memory and CPU time of each agent, its guard and its helper processes, and requests to etcd.
// The products and the floor run at the same time, so that a change of load affects all alike.
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { type ProductName, PRODUCTS } from '../../src/local/cluster/product.ts';
import { startEtcd } from '../../src/local/etcd/etcd-cluster.ts';
import { isRunning, readProcess } from '../../src/system/process-table.ts';
import type { Journal, Measured } from '../journal.ts';
import { EtcdFront } from './etcd-front.ts';
import { Floor } from './floor.ts';
import { cpuMs, type Memory, memoryOf, pidsWith, wakeUps } from './process-cost.ts';

export interface IdleOrder {
  readonly products: readonly ProductName[];
  readonly seconds: number;
  /** Numbers of members. */
  readonly sizes: readonly number[];
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

/** Time for a new cluster to finish its startup work. V8 compacts the heap of a new process within about 105 s. */
const SETTLE_MS = 115_000;
/** The least time for the cluster that was started last. */
const SETTLE_LAST_MS = 60_000;

export interface MemberCost {
  readonly role: 'leader' | 'replica';
  readonly agent: Memory;
  readonly guard: Memory;
  readonly agentCpuPercent: number;
  readonly guardCpuPercent: number;
  /** The agent's other children, except PostgreSQL. */
  readonly helpersCpuPercent: number;
  readonly wakeUpsPerSecond: number;
  readonly requestsPerMinute: number;
  readonly requests: Readonly<Record<string, number>>;
}

interface MemberPids {
  readonly role: MemberCost['role'];
  readonly agent: number;
  readonly guard: readonly number[];
  readonly helpers: readonly number[];
}

/** A product's cluster, or the floor. Each has its own etcd. */
interface Subject {
  readonly product: Measured;
  readonly front: EtcdFront;
  readonly etcdUrl: string;
  readonly startMs?: number;
  readonly pids: () => readonly MemberPids[];
}

type Cleanups = (() => unknown)[];

export async function measureIdle({ products, seconds, sizes, journal, say }: IdleOrder): Promise<void> {
  for (const members of sizes) {
    const cleanups: Cleanups = [];
    try {
      const subjects: Subject[] = [];
      const settled = sleep(SETTLE_MS);
      for (const product of products) subjects.push(...(await startProduct(product, members, cleanups)));
      await Promise.all([settled, sleep(SETTLE_LAST_MS)]);
      for (const { product, ...found } of await Promise.all(subjects.map((each) => idleOf(each, seconds)))) {
        const meanCpuPercent = sum(found.costs.map(cpuPercentOf)) / members;
        journal.add('idle', product, { members, seconds, meanCpuPercent, ...found });
        say(
          `${product.version()}, ${members} members, ${seconds} s idle: ${meanCpuPercent.toFixed(2)} % CPU per member; ` +
            `etcd ${found.etcdCpuPercent.toFixed(2)} % CPU`,
        );
        say(found.costs.map((each) => `  ${costText(each)}`).join('\n'));
      }
    } finally {
      for (const cleanup of cleanups.toReversed()) await cleanup();
    }
  }
}

/** Kornak comes with its floor. */
async function startProduct(product: ProductName, members: number, cleanups: Cleanups): Promise<readonly Subject[]> {
  const front = await EtcdFront.listen();
  cleanups.push(() => front.close());
  const cluster = await BenchCluster.prepare({ product, mode: 'on', members, etcdMembers: 1, etcdFrontUrl: front.url });
  cleanups.push(() => cluster.stop());
  const [etcdUrl = ''] = cluster.etcd.endpoints;
  front.serve(etcdUrl, () => cluster.members.map(({ agentPid }) => agentPid));
  const fromMs = performance.now();
  cluster.startAll();
  const primary = await cluster.whole();
  const startMs = performance.now() - fromMs;
  await cluster.ready();
  const pidsOf = (member: Member): MemberPids => {
    const { guard, jobs } = member.processes();
    const role = member === primary ? 'leader' : 'replica';
    return { role, agent: member.agentPid, guard: guard.map(({ pid }) => pid), helpers: jobs.map(({ pid }) => pid) };
  };
  const subject = { product: PRODUCTS[product], front, etcdUrl, startMs, pids: () => cluster.members.map(pidsOf) };
  return product === 'kornak' ? [subject, await startFloor(primary, cluster.members, cleanups)] : [subject];
}

async function startFloor(primary: Member, members: readonly Member[], cleanups: Cleanups): Promise<Subject> {
  const [front, etcd, floor] = [await EtcdFront.listen(), await startEtcd({ size: 1 }), new Floor()];
  cleanups.push(
    () => front.close(),
    () => etcd.stop(),
    () => floor.stop(),
  );
  const [etcdUrl = ''] = etcd.endpoints;
  const agents = (): readonly number[] => floor.programs.map(({ id }) => id.pid);
  front.serve(etcdUrl, agents);
  await floor.start(primary, members, front.url);
  return {
    product: { name: 'floor', version: () => `Floor on Node.js ${process.versions.node}` },
    front,
    etcdUrl,
    pids: () => agents().map((agent, at) => ({ role: at === 0 ? 'leader' : 'replica', agent, guard: [], helpers: [] })),
  };
}

async function idleOf({ product, front, etcdUrl, startMs, pids }: Subject, seconds: number) {
  const etcd = (await pidsWith('etcd', etcdUrl)).slice(-1);
  const members = pids();
  front.reset();
  const [etcdCpuPercent, costs] = await Promise.all([
    cpuPercent(etcd, seconds),
    Promise.all(members.map((member) => costOf(member, front, seconds))),
  ]);
  for (const { role, agent } of members) {
    const found = readProcess(agent);
    if (found === undefined || !isRunning(found)) throw new Error(`${product.name}: a ${role} exited during the run`);
  }
  return { product, startMs, etcdCpuPercent, unattributed: sum([...(front.counts.get(0)?.values() ?? [])]), costs };
}

async function costOf(pids: MemberPids, front: EtcdFront, seconds: number): Promise<MemberCost> {
  const { role, agent, guard, helpers } = pids;
  const [agentCpuPercent, guardCpuPercent, helpersCpuPercent, wakeUpsPerSecond] = await Promise.all([
    cpuPercent([agent], seconds),
    cpuPercent(guard, seconds),
    cpuPercent(helpers, seconds),
    perSecond(wakeUps, [agent, ...guard, ...helpers], seconds),
  ]);
  const requests = [...(front.counts.get(agent) ?? [])].map(([path, count]) => [path, (count * 60) / seconds] as const);
  return {
    role,
    agent: await memoryOf(agent),
    guard: await memoryOf(guard[0]),
    agentCpuPercent,
    guardCpuPercent,
    helpersCpuPercent,
    wakeUpsPerSecond,
    requestsPerMinute: sum(requests.map(([, count]) => count)),
    requests: Object.fromEntries(requests),
  };
}

async function cpuPercent(pids: readonly number[], seconds: number): Promise<number> {
  return ((await perSecond(cpuMs, pids, seconds)) / 1_000) * 100;
}

/** How fast a counter of these processes grows. */
async function perSecond(
  read: (pid: number) => Promise<number>,
  pids: readonly number[],
  seconds: number,
): Promise<number> {
  const total = async (): Promise<number> => sum(await Promise.all(pids.map((pid) => read(pid))));
  const before = await total();
  await sleep(seconds * 1_000);
  return ((await total()) - before) / seconds;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0);
}

function cpuPercentOf({ agentCpuPercent, guardCpuPercent, helpersCpuPercent }: MemberCost): number {
  return agentCpuPercent + guardCpuPercent + helpersCpuPercent;
}

function costText(cost: MemberCost): string {
  const { role, agent, guard, agentCpuPercent, guardCpuPercent, helpersCpuPercent, requestsPerMinute } = cost;
  const total = cpuPercentOf(cost);
  const memory = ({ rssMiB, pssMiB }: Memory): string => `RSS ${rssMiB.toFixed(1)} PSS ${pssMiB.toFixed(1)} MiB`;
  return (
    `${role}: agent ${memory(agent)}, guard ${memory(guard)}, CPU ${total.toFixed(2)} % ` +
    `(agent ${agentCpuPercent.toFixed(2)}, guard ${guardCpuPercent.toFixed(2)}, helpers ${helpersCpuPercent.toFixed(2)}), ` +
    `${cost.wakeUpsPerSecond.toFixed(1)} wake-ups a second, ${requestsPerMinute.toFixed(1)} etcd requests a minute`
  );
}
