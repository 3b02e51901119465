import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { moveRaftLeader, raftLeader } from '../../lab/etcd/queries.ts';
import { signalPid } from '../../src/local/process/processes.ts';
import { until } from '../../src/local/wait.ts';
import type { BenchCluster } from '../cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import type { Writers } from './writers.ts';

export interface Scene {
  readonly cluster: BenchCluster;
  readonly leader: Member;
  /** A synchronous standby, or any replica if there is none. */
  readonly standby: Member;
  readonly writers: Writers;
}

export interface Fault {
  readonly id: string;
  readonly title: string;
  /** Needs a network namespace for each member. */
  readonly hasHosts?: boolean;
  /** Quiet time before the fault, if one second is not enough. */
  readonly settleMs?: number;
  readonly prepare?: (scene: Pick<Scene, 'cluster' | 'leader'>) => Promise<unknown>;
  readonly strike: (scene: Scene) => Promise<unknown>;
  /** Waits until clients are served again. */
  readonly over: (scene: Scene) => Promise<unknown>;
  /** Undoes the fault, and returns the time when it did. */
  readonly repair?: (scene: Scene) => Promise<number>;
  /** The repair resumes frozen processes. */
  readonly thaws?: boolean;
  /** No server stops, so there is no time until the cluster is protected again. */
  readonly keepsProtection?: boolean;
}

const OVER_MS = 180_000;
/** How long the old primary is observed after the new one has taken over. */
const WATCHED_MS = 2_000;
const AGENT_AWAY_MS = 5_000;
/** Longer than the deadline of the leader lease. */
const LEASE_WATCHED_MS = 26_000;

const servedByAnother = ({ writers, leader }: Scene): Promise<unknown> =>
  writers.acked(({ member, by }) => member !== leader.name && by === 'racing', OVER_MS);

async function askForSwitchover({ leader }: Scene): Promise<void> {
  const { status, text } = await leader.api('/switchover', {
    method: 'POST',
    body: { leader: leader.name },
    timeoutMs: 60_000,
  });
  if (status !== 200) throw new Error(`switchover: ${status} ${text}`);
}

/** Kills the postmaster only. Its children notice by themselves. */
async function killPostmaster({ dataDir }: Member): Promise<void> {
  signalPid(Number.parseInt(await readFile(join(dataDir, 'postmaster.pid'), 'utf8'), 10), 'SIGKILL');
}

/** The host also runs an etcd member. Its cable is pulled first, so that no connection is reset. */
function powerLoss(leadsEtcd: boolean): Omit<Fault, 'id' | 'title'> {
  const etcdOf = ({ cluster, leader }: Pick<Scene, 'cluster' | 'leader'>) =>
    cluster.etcd.members[cluster.members.indexOf(leader)];
  return {
    hasHosts: true,
    // A change of etcd's leader resets every lease.
    settleMs: 3_000,
    prepare: (scene) =>
      until("etcd's leader is on the wanted host", async () => {
        const { etcd } = scene.cluster;
        const own = etcdOf(scene);
        const current = await raftLeader(etcd);
        if (current !== undefined && (current === own) === leadsEtcd) return true;
        await moveRaftLeader(etcd, leadsEtcd ? own : undefined);
        return false;
      }),
    strike: async ({ cluster: { network }, leader }) => {
      await network.setCable(leader.host, false);
      await network.hosts.find((host) => host === leader.host)?.group.kill();
    },
    over: servedByAnother,
    repair: async (scene) => {
      await scene.cluster.network.setCable(scene.leader.host, true);
      etcdOf(scene)?.start();
      scene.leader.start();
      return performance.now();
    },
  };
}

export const FAULTS: readonly Fault[] = [
  {
    id: 'switchover',
    title: 'planned switchover',
    strike: askForSwitchover,
    over: servedByAnother,
  },
  {
    id: 'postmaster-killed',
    title: 'postmaster killed, agent lives',
    // A member that has just crashed cannot take over yet.
    settleMs: 6_000,
    strike: ({ leader }) => killPostmaster(leader),
    // Backends can acknowledge writes until they notice the crash. Those do not count as recovery.
    over: async ({ writers }) => {
      await sleep(200);
      await writers.acked(({ by }) => by === 'racing', OVER_MS);
    },
  },
  {
    id: 'node-dies',
    title: 'node dies (agent, guard and PostgreSQL together)',
    strike: ({ leader }) => leader.killNode(),
    over: servedByAnother,
    repair: ({ leader }) => {
      leader.start();
      return Promise.resolve(performance.now());
    },
  },
  {
    id: 'standby-dies',
    title: "synchronous standby's node dies",
    strike: ({ standby }) => standby.killNode(),
    over: async ({ standby, writers }) => {
      await standby.exited();
      await writers.acked(({ by }) => by === 'racing', OVER_MS);
    },
    repair: ({ standby }) => {
      standby.start();
      return Promise.resolve(performance.now());
    },
  },
  {
    id: 'node-frozen',
    title: 'node frozen, thawed later',
    strike: ({ leader }) => leader.freeze(),
    over: servedByAnother,
    repair: async ({ leader }) => {
      await sleep(WATCHED_MS);
      const thawedMs = performance.now();
      await leader.thaw();
      await sleep(WATCHED_MS);
      return thawedMs;
    },
    thaws: true,
  },
  { id: 'power-lost', title: 'machine loses power', ...powerLoss(false) },
  { id: 'power-lost-etcd', title: "machine loses power with etcd's leader", ...powerLoss(true) },
  {
    id: 'agent-dies',
    title: 'agent dies, PostgreSQL lives',
    strike: ({ leader }) => leader.killAgent(),
    // Patroni's old primary keeps serving the racing client.
    over: ({ writers, leader }) => writers.acked(({ member }) => member !== leader.name, OVER_MS),
    repair: async ({ leader }) => {
      await sleep(AGENT_AWAY_MS);
      leader.start();
      return performance.now();
    },
  },
  {
    id: 'agent-restarted',
    title: 'agent dies and is started again at once',
    keepsProtection: true,
    strike: async ({ leader }) => {
      await leader.killAgent();
      leader.start();
    },
    over: async ({ leader }) => {
      await until('its agent answers again', async () => (await leader.api('/health')).status === 200, OVER_MS);
      await sleep(LEASE_WATCHED_MS);
    },
  },
  {
    id: 'leader-cut-off',
    title: 'leader cut off from everything',
    hasHosts: true,
    strike: ({ cluster, leader }) => cluster.network.setCable(leader.host, false),
    over: servedByAnother,
    repair: async ({ cluster, leader }) => {
      await sleep(WATCHED_MS);
      await cluster.network.setCable(leader.host, true);
      return performance.now();
    },
  },
];
