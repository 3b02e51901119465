// Whether an election is open for this member. The view that it gives the rules leaves out the votes and requests that
// must not count.
import { rememberedOf } from '../../../election/remembered.ts';
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { WalPosition } from '../../../model/lsn.ts';
import type { Suspicion } from '../../../model/memory/election.ts';
import { scheduledMs } from '../../../model/timestamp.ts';
import type { Context } from '../../context/context.ts';
import { suspected } from './suspicion.ts';

export interface Vacant {
  readonly view: ClusterView;
  readonly standby: StandbyStatus;
  /** When the leader key was first seen missing, or the leader was first suspected. */
  readonly sinceMs: number;
  /** Set while the leader key still exists. The votes of the synchronous standbys then end its term. */
  readonly suspicion: Suspicion | undefined;
  readonly waitedMs: number;
}

/** Defined if the cluster has no live leader, etcd is reachable, and this member is running as a standby. */
export function vacant(ctx: Context): Vacant | undefined {
  const { view, standby } = ctx;
  const suspicion = suspected(ctx);
  if (view === undefined || standby === undefined || ctx.held !== undefined) return undefined;
  if (ctx.leader !== undefined && suspicion === undefined) return undefined;
  const sinceMs = suspicion?.sinceMs ?? ctx.mem.candidateSinceMs ?? ctx.nowMs;
  const asked = withoutUnstartedRequest(ctx, withoutVoteOf(suspicion?.leader, view));
  return { view: withoutLossyRequest(ctx, asked, standby), standby, suspicion, sinceMs, waitedMs: ctx.nowMs - sinceMs };
}

/** A suspected leader has no vote on its own replacement. */
function withoutVoteOf(leader: string | undefined, view: ClusterView): ClusterView {
  if (leader === undefined) return view;
  return { ...view, votes: view.votes.filter(({ name }) => name !== leader) };
}

/** The last leader that this member saw. */
export function formerLeader({ obs }: Context, { suspicion }: Vacant): string | undefined {
  return suspicion?.leader ?? obs.vacancy?.previous?.name;
}

/**
 * A switchover must lose nothing. If the leader has stopped and published its final position, the candidate must have
 * reached it: the request may have arrived during a handover to another member. A manual failover may lose data.
 * The other members judge by the candidate's vote. If they waited for it, they would use up their own turn.
 */
function withoutLossyRequest(ctx: Context, view: ClusterView, standby: StandbyStatus): ClusterView {
  const { value, revision } = view.failover;
  const end = rememberedOf(view);
  if (value?.leader === undefined || end?.final !== true) return view;
  const vote = currentVotes(view).find(({ name }) => name === value.candidate);
  const position = value.candidate === ctx.me ? positionOf(standby) : vote?.position;
  if (position === undefined) return view;
  const hasAll = position.timeline === end.timeline && position.lsn > end.lsn;
  return hasAll ? view : { ...view, failover: { value: undefined, revision } };
}

/**
 * A switchover request that the leader has not carried out is ignored in an outage. Otherwise a lagging candidate would
 * be promoted, while the returning leader, which has the most WAL, would stay out of the election. Only an immediate
 * request that names a candidate applies, unless it is a switchover whose leader was seen to fail.
 */
function withoutUnstartedRequest(ctx: Context, view: ClusterView): ClusterView {
  const { value, revision } = view.failover;
  if (value === undefined) return view;
  const ignored = { ...view, failover: { value: undefined, revision } };
  if (isCandidateUnlisted(view)) return ignored;
  if (value.scheduledAt === undefined && value.candidate !== undefined)
    return value.leader !== undefined && hasLeaderFailed(ctx) ? ignored : view;
  const isBegun = (scheduledMs(value) ?? 0) <= ctx.obs.wallMs && hasReleased(ctx, view);
  return isBegun ? view : ignored;
}

/** The leader ended before it listed an asynchronous candidate in /sync. That member cannot win, so the others must not wait for it. */
function isCandidateUnlisted(view: ClusterView): boolean {
  const { leader, site, allowsAsync, candidate } = view.failover.value ?? {};
  if (leader === undefined || (site ?? allowsAsync) === undefined || candidate === undefined) return false;
  const syncSet = syncSetOf(view);
  return syncSet.length > 0 && !containsName(syncSet, candidate);
}

/** A switchover may have been waiting for its candidate to catch up. In maintenance mode, no other member could take over. */
function hasLeaderFailed(ctx: Context): boolean {
  return !ctx.paused && (ctx.obs.vacancy?.manner === 'expired' || suspected(ctx) !== undefined);
}

/**
 * This member saw the leader key released: after a clean shutdown, or in a standby cluster, where a switchover stops
 * nothing. A Patroni leader does not record its shutdown, but its leader key and member key share a lease, so they
 * would have expired together.
 */
function hasReleased({ obs, config }: Context, view: ClusterView): boolean {
  const previous = obs.vacancy?.previous;
  if (previous === undefined) return false;
  if (rememberedOf(view)?.final === true || config.standbyCluster !== undefined) return true;
  return view.members.some(({ name, data }) => name === previous.name && data.kornak === undefined);
}

export function positionOf(standby: StandbyStatus): WalPosition {
  return { timeline: standby.timeline, lsn: standby.receivedLsn };
}

/**
 * This member has streamed from a leader and saw the last leader key disappear. Having seen the key is not enough: it
 * outlives a leader that went down in a power failure together with all other members.
 */
export function sawLeaderEnd(ctx: Context, { view, suspicion }: Vacant): boolean {
  if (suspicion !== undefined) return true;
  const previous = ctx.obs.vacancy?.previous;
  return ctx.mem.hasStreamed && previous !== undefined && previous.term >= view.term.revision;
}

export function isNamed(ctx: Context, view: ClusterView): boolean {
  return view.failover.value?.candidate === ctx.me;
}
