// One run of one fault: inject it at a random moment, undo it, wait for a healthy cluster, and check the rows.
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilProtected } from '../../lab/cluster/protection.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import type { BenchCluster } from '../cluster.ts';
import { type Chain, chainOf, eventsOf, serverLogOf } from './chain.ts';
import type { Fault, Scene } from './faults.ts';
import { LeaderKey } from './leader-key.ts';
import { judge, type Verdict } from './verdict.ts';
import { Writers } from './writers.ts';

export interface FaultRun extends Verdict {
  /** Time from the repair until all standbys stream from one primary; undefined if that took over a minute. */
  readonly wholeMs: number | undefined;
  /**
   * Time from the fault until clients write and /sync names a primary and a synchronous standby, without the failed member's repair.
   * null if that took over a minute; undefined if it does not apply.
   */
  readonly protectedMs: number | null | undefined;
  readonly chain: Chain;
  readonly load: number;
}

const SETTLE_MS = 1_000;
const PROTECTED_MS = 60_000;
const ACK_MS = 30_000;
/** Randomizes where the fault falls in the lease and loop cycles. Kornak's repeat every second. */
const RANDOM_MS = { kornak: 2_000, patroni: 5_000 } as const;

async function standbyOf(cluster: BenchCluster, leader: Member): Promise<Member> {
  if (cluster.order.mode !== 'off') return (await untilProtected(cluster)).standby;
  return cluster.others(leader)[0] ?? leader;
}

/** Waits until clients are served, and then until the next failure would be survived. */
async function recovery(fault: Fault, scene: Scene, struckMs: number): Promise<FaultRun['protectedMs']> {
  const { cluster } = scene;
  await fault.over(scene);
  if (cluster.order.mode === 'off' || cluster.members.length < 3 || fault.keepsProtection === true) return undefined;
  return untilProtected(cluster, PROTECTED_MS).then(
    () => performance.now() - struckMs,
    () => null,
  );
}

export async function once(cluster: BenchCluster, fault: Fault): Promise<FaultRun> {
  const leader = await cluster.ready();
  await fault.prepare?.({ cluster, leader });
  const key = LeaderKey.watch(cluster.etcd.endpoints, cluster.scope);
  const writers = new Writers(cluster.members, cluster.pool);
  try {
    await sleep(Math.max(0, (fault.settleMs ?? 0) - SETTLE_MS));
    await writers.start(leader);
    await sleep(SETTLE_MS + Math.random() * RANDOM_MS[cluster.order.product]);
    const load = loadavg()[0] ?? 0;
    const scene = { cluster, leader, standby: await standbyOf(cluster, leader), writers };
    const struckMs = performance.now();
    const [, protectedMs] = await Promise.all([fault.strike(scene), recovery(fault, scene, struckMs)]);
    const keyMoments = key.since(struckMs);
    const repairedMs = (await fault.repair?.(scene)) ?? performance.now();
    // Count the run even if the cluster did not recover. Dropping it would bias the results.
    const wholeMs = await cluster.whole().then(
      () => performance.now() - repairedMs,
      () => undefined,
    );
    await writers.acked(({ by }) => by === 'racing', ACK_MS);
    await writers.stop();
    const primary = await cluster.primary(ACK_MS);
    const present = new Set((await primary.sql('select id from bench')).map((row) => Number(row['id'])));
    const thawedMs = fault.thaws === true ? repairedMs : undefined;
    const verdict = judge({ acks: writers.ledger.entries, present, struckMs, oldLeader: leader.name, thawedMs });
    const { newLeader, firstAckMs } = verdict;
    const serverLog = await serverLogOf(cluster.members.find(({ name }) => name === (newLeader ?? leader.name)));
    const events = await eventsOf(cluster.members);
    const chain = chainOf({
      struckMs,
      oldLeader: leader.name,
      newLeader,
      firstAckMs,
      key: keyMoments,
      serverLog,
      events,
    });
    return { ...verdict, wholeMs, protectedMs, chain, load };
  } finally {
    key.close();
    await writers.stop();
  }
}
