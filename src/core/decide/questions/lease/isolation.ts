// A synchronous leader's lease lasts `ttl`, but its standbys can replace it within a second or two. If it is cut off from them and from
// etcd, it cannot learn that, and would serve stale reads until its deadline. It stops after `retry_timeout` instead.
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** With an explicit `kornak.leader_ttl`, the lease alone decides. In maintenance mode nothing is fenced. */
export function isIsolationWatched({ held, mem, config, paused }: Context): boolean {
  if (held === undefined || held.unguarded || held.failsafeSinceMs !== undefined) return false;
  return mem.isolation !== undefined && config.leaderTtlMs === undefined && !paused;
}

/** How long the leader has been isolated, less `kornak.pause_tolerance`, for which the standbys wait too. */
export function isolatedForMs(ctx: Context): number {
  const { nowMs, mem, config } = ctx;
  return isIsolationWatched(ctx) ? nowMs - (mem.isolation?.sinceMs ?? nowMs) - config.pauseToleranceMs : 0;
}

/** Health checks fail from then on, so that proxies do not see two primaries. PostgreSQL keeps running in case the network returns. */
export function mayBeReplaced(ctx: Context): boolean {
  return isolatedForMs(ctx) >= LIMITS.isolatedMs;
}
