// Causes one outage of the primary, with the virtual IP wherever it is, and times its steps.
import { setTimeout as sleep } from 'node:timers/promises';
import { VIRTUAL_IP } from '../../lab/drivers/driver-lab.ts';
import type { InstalledCluster } from '../../lab/installed/cluster.ts';
import { etcdLeader, expireLastMove, moveEtcdLeader } from '../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { type Buyers, type BuyerTally, tallyBuyers } from '../../lab/shop/buyers.ts';
import { holdsWithin } from '../../src/local/wait.ts';
import { CRASHES } from '../crash/once.ts';
import { type LogLine, logsSince, phasesIn, type Trace } from '../trace.ts';
import { awaitSales } from '../shop/once.ts';
import type { OpenShop } from './shop.ts';

/** A cluster has `recovered` a few seconds after it became whole. It has `settled` once it has put etcd's leader where it wants it. */
export type Moment = 'settled' | 'recovered';

export interface Circumstances {
  readonly moment: Moment;
  /** Moves etcd's leader to this member's machine first. Otherwise it stays where the cluster has it. */
  readonly etcdLeaderOn?: 'leader' | 'replica' | undefined;
}

export interface Outage {
  readonly title: string;
  /** Returns the time of the fault, as Date.now() counts it. */
  readonly cause: (primary: InstalledNode, standby: InstalledNode) => Promise<number>;
}

export const OUTAGES = {
  power: { title: 'The primary loses power', cause: CRASHES['power-lost'] },
  killed: { title: 'PostgreSQL is killed', cause: CRASHES['postmaster-killed'] },
  switchover: {
    title: 'Planned switchover',
    async cause(_, standby) {
      const wallMs = Date.now();
      await standby.run(`kornakctl switchover --force --candidate ${standby.name}`);
      return wallMs;
    },
  },
} as const satisfies Readonly<Record<string, Outage>>;

export interface OutageRun {
  /** In the order of the shop's ways. */
  readonly tallies: readonly BuyerTally[];
  readonly hadEtcdLeader: boolean;
  readonly hadAddress: boolean;
  readonly steps: Trace;
  readonly logs: readonly LogLine[];
}

const CALM_MS: Readonly<Record<Moment, number>> = { recovered: 3_000, settled: 15_000 };
/** The agent moves etcd's leader after a minute of health. */
const MOVE_WITHIN_MS = 90_000;
/** A second outage can follow the first sale. */
const WATCH_MS = 1_500;
/** A sale that follows a longer gap ends a client's wait. */
const USUAL_GAP_MS = 400;

/** The outage comes at a random moment within `cycleMs`. */
export async function observeOutage(
  { lab: { cluster }, buyers }: OpenShop,
  outage: Outage,
  { moment, etcdLeaderOn }: Circumstances,
  cycleMs: number,
): Promise<OutageRun> {
  const writers = buyers.flatMap((each) => each.writers);
  await Promise.all(cluster.nodes.map((node) => node.boot()));
  const nodeOf = await cluster.roles();
  const primary = nodeOf('leader');
  if (etcdLeaderOn !== undefined) await moveEtcdLeader(cluster.nodes, nodeOf(etcdLeaderOn));
  if (moment === 'settled') await expireLastMove(primary);
  await Promise.all([sleep(CALM_MS[moment]), moment === 'settled' && awaitEtcdLeaderMove(cluster, primary)]);
  await awaitSales(writers);
  const hadEtcdLeader = (await etcdLeader(cluster.nodes)) === primary;
  const hadAddress = (await cluster.holdersOf(VIRTUAL_IP)).includes(primary);
  await sleep(Math.random() * cycleMs);

  const startMs = performance.now();
  const faultWallMs = await outage.cause(primary, nodeOf('sync_standby'));
  const faultMs = faultWallMs - Date.now() + performance.now();
  await awaitSales(writers);
  await sleep(WATCH_MS);
  await awaitSales(writers);
  const tallies = buyers.map((each) => tallyBuyers(each, startMs));
  const [direct, pooled] = buyers.map((each) => firstSaleAfter(each, faultMs));
  const survivors = cluster.nodes.filter(({ isOn }) => isOn);
  const logs = await logsSince(survivors, faultWallMs);
  const steps = { ...phasesIn(logs), 'First commit': direct, 'First pooled commit': pooled };
  return { tallies, hadEtcdLeader, hadAddress, steps, logs };
}

/** Ends after `MOVE_WITHIN_MS` in any case. The tables then count a cut with etcd's leader. */
async function awaitEtcdLeaderMove({ nodes }: InstalledCluster, primary: InstalledNode): Promise<void> {
  const hasMoved = (): Promise<boolean> => sleep(2_000).then(async () => (await etcdLeader(nodes)) !== primary);
  await holdsWithin(hasMoved, MOVE_WITHIN_MS);
}

/** The time from the fault to the end of the first long gap between any two sales of these buyers. */
function firstSaleAfter({ writers }: Buyers, faultMs: number): number | undefined {
  const times = writers
    .flatMap(({ acknowledged }) => acknowledged.map(({ atMs }) => atMs - faultMs))
    .toSorted((a, b) => a - b);
  return times.find((ms, index) => ms > 0 && ms - (times[index - 1] ?? 0) > USUAL_GAP_MS);
}
