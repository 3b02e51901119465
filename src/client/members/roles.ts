// What a member does and may do, for operations and health checks. The functions accept a member's key in etcd, its status, or a
// host of a cluster file. An election also compares WAL positions, which is decided in core.
import { slotNameOf } from '../../core/basics/slot-name.ts';
import type { ClusterView, KornakCapabilities, Member } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { allowsSite, siteOf, sitePolicyOf } from '../../core/model/sites.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { flagOf, isNeverLeader } from '../../core/model/tags.ts';
import type { DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { needsReindex } from '../../core/model/fitness.ts';

interface Traits {
  readonly tags?: JsonRecord | undefined;
  readonly site?: string | undefined;
  readonly kornak?: Pick<KornakCapabilities, 'replayStall' | 'unfit' | 'concerns'> | undefined;
  readonly watchdogFailed?: boolean | undefined;
}

interface Replication extends Traits {
  readonly state: string;
  readonly replicationState?: string | undefined;
}

/** Its PostgreSQL is running and not in recovery, with or without the leader lock. */
export function isRunningPrimary(member: { readonly role: string; readonly state: string } | undefined): boolean {
  return member?.role === 'primary' && member.state === 'running';
}

export function isLeaderRole(role: string | undefined): boolean {
  return role === 'primary' || role === 'standby_leader';
}

/** Whether /sync lists the member. `role` is the one that `GET /cluster` shows. */
export function isSynchronousStandby({ role }: { readonly role: string }): boolean {
  return role === 'sync_standby' || role === 'quorum_standby';
}

export function isDelayed({ kornak }: Traits): boolean {
  return kornak?.replayStall === 'delayed';
}

/**
 * Whether the replica is meant to be behind. A `nostream` replica only reads the archive. After a restart, a delayed replica streams
 * only once it has replayed the WAL that it already has, which takes as long as its delay.
 */
export function lagsByDesign(member: Traits): boolean {
  return flagOf(member.tags?.['nostream']) === true || isDelayed(member);
}

/** Whether a replica replicates in the way that it is configured to, directly or through another replica. */
export function followsLeader(member: Replication): boolean {
  return member.state === 'running' && (member.replicationState === 'streaming' || lagsByDesign(member));
}

/** Whether a switchover may promote the member once it follows the leader. Without `leaderSite`, no site is excluded. */
export function canTakeOver(
  member: Traits,
  config: Pick<DynamicConfig, 'synchronousMode' | 'synchronousCrossSite'> | undefined,
  leaderSite?: string,
): boolean {
  const { tags, site, kornak, watchdogFailed } = member;
  if (isNeverLeader(tags) || lagsByDesign(member) || kornak?.unfit !== undefined || watchdogFailed === true)
    return false;
  if (needsReindex(member)) return false;
  if (config === undefined || config.synchronousMode === 'off') return true;
  return !isNeverSync(tags) && allowsSite(sitePolicyOf(config.synchronousCrossSite, leaderSite), site);
}

/** The replicas that can take over, according to their keys. */
export function promotableStandbys({ members, leader, config }: ClusterView): readonly Member[] {
  const leaderSite = siteOf(members, leader?.name);
  return members.filter(({ name, data }) => name !== leader?.name && canTakeOver(data, config.value, leaderSite));
}

/** Members whose key has expired, but which the leader still remembers. */
export function absentMembers({ members, failsafe, sync, status }: ClusterView): readonly string[] {
  const present = members.map(({ name }) => name);
  const named = [...new Set([...present, ...Object.keys(failsafe.value ?? {}), ...sync.value.voters])];
  const slots = named.map(slotNameOf);
  return [...named.slice(present.length), ...status.retainSlots.filter((slot) => !slots.includes(slot))];
}

/** Whether every member is present and fit, and either leads or follows. */
export function isClusterHealthy(view: ClusterView): boolean {
  if (view.leader === undefined || absentMembers(view).length > 0) return false;
  return view.members.every(
    ({ name, data }) =>
      data.kornak?.unfit === undefined && (name === view.leader?.name ? data.state === 'running' : followsLeader(data)),
  );
}
