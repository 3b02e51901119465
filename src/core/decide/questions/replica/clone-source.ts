import { isDamaged } from '../../../model/fitness.ts';
import type { FollowTarget } from '../../../model/job.ts';
import { isSameSite } from '../../../model/sites.ts';
import { type Context, followTarget, isTagged, memberOf } from '../../context/context.ts';

/** A replica that streams on the leader's timeline. A copy of it contains nothing that the leader lacks. */
export function isCloneSource(ctx: Context, name: string): boolean {
  const data = memberOf(ctx, name)?.data;
  const leaderTimeline = ctx.leader === undefined ? undefined : memberOf(ctx, ctx.leader.name)?.data.timeline;
  if (data === undefined || name === ctx.me || name === ctx.leader?.name) return false;
  const follows = data.state === 'running' && data.role === 'replica' && data.replicationState === 'streaming';
  return follows && (leaderTimeline === undefined || data.timeline === leaderTimeline);
}

/**
 * The undamaged replicas tagged `clonefrom`, unless only the leader is in this member's site. A damaged page fails pg_basebackup, so a
 * damaged leader also gives way to untagged ones.
 */
function preferredSources(ctx: Context, leader: string): readonly string[] {
  const isLocal = (name: string): boolean => isSameSite(memberOf(ctx, name)?.data.site, ctx.obs.self.site);
  const nearest = (names: readonly string[]): readonly string[] =>
    names.some(isLocal) ? names.filter(isLocal) : names;
  const intact = (ctx.view?.members ?? []).filter(({ name, data }) => isCloneSource(ctx, name) && !isDamaged(data));
  const tagged = nearest(intact.map(({ name }) => name).filter((name) => isTagged(ctx, name, 'clonefrom')));
  if (!isDamaged(memberOf(ctx, leader)?.data)) return isLocal(leader) ? tagged.filter(isLocal) : tagged;
  if (tagged.length > 0) return tagged;
  // The leader may no longer have the WAL that a copy of a delayed replica needs.
  const current = intact.filter(({ data }) => (data.kornak?.unfit ?? data.kornak?.replayStall) === undefined);
  return nearest(current.map(({ name }) => name));
}

/**
 * Picks a preferred source at random, or else the leader. The leader is also used on request, and for every
 * second attempt after a failure. This member's slot is on the leader, so a copy from another member uses no slot.
 */
export function cloneSource(ctx: Context, leader: string): FollowTarget | undefined {
  const offered = preferredSources(ctx, leader);
  const wantsLeader = ctx.mem.reclone?.fromLeader === true || ctx.mem.cloneTries % 2 === 1;
  const chosen = wantsLeader ? undefined : offered[Math.floor(ctx.obs.random * offered.length)];
  const from = chosen === undefined ? undefined : followTarget(ctx, chosen);
  return from === undefined ? followTarget(ctx, leader) : { ...from, slot: undefined };
}

/** The replica methods of a standby cluster. They apply to every clone source. */
export function copyMethods({ config }: Context): { readonly methods?: readonly string[] } {
  const { standbyCluster } = config;
  if (standbyCluster === undefined) return {};
  const { createReplicaMethods } = standbyCluster;
  return { methods: createReplicaMethods.length === 0 ? ['basebackup'] : createReplicaMethods };
}
