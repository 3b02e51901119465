// This member's vote. While it may exist in etcd, the member neither streams from a leader nor gives a failsafe grant.
import type { Vote } from '../../../model/cluster.ts';
import type { Readiness } from '../../../model/readiness.ts';
import { known } from '../../../model/seen.ts';
import type { Context } from '../../context/context.ts';
import { positionOf, type Vacant } from './vacant.ts';

export function ownVote({
  view,
  standby,
}: Vacant): Pick<Vote, 'term' | 'position'> & { readonly readiness: Readiness } {
  const { receivedLsn, replayedLsn, replayStall, hasUnreadableWal = false } = standby;
  const isStalled = hasUnreadableWal || replayStall !== undefined;
  const readiness = { backlogBytes: Number(receivedLsn - replayedLsn), isStalled };
  // I5: the position is what was received. What was replayed can be less than this member has confirmed.
  return { term: view.term.revision, position: positionOf(standby), readiness };
}

/** etcd has confirmed that this member has no vote. */
export function mayStream(ctx: Context): boolean {
  const hasVote = ctx.view?.votes.some((vote) => vote.name === ctx.me) ?? true;
  // I5: a member that streamed while its vote exists could confirm commits beyond it, which a winner that counts the
  // vote lacks.
  return !hasVote && ctx.mem.vote === undefined && !ctx.obs.unsettled.has('vote');
}

export function mayHaveVoted(ctx: Context): boolean {
  const hasVote = known(ctx.obs.cluster)?.votes.some((vote) => vote.name === ctx.me) ?? false;
  return hasVote || ctx.mem.vote !== undefined || ctx.obs.unsettled.has('vote');
}
