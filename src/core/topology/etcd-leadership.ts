// Decides where etcd's leader should run, so that one lost machine does not cost an etcd election and a failover (docs/adr/0049).
// An etcd member shares a machine with the cluster member of the same name.
import type { ClusterView } from '../model/cluster.ts';
import type { Observation } from '../model/observation.ts';
import { known } from '../model/seen.ts';
import { runningMembers } from './possible-standby.ts';

export interface Roles {
  readonly leader: string;
  readonly leaseId: string;
  readonly voters: readonly string[];
  /** Only those in the leader's site, because each lease renewal goes to etcd's leader. */
  readonly replicas: readonly string[];
}

/** Undefined unless this member is the undisturbed leader, and all other members stream. */
export function healthyRoles({ cluster, lease, self }: Observation): Roles | undefined {
  const view = known(cluster);
  if (view === undefined || lease.kind !== 'held' || view.leader?.term !== lease.term) return undefined;
  if (lease.failingSinceMs !== undefined || lease.failsafeSinceMs !== undefined || !isCalm(view)) return undefined;
  const others = view.members.filter(({ name }) => name !== self.name);
  if (others.some(({ data }) => data.replicationState !== 'streaming')) return undefined;
  const replicas = others.filter(({ data }) => data.site === self.site).map(({ name }) => name);
  return { leader: self.name, leaseId: lease.leaseId, voters: view.sync.value.voters, replicas };
}

function isCalm(view: ClusterView): boolean {
  const isLeftAlone = view.config.value?.paused === false && view.failover.value === undefined;
  return isLeftAlone && runningMembers(view).length === view.members.length;
}

/** The etcd member that should take over from `current`, if any. A machine with only etcd may be a distant witness, so it is never chosen. */
export function betterEtcdLeader(roles: Roles, current: string, etcdMembers: readonly string[]): string | undefined {
  const others = etcdMembers.filter((name) => name !== current && roles.replicas.includes(name));
  const spare = others.find((name) => !roles.voters.includes(name));
  if (current === roles.leader) return spare ?? others[0];
  // Replacing a lost synchronous standby needs etcd too.
  return roles.voters.includes(current) ? spare : undefined;
}
