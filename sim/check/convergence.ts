import type { CallbackRole } from '../../src/core/model/callback.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type SimMember, tagsOf } from '../cluster/member.ts';
import { type Topology, whomToFollow } from '../../src/core/topology/whom-to-follow.ts';
import { contains, type WalEnd } from '../database/wal.ts';
import { slotProblemOf } from './slot-check.ts';

/** Checks that a cluster is healthy after the faults: there is one primary, and all replicas stream and have caught up. */
export class Convergence {
  private readonly cluster: Cluster;
  private readonly acknowledgedBefore: number;
  private before: WalEnd | undefined;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.acknowledgedBefore = cluster.checker.tally.acknowledged;
  }

  /** Returns the first problem, or undefined if the cluster is healthy. Call it repeatedly. */
  problem(): string | undefined {
    const { members, ledger, checker } = this.cluster;
    const primaries = members.filter((each) => each.host.server?.role === 'primary' && each.host.server.phase === 'up');
    const [primary] = primaries;
    if (primary === undefined || primaries.length > 1) return `${primaries.length} primaries`;
    if (ledger.current?.name !== primary.name) return `${primary.name} is primary without the leader lock`;
    const log = primary.host.server?.log();
    if (log === undefined) return 'the primary has no WAL';
    const { before } = this;
    this.before = log;
    for (const each of members) {
      const problem = problemOf(each, topologyOf(members, primary), before) ?? slotProblemOf(each, this.cluster);
      if (problem !== undefined) return problem;
    }
    const missing = checker.missingAt(log);
    if (missing !== undefined) checker.fail('I2', `${primary.name} lacks an acknowledged commit at the end`);
    return checker.tally.acknowledged > this.acknowledgedBefore ? undefined : 'no commit was acknowledged';
  }
}

/** The topology that the members would publish in a healthy cluster. */
function topologyOf(members: readonly SimMember[], primary: SimMember): Topology {
  const reported = members.map((member) => ({
    name: member.name,
    data: {
      connUrl: member.name,
      apiUrl: undefined,
      state: 'running',
      role: member.name === primary.name ? 'primary' : 'replica',
      version: undefined,
      tags: tagsOf(member),
    },
    leaseId: undefined,
    modRevision: 0,
  }));
  return { members: reported, leader: primary.name };
}

/** The last callback must have reported the actual role, because virtual IP addresses and the like depend on it. */
function wrongCallbackRole({ name, agent }: SimMember, role: CallbackRole): string | undefined {
  return agent?.lastReported === role
    ? undefined
    : `the last callback on ${name} reported ${agent?.lastReported ?? 'nothing'}, not ${role}`;
}

function problemOf(member: SimMember, topology: Topology, reached: WalEnd | undefined): string | undefined {
  const { server } = member.host;
  if (member.name === topology.leader) return wrongCallbackRole(member, 'primary');
  if (server === undefined || server.phase !== 'up') return `${member.name} is not running`;
  if (server.receiver?.status !== 'streaming') return `${member.name} is not streaming`;
  if (server.receiver.target.member !== whomToFollow(topology, member.name))
    return `${member.name} streams from ${server.receiver.target.member}`;
  if (reached === undefined || !contains(server.log(), reached)) return `${member.name} lacks part of the WAL`;
  return wrongCallbackRole(member, 'replica');
}
