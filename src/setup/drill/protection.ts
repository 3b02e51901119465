// Whether a standby could replace the primary right now. Keys in etcd outlive a fault, so a member counts only if it has just answered.
import { followsLeader, isRunningPrimary, promotableStandbys } from '../../client/members/roles.ts';
import type { MemberStatus } from '../../client/members/status.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';

/** Undefined if the cluster is protected. */
export function whyUnprotected(
  view: ClusterView,
  statuses: ReadonlyMap<string, MemberStatus | undefined>,
): string | undefined {
  const { paused, synchronousMode } = view.config.value ?? decodeDynamicConfig({}).config;
  if (paused) return 'the cluster is in maintenance mode';
  const leader = view.leader?.name ?? '';
  const primary = statuses.get(leader);
  if (primary === undefined || !isRunningPrimary(primary)) return 'the cluster has no primary';
  const streaming = primary.senders.filter(({ name, state }) => {
    const status = statuses.get(name);
    return state === 'streaming' && status !== undefined && followsLeader(status);
  });
  const isPromotable = ({ name }: { readonly name: string }): boolean =>
    promotableStandbys(view).some((member) => member.name === name);
  if (!streaming.some(isPromotable)) return `no standby that could be promoted streams from ${leader}`;
  if (synchronousMode === 'off') return undefined;
  const sync = view.sync.value;
  const voters = streaming.filter(({ name }) => sync.voters.some((each) => each.toLowerCase() === name.toLowerCase()));
  return sync.leader === leader && voters.length > sync.quorum && voters.some(isPromotable)
    ? undefined
    : `${leader} has too few synchronous standbys for a failover`;
}
