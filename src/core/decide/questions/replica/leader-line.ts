import type { ClusterView, LeaderKey } from '../../../model/cluster.ts';
import type { LeaderLine } from '../../../recovery/divergence.ts';
import { type Context, isLeaderSource, leaderServes, memberOf } from '../../context/context.ts';

/**
 * The leader's timeline and its history. undefined until /history is known to belong to the current term: a term that
 * begins with a promotion rewrites it.
 */
export function leaderLine(ctx: Context): LeaderLine | undefined {
  const { leader, view } = ctx;
  if (leader === undefined || view === undefined || !leaderServes(ctx)) return undefined;
  const { timeline, role } = memberOf(ctx, leader.name)?.data ?? {};
  // A standby leader's timelines follow the remote cluster's, and /history does not record them.
  if (timeline === undefined || role === 'standby_leader') return undefined;
  const current = timeline === 1 || isHistoryOf(view, leader, timeline);
  return current ? { timeline, history: view.history.value ?? [] } : undefined;
}

/** Patroni records no terms. It rewrites the leader key with each lease, but /history only with a new timeline. */
function isHistoryOf({ history, term }: ClusterView, leader: LeaderKey, timeline: number): boolean {
  if (history.revision > leader.term) return true;
  return term.revision < leader.term && history.value?.at(-1)?.timeline === timeline - 1;
}

/** The leader is itself a standby, so only its server knows its timeline history. */
export function isLeaderStandby(ctx: Context): boolean {
  return ctx.leader !== undefined && memberOf(ctx, ctx.leader.name)?.data.role === 'standby_leader';
}

/** pg_rewind reads the source's pg_control, which names the new timeline only after the checkpoint that follows a promotion. */
export function rewindSourceReady(ctx: Context): boolean {
  if (ctx.leader === undefined || !isLeaderSource(ctx)) return false;
  return memberOf(ctx, ctx.leader.name)?.data.checkpointAfterPromote !== false;
}
