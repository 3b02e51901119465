// Things that happen on an ordinary bad day, none of which is a reason to stop the primary.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../src/local/cluster/member.ts';
import type { EtcdMember } from '../../src/local/etcd/etcd-member.ts';
import { moveRaftLeader, raftLeader } from '../../lab/etcd/queries.ts';
import { until } from '../../src/local/wait.ts';
import type { BenchCluster, ClusterOrder } from '../cluster.ts';

export interface Disturbance {
  readonly id: string;
  readonly title: string;
  readonly isSyncOnly?: true;
  /** It can cut the primary off from etcd and its synchronous standby at once, which is a reason to suspend the postmaster. */
  readonly isCut?: true;
  /** No member fails, so /sync must not change. */
  readonly isCalm?: true;
  /** Disturbs the cluster, and undoes that before it resolves. */
  readonly run: (cluster: BenchCluster, primary: Member) => Promise<void>;
}

/** Disturbances that share a cluster. */
export interface Setup {
  readonly order: Partial<ClusterOrder>;
  readonly disturbances: readonly Disturbance[];
}

const TIMINGS = { ttl: 30, loop_wait: 10, retry_timeout: 10 };
const WITHIN_MS = 60_000;

function etcdLeader(cluster: BenchCluster): Promise<EtcdMember> {
  return until('etcd has a leader', () => raftLeader(cluster.etcd), WITHIN_MS);
}

/** Moves etcd's leadership until it is on a replica's host. */
function replicaWithEtcdLeader(cluster: BenchCluster, primary: Member): Promise<Member> {
  const find = async (): Promise<Member | undefined> => {
    const member = cluster.members[cluster.etcd.members.indexOf(await etcdLeader(cluster))];
    if (member !== primary) return member;
    await moveRaftLeader(cluster.etcd);
    return undefined;
  };
  return until("a replica's host runs etcd's leader", find, WITHIN_MS);
}

export const CALM_MS = 10_000;

const CALM: Disturbance = {
  id: 'calm',
  title: 'nothing fails for 10 s',
  isSyncOnly: true,
  isCalm: true,
  run: () => sleep(CALM_MS),
};

const REPLICA_CUT: Disturbance = {
  id: 'replica-cut',
  title: "a replica's host, which runs etcd's leader, is cut off for 10 s",
  isCut: true,
  async run(cluster, primary) {
    const { host } = await replicaWithEtcdLeader(cluster, primary);
    await cluster.network.setCable(host, false);
    await sleep(10_000);
    await cluster.network.setCable(host, true);
  },
};

const AGENT_RESTART: Disturbance = {
  id: 'agent-restart',
  title: "the leader's agent is killed and started 1 s later",
  async run(_, primary) {
    await primary.killAgent();
    await sleep(1_000);
    primary.start();
  },
};

const AGENT_FREEZE: Disturbance = {
  id: 'agent-freeze',
  title: "the leader's agent is stopped with SIGSTOP for 5 s",
  isSyncOnly: true,
  async run(_, primary) {
    primary.signal('SIGSTOP');
    await sleep(5_000);
    primary.signal('SIGCONT');
  },
};

const ETCD_ROLLING_RESTART: Disturbance = {
  id: 'etcd-rolling-restart',
  title: "etcd's members are killed and restarted one at a time",
  async run({ etcd }) {
    for (const member of etcd.members) {
      await member.kill();
      await sleep(1_000);
      await etcd.heal();
    }
  },
};

const ETCD_STALL: Disturbance = {
  id: 'etcd-stall',
  title: 'etcd stalls for 8 s, failsafe_mode off',
  async run({ etcd }) {
    for (const member of etcd.members) member.freeze();
    await sleep(8_000);
    await etcd.heal();
  },
};

const SLOW_ELECTION: Disturbance = {
  id: 'slow-election',
  title: "etcd's leader dies, election timeout 5 s, failsafe_mode off",
  async run(cluster) {
    const old = await etcdLeader(cluster);
    await old.kill();
    await until('etcd elects a leader', async () => ((await raftLeader(cluster.etcd)) ?? old) !== old, WITHIN_MS);
    await cluster.etcd.heal();
  },
};

export const SETUPS: readonly Setup[] = [
  {
    order: { hasHosts: true, dcs: { ...TIMINGS, failsafe_mode: true } },
    disturbances: [CALM, REPLICA_CUT, AGENT_RESTART, AGENT_FREEZE, ETCD_ROLLING_RESTART],
  },
  { order: { dcs: { ...TIMINGS, failsafe_mode: false } }, disturbances: [ETCD_STALL] },
  {
    order: {
      dcs: { ...TIMINGS, failsafe_mode: false },
      etcdFlags: { 'election-timeout': '5000', 'heartbeat-interval': '1000' },
    },
    disturbances: [SLOW_ELECTION],
  },
];
