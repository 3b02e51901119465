// Whether this member could win an election, and on which timeline it would then be promoted.
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import { needsReindex } from '../../../model/fitness.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { LIMITS, RELOADS_UPSTREAM } from '../../context/limits.ts';
import { unfitOf } from '../server/unfit.ts';

export function isSyncCandidate({ view, me, paused }: Context): boolean {
  return view !== undefined && !paused && containsName(syncSetOf(view), me);
}

/** Whether the leader's PostgreSQL has crashed, and rule D12 will release the lock for an election that this member could win. */
export function expectsLockAfterCrash(ctx: Context, leader: string): boolean {
  const data = memberOf(ctx, leader)?.data;
  if (data?.state !== 'crashed' || !waitsForStandby(data.kornak?.synchronousCommit)) return false;
  return ctx.config.failoverOnCrash && ctx.config.usePgRewind && isSyncCandidate(ctx) && isReadyToLead(ctx);
}

function isReadyToLead(ctx: Context): boolean {
  const { standby } = ctx;
  if (standby === undefined || standby.serverVersion < RELOADS_UPSTREAM) return false;
  if (needsReindex({ kornak: ctx.obs.postgres.fitness })) return false;
  const hasReplayed = standby.receivedLsn - standby.replayedLsn <= LIMITS.replayAheadBytes;
  return hasReplayed && unfitOf(ctx) === undefined && !isNeverLeader(ctx.obs.self.tags);
}

/** A timeline number above every one that a member has used, reserved or published. */
export function nextTimeline(ctx: Context, view: ClusterView): number {
  const published = view.members.map((member) => member.data.timeline ?? 0);
  const voted = view.votes.map((vote) => vote.position.timeline);
  const history = (view.history.value ?? []).map((entry) => entry.timeline + 1);
  const own = ctx.standby?.timeline ?? 0;
  // I5: with one number for two histories, neither an election nor pg_rewind could tell their WAL apart.
  return Math.max(view.term.value?.timeline ?? 0, own, ...published, ...voted, ...history) + 1;
}
