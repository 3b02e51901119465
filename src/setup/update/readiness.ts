// Decides whether the cluster can do without a host. It does no I/O.
import { canTakeOver } from '../../client/members/roles.ts';
import { isWorseThan, streamRefusal } from '../../core/model/fitness.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { allowsSite, sitePolicyOf } from '../../core/model/sites.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { type ClusterSpec, type Host, hostsWith, type Role } from '../cluster-file/cluster-spec.ts';
import { type EtcdMember, isReady, isSynchronousStandby, leaderOf, type MemberState } from '../observe/facts.ts';
import { quorumRisk } from '../plan/etcd-quorum.ts';

export interface Health {
  /** Undefined unless setup's own etcd has a quorum. */
  readonly etcd: readonly EtcdMember[] | undefined;
  /** Empty if etcd cannot be read. */
  readonly members: readonly MemberState[];
  readonly config: JsonRecord | undefined;
  /** Undefined if no node accepts writes. */
  readonly primary: { readonly standbyNames: string; readonly catchingUp: readonly string[] } | undefined;
  /** The proxy hosts that have a route to the primary, and that can take the virtual IP if there is one. */
  readonly routed: readonly string[];
  /** The node that the maintenance window is updating. */
  readonly updating?: string | undefined;
}

/** What is wrong with the rest of the cluster, or undefined if it is healthy enough. */
export function troubleWithout(host: Host, spec: ClusterSpec, health: Health): string | undefined {
  if (health.updating !== undefined) return `the maintenance window is updating ${health.updating}`;
  const proxies = othersWith('proxy', host, spec);
  const isUnrouted = proxies.length > 0 && !proxies.some(({ name }) => health.routed.includes(name));
  return (
    etcdTrouble(host, spec, health) ??
    databaseTrouble(host, spec, health) ??
    loginTrouble(health) ??
    (isUnrouted ? 'no other proxy host is ready to take its clients' : undefined)
  );
}

function loginTrouble({ members }: Health): string | undefined {
  const leader = leaderOf(members)?.name ?? '';
  const refused = members.find(
    ({ data }) =>
      streamRefusal(data.kornak?.refusedLogins, leader) !== undefined &&
      (data.tags?.['replicatefrom'] ?? leader) === leader,
  );
  return refused && `${leader} refuses the replication login of ${refused.name} ("kornakctl doctor" prints the repair)`;
}

function etcdTrouble({ address }: Host, { existingEtcd }: ClusterSpec, { etcd }: Health): string | undefined {
  if (existingEtcd !== undefined) return undefined;
  if (etcd === undefined) return 'etcd has no quorum';
  const risk = quorumRisk(etcd, 'restart', address);
  return risk && `etcd would lose its majority: ${risk}`;
}

function databaseTrouble(host: Host, spec: ClusterSpec, health: Health): string | undefined {
  const { members, config, primary } = health;
  const leader = leaderOf(members);
  if (config === undefined) return 'no node can read the state of the cluster';
  if (decodeDynamicConfig(config).config.paused) return 'the cluster is in maintenance mode';
  if (leader === undefined || primary === undefined) return 'the cluster has no primary that accepts writes';
  for (const { name } of othersWith('database', host, spec)) {
    if (!members.some((member) => member.name === name && isReady(member))) return `${name} is not streaming`;
    if (primary.catchingUp.includes(name)) return `${name} has not caught up with the primary`;
  }
  const direct = successorsOf(leader, spec, health).filter(
    ({ name, tags }) => name !== host.name && (tags?.['replicatefrom'] ?? leader.name) === leader.name,
  );
  const isAwaited = isSynchronous(health) && direct.length > 0;
  return isAwaited && !members.some(isSynchronousStandby) ? 'the primary has no synchronous standby' : undefined;
}

/** Why even a healthy cluster cannot serve its clients while the host's `stopped` services are down. */
export function downtimeWithout(
  host: Host,
  stopped: readonly Role[],
  spec: ClusterSpec,
  health: Health,
): readonly string[] {
  const isOnly = (role: Role): boolean => stopped.includes(role) && othersWith(role, host, spec).length === 0;
  const database = stopped.includes('database') ? databaseDowntime(host, spec, health) : undefined;
  return [
    ...(database === undefined ? [] : [database]),
    ...(isOnly('etcd') ? ['it has the only member of etcd'] : []),
    ...(isOnly('proxy') ? ['it is the only proxy host'] : []),
  ];
}

function databaseDowntime(host: Host, spec: ClusterSpec, health: Health): string | undefined {
  const leader = leaderOf(health.members);
  const primaries = leader === undefined || leader.name === host.name ? successorsOf(host, spec, health) : [leader];
  if (primaries.length === 0) return 'it is the primary, and no replica can be promoted';
  const { count, accepts } = requiredStandbys(health);
  const standbys = othersWith('database', host, spec).filter(accepts);
  const isShort = primaries.some(
    (primary) => standbysOf(primary, spec, health).filter((each) => standbys.includes(each)).length < count,
  );
  return isShort ? 'commits would wait for a synchronous standby' : undefined;
}

/** Outside synchronous mode, synchronous_standby_names is the user's, and nothing shortens it when a standby stops. */
function requiredStandbys(health: Health): { readonly count: number; readonly accepts: (host: Host) => boolean } {
  if (isSynchronous(health)) {
    const isStrict = decodeDynamicConfig(health.config).config.synchronousModeStrict;
    return { count: isStrict ? 1 : 0, accepts: ({ tags }) => !isNeverSync(tags) };
  }
  const text = health.primary?.standbyNames.trim().toLowerCase() ?? '';
  const [, count = text === '' ? 0 : 1, list = text] = /^(?:any|first)?\s*(\d+)\s*\((.*)\)$/s.exec(text) ?? [];
  const names = list.split(/[\s",]+/);
  return { count: Number(count), accepts: ({ name }) => names.includes('*') || names.includes(name.toLowerCase()) };
}

/** The other nodes, without those that `synchronous_cross_site` excludes. */
function standbysOf(primary: Pick<Host, 'name'>, spec: ClusterSpec, health: Health): readonly Host[] {
  const kind = isSynchronous(health) ? decodeDynamicConfig(health.config).config.synchronousCrossSite : 'any';
  const policy = sitePolicyOf(kind, spec.hosts.find(({ name }) => name === primary.name)?.site);
  return othersWith('database', primary, spec).filter(({ site }) => allowsSite(policy, site));
}

/** The nodes that a switchover can promote, without one that matches the data less well than `leader`. */
export function successorsOf(leader: Pick<Host, 'name'>, spec: ClusterSpec, health: Health): readonly Host[] {
  const { config } = decodeDynamicConfig(health.config);
  const site = spec.hosts.find(({ name }) => name === leader.name)?.site;
  const dataOf = ({ name }: Pick<Host, 'name'>) => health.members.find((member) => member.name === name)?.data;
  // A node without a key is down, which `troubleWithout` reports.
  return othersWith('database', leader, spec).filter(
    (host) => canTakeOver(dataOf(host) ?? host, config, site) && !isWorseThan(dataOf(host), dataOf(leader)),
  );
}

function isSynchronous({ config }: Health): boolean {
  return decodeDynamicConfig(config).config.synchronousMode !== 'off';
}

function othersWith(role: Role, host: Pick<Host, 'name'>, { hosts }: ClusterSpec): readonly Host[] {
  return hostsWith(role, hosts).filter(({ name }) => name !== host.name);
}
