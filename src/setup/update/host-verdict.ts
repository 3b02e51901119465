// Extends the verdict on a member to its whole host, which may also run etcd and the proxies. It does no I/O.
import type { ClusterFacts } from '../../client/planned-work/facts.ts';
import { type Caution, isAtLeast } from '../../client/planned-work/findings.ts';
import { downtimeWithout } from '../../client/planned-work/successors.ts';
import { awaitingRestart, type Obstacle, obstacle, obstacleTo } from '../../client/planned-work/verdict.ts';
import { type ClusterSpec, type Host, hostsWith, type Role } from '../cluster-file/cluster-spec.ts';
import type { EtcdMember } from '../observe/facts.ts';
import { quorumRisk } from '../plan/etcd-quorum.ts';

export interface Health extends ClusterFacts {
  /** Undefined unless setup's own etcd has a quorum. */
  readonly etcd: readonly EtcdMember[] | undefined;
  /** Undefined if no node accepts writes. */
  readonly primary: { readonly standbyNames: string } | undefined;
  /** The proxy hosts that have a route to the primary, and that can take the virtual IP if there is one. */
  readonly routed: readonly string[];
  /** The node that the maintenance window is updating. */
  readonly updating?: string | undefined;
}

export interface HostWork {
  readonly caution: Caution;
  /** Undefined if no host is taken away. */
  readonly host?: Host;
  /** The nodes that a plan restarts before this host's turn. */
  readonly earlier?: readonly string[];
}

/** Leaves out the replicas that the file does not list, such as a temporary copy. A synchronous one stays, but is no successor. */
export function withinSpec({ hosts }: ClusterSpec, health: Health): Health {
  const members = health.members.flatMap((member) => {
    const { name, role, data } = member;
    if (hosts.some((host) => host.name === name)) return [member];
    return role === 'replica' ? [] : [{ ...member, data: { ...data, tags: { ...data.tags, nofailover: true } } }];
  });
  return { ...health, members };
}

/** What must change before the work begins. Undefined if it may go ahead. */
export function hostObstacle(work: HostWork, spec: ClusterSpec, health: Health): Obstacle | undefined {
  if (health.updating !== undefined)
    return { reason: `the maintenance window is updating ${health.updating}`, fix: 'wait until it has finished' };
  const expected = hostsWith('database', spec.hosts).map(({ name }) => name);
  return (
    obstacle(spec.existingEtcd === undefined ? etcdProblem(work, health) : undefined) ??
    obstacleTo({ caution: work.caution, expected, stopping: excused(work, health) }, health) ??
    obstacle(health.primary ? proxyProblem(work, spec, health) : 'the cluster has no primary that accepts writes')
  );
}

/** The nodes that need not be healthy. Replicas that await a restart must not keep each other from getting it. */
function excused({ caution, host, earlier = [] }: HostWork, health: Health): readonly string[] {
  if (host === undefined || caution === 'drill') return [];
  const stuck = awaitingRestart(health);
  if (stuck.includes(host.name)) return stuck;
  return caution === 'unattended' ? [] : [host.name, ...stuck.filter((name) => earlier.includes(name))];
}

function etcdProblem({ caution, host }: HostWork, { etcd }: Health): string | undefined {
  if (etcd === undefined) return 'etcd has no quorum';
  const risk = host && quorumRisk(etcd, 'restart', host.address);
  if (risk !== undefined) return `etcd would lose its majority: ${risk}`;
  const down = etcd.find(({ isHealthy }) => !isHealthy);
  return down && isAtLeast(caution, 'unattended') ? `etcd on ${down.address} is not healthy` : undefined;
}

function proxyProblem({ caution, host }: HostWork, { hosts }: ClusterSpec, { routed }: Health): string | undefined {
  const proxies = hostsWith('proxy', hosts).map(({ name }) => name);
  const closed = proxies.find((name) => !routed.includes(name));
  if (isAtLeast(caution, 'unattended')) return closed && `the proxies on ${closed} are not ready for clients`;
  const others = proxies.filter((name) => name !== host?.name);
  const isUnrouted = others.length > 0 && !others.some((name) => routed.includes(name));
  return isUnrouted ? 'no other proxy host is ready to take its clients' : undefined;
}

/** Why even a healthy cluster cannot serve its clients while the host's `stopped` services are down. */
export function hostDowntime(
  host: Host,
  stopped: readonly Role[],
  spec: ClusterSpec,
  health: Health,
): readonly string[] {
  const isOnly = (role: Role): boolean =>
    stopped.includes(role) && hostsWith(role, spec.hosts).every(({ name }) => name === host.name);
  return [
    stopped.includes('database') ? downtimeWithout(host.name, health, health.primary?.standbyNames) : undefined,
    isOnly('etcd') ? 'it has the only member of etcd' : undefined,
    isOnly('proxy') ? 'it is the only proxy host' : undefined,
  ].filter((reason) => reason !== undefined);
}
