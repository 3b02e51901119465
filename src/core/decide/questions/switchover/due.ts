import type { FailoverRequest } from '../../../model/cluster.ts';
import { REPLAY_WAIT_MS } from '../../../model/readiness.ts';
import { scheduledMs } from '../../../model/timestamp.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** Whether a request is due. */
export function dueOf(ctx: Context, request: FailoverRequest): 'now' | 'later' | 'stale' {
  if (request.scheduledAt === undefined) return 'now';
  // The request is kept, and checked again when maintenance mode ends.
  if (ctx.paused) return 'later';
  const atMs = scheduledMs(request);
  if (atMs === undefined) return 'stale';
  if (atMs > ctx.obs.wallMs) return 'later';
  if (hasBegun(ctx)) return 'now';
  return ctx.obs.wallMs - atMs > LIMITS.staleScheduleLoops * ctx.config.loopWaitMs ? 'stale' : 'now';
}

/** A request exists, and its time has come. */
export function isSwitchoverDue({ view, obs }: Context): boolean {
  const request = view?.failover.value;
  return request !== undefined && (scheduledMs(request) ?? 0) <= obs.wallMs;
}

/** A switchover that began in time does not become stale during the wait for replay, or the checkpoint before the stop. */
function hasBegun({ held, view, nowMs, mem: { checkpointedFor, replayTarget } }: Context): boolean {
  if (held === undefined || view === undefined) return false;
  const { revision } = view.failover;
  if (checkpointedFor?.revision === revision) return true;
  return replayTarget?.revision === revision && nowMs - replayTarget.sinceMs < 2 * REPLAY_WAIT_MS;
}
