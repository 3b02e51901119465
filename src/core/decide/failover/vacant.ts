import { rememberedOf } from '../../election/remembered.ts';
import type { ClusterView } from '../../model/cluster.ts';
import type { StandbyStatus } from '../../model/local-postgres.ts';
import type { WalPosition } from '../../model/lsn.ts';
import type { Suspicion } from '../../model/memory/election.ts';
import type { Context } from '../context.ts';
import { scheduledMs } from '../operator/due.ts';
import { suspected } from './suspicion.ts';

export interface Vacant {
  readonly view: ClusterView;
  readonly standby: StandbyStatus;
  /** Since when the key has been seen gone, or its holder been suspected. */
  readonly sinceMs: number;
  /** The key is still there; the pledges of the voters end the reign that it stands for. */
  readonly suspicion: Suspicion | undefined;
  readonly waitedMs: number;
}

/** Nobody leads that lives, and this member runs as a standby of a cluster that the store knows. */
export function vacant(ctx: Context): Vacant | undefined {
  const { view, standby } = ctx;
  const suspicion = suspected(ctx);
  if (view === undefined || standby === undefined || ctx.held !== undefined) return undefined;
  if (ctx.leader !== undefined && suspicion === undefined) return undefined;
  const sinceMs = suspicion?.sinceMs ?? ctx.mem.candidateSinceMs ?? ctx.nowMs;
  const asked = withoutUnbegunRequest(ctx, withoutVoteOf(suspicion?.leader, view));
  return { view: withoutLossyRequest(ctx, asked, standby), standby, suspicion, sinceMs, waitedMs: ctx.nowMs - sinceMs };
}

/** Whose reign is to end has no say in it. */
function withoutVoteOf(leader: string | undefined, view: ClusterView): ClusterView {
  if (leader === undefined) return view;
  return { ...view, votes: view.votes.filter(({ name }) => name !== leader) };
}

/** Who led last, as far as this member saw it. */
export function formerLeader({ obs }: Context, { suspicion }: Vacant): string | undefined {
  return suspicion?.leader ?? obs.vacancy?.previous?.name;
}

/**
 * A switchover loses nothing: where its leader stopped and told how far its WAL reaches, whom it names must have all of that. The
 * request may have come while the hand-over to another was under way. A failover that people order may lose what they say.
 */
function withoutLossyRequest(ctx: Context, view: ClusterView, standby: StandbyStatus): ClusterView {
  const { value, revision } = view.failover;
  const end = rememberedOf(view);
  if (value?.leader === undefined || value.candidate !== ctx.me || end?.final !== true) return view;
  const hasAll = standby.timeline === end.timeline && standby.receivedLsn > end.lsn;
  return hasAll ? view : { ...view, failover: { value: undefined, revision } };
}

/**
 * A switchover that its leader has not carried out has nothing to do with an outage: whom it names would lead with a lag, and the
 * leader, back with more than anybody, would stand aside. Only a candidate who was named for now is taken at people's word.
 */
function withoutUnbegunRequest(ctx: Context, view: ClusterView): ClusterView {
  const { value, revision } = view.failover;
  if (value === undefined || (value.scheduledAt === undefined && value.candidate !== undefined)) return view;
  const isBegun = (scheduledMs(value) ?? 0) <= ctx.obs.wallMs && hasReleased(ctx, view);
  return isBegun ? view : { ...view, failover: { value: undefined, revision } };
}

/**
 * This member saw the key go, and not in a crash: after a clean shutdown, or in a standby cluster, where a switchover stops nothing.
 * A leader of Patroni tells of no shutdown; but its two keys share a lease, so one does not run out without the other.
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
