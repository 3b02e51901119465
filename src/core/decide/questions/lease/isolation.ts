// A synchronous leader's lease lasts `ttl`, but its standbys can replace it within a second or two. If it is cut off from them and from
// etcd, it cannot learn that, and would serve stale reads until its deadline. It stops after `retry_timeout` instead.
import type { PrimaryStatus } from '../../../model/local-postgres.ts';
import { isSameName } from '../../../sync/sync-names.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** In maintenance mode nothing is fenced. */
export function isIsolationWatched({ held, mem, paused }: Context): boolean {
  if (held === undefined || held.unguarded || held.failsafeSinceMs !== undefined) return false;
  return mem.isolation !== undefined && !paused;
}

/**
 * How long the leader has been isolated, less `kornak.pause_tolerance`, for which the standbys wait too. With an explicit
 * `kornak.leader_ttl`, the lease alone decides when the primary stops.
 */
export function isolatedForMs(ctx: Context): number {
  const { nowMs, mem, config } = ctx;
  if (!isIsolationWatched(ctx) || config.leaderTtlMs !== undefined) return 0;
  return nowMs - (mem.isolation?.sinceMs ?? nowMs) - config.pauseToleranceMs;
}

/** Health checks fail from then on, so that proxies do not see two primaries. PostgreSQL keeps running in case the network returns. */
export function mayBeReplaced(ctx: Context): boolean {
  return isolatedForMs(ctx) >= LIMITS.isolatedMs;
}

/** The leader is isolated in this cycle, however briefly. No event marks the moment at which its commits count as cut off. */
export function isIsolatedNow(ctx: Context): boolean {
  return isIsolationWatched(ctx) && (ctx.mem.isolation?.sinceMs ?? ctx.nowMs) < ctx.nowMs;
}

/** Enough synchronous standbys for an election have not confirmed all of the primary's WAL. */
function hasUnconfirmedWal({ mem: { voters } }: Context, { senders, flushLsn }: PrimaryStatus): boolean {
  const hasAll = (voter: string): boolean =>
    senders.some((sender) => isSameName(sender.name, voter) && (sender.flushLsn ?? 0n) >= flushLsn);
  return voters.members.filter(({ name }) => !hasAll(name)).length > voters.quorum;
}

/**
 * Whether a cancel request could acknowledge a commit that a successor lacks. The requests of a starved agent time out as in a cut,
 * so PostgreSQL must show the cut too.
 */
export function areCommitsCutOff(ctx: Context): boolean {
  const { primary, held, mem, config, nowMs } = ctx;
  if (!isIsolationWatched(ctx) || mem.isolation === undefined || primary === undefined) return false;
  if (config.synchronousMode === 'off' || !waitsForStandby(primary.sync.synchronousCommit)) return false;
  const sinceMs = Math.max(mem.isolation.sinceMs, mem.isolation.noticedMs, held?.confirmedMs ?? -Infinity);
  return nowMs - sinceMs >= LIMITS.suspendMs + config.pauseToleranceMs && hasUnconfirmedWal(ctx, primary);
}

/** Resuming would acknowledge the canceled commits, and the stop would then hand the lock to a standby that has not reconnected. */
export function stopsWhileSuspended({ obs }: Context): boolean {
  return obs.suspendedSinceMs !== undefined && obs.requests.some(({ kind }) => kind === 'shutdown');
}
