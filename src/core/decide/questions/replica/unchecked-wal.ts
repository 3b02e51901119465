// Whether this member's WAL may have diverged from the leader's, and has not been compared with it yet.
// I1, I2: such a member gets no upstream. A WAL receiver reports the end of its own WAL even if that has diverged, and the
// primary then lets every commit below that position pass without a standby.
import type { FollowTarget } from '../../../model/job.ts';
import { localEndOf } from '../../../recovery/divergence.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { isLeaderStandby } from './leader-line.ts';
import { leaderToStartWith } from './whom-to-follow.ts';

/** A standby leader acknowledges no commits. */
function precedesLeader(ctx: Context, timeline: number): boolean {
  if (ctx.leader === undefined || isLeaderStandby(ctx)) return false;
  return timeline < (memberOf(ctx, ctx.leader.name)?.data.timeline ?? 0);
}

/** A restarted standby is still replaying an older timeline, so the end of its WAL is not known. */
export function hasUncheckedWal(ctx: Context): boolean {
  const { standby } = ctx;
  return standby !== undefined && !standby.replayedAll && precedesLeader(ctx, standby.timeline);
}

/** WAL of an older timeline still arrives, and could pass the fork between R30's comparison and a change of the upstream. */
export function receivesOlderTimeline(ctx: Context): boolean {
  return ctx.standby?.receiver !== undefined && precedesLeader(ctx, ctx.standby.timeline);
}

/** The upstream for a start or a restart. pg_control shows how far a standby has replayed, but not what it has received. */
export function upstreamForStart(ctx: Context): FollowTarget | undefined {
  const { data } = ctx.obs.postgres;
  const end = data.kind === 'cluster' ? localEndOf(data.control) : undefined;
  const timeline = ctx.standby?.timeline ?? (end?.cleanPrimary === false ? end.position.timeline : undefined);
  // A standby that could not finish starting has left /sync, so commits do not wait for it.
  const mayHaveDiverged =
    timeline !== undefined && precedesLeader(ctx, timeline) && ctx.mem.stuckStartTerm !== ctx.leader?.term;
  return mayHaveDiverged ? undefined : leaderToStartWith(ctx);
}
