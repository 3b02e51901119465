// Whether the nodes of a cluster file are enough for commits to require a standby, and whether they suit quorum mode.
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { allowsSite, siteNames, sitePolicyOf } from '../../core/model/sites.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';

export const REQUIRE_STANDBY = ['kornak', 'require_standby'] as const;

/** For each node that may be the primary, the number of nodes that may be its synchronous standby. */
export function standbyCounts({ hosts, postgres }: ClusterSpec): readonly number[] {
  const nodes = hostsWith('database', hosts).filter(({ tags }) => !isNeverSync(tags));
  const isStandbyOf = (primary: Host, { name, site, tags }: Host): boolean => {
    const upstream = hosts.find((host) => host.name === tags?.['replicatefrom'] && host.name !== name) ?? primary;
    const policy = sitePolicyOf(postgres.crossSite ?? 'any', primary.site);
    return name !== primary.name && upstream === primary && allowsSite(policy, site);
  };
  return nodes
    .filter(({ tags }) => !isNeverLeader(tags))
    .map((primary) => nodes.filter((node) => isStandbyOf(primary, node)).length);
}

/** Whether a synchronous standby remains after the loss of any one node, wherever the primary is. */
export function hasSpareStandby(spec: ClusterSpec): boolean {
  const counts = standbyCounts(spec);
  return counts.length > 0 && counts.every((count) => count >= 2);
}

/** Three nodes in one site, of which each may lead with both others as its synchronous standbys. */
export function suitsQuorum(spec: ClusterSpec): boolean {
  const nodes = hostsWith('database', spec.hosts);
  const leaders = standbyCounts(spec).filter((count) => count === 2);
  return nodes.length === 3 && leaders.length === 3 && siteNames(nodes).length < 2;
}

/** Undefined if the file leaves it to the default. A file cannot require a standby that none of its nodes can be. */
export function statedRequirement(spec: ClusterSpec): boolean | undefined {
  const { requiresStandby } = spec.postgres;
  if (requiresStandby === undefined) return hasSpareStandby(spec) ? undefined : false;
  return requiresStandby && standbyCounts(spec).some((count) => count > 0);
}
