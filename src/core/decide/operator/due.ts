import type { FailoverRequest } from '../../model/cluster.ts';
import { epochMsOf } from '../../model/timestamp.ts';
import type { Context } from '../context.ts';
import { LIMITS } from '../limits.ts';

/** In milliseconds since the epoch. Undefined if the request is immediate or its time is invalid. */
export function scheduledMs({ scheduledAt }: FailoverRequest): number | undefined {
  return scheduledAt === undefined ? undefined : epochMsOf(scheduledAt);
}

/** Whether a request is due. */
export function dueOf(ctx: Context, request: FailoverRequest): 'now' | 'later' | 'stale' {
  if (request.scheduledAt === undefined) return 'now';
  // The request is kept, and checked again when maintenance mode ends.
  if (ctx.paused) return 'later';
  const atMs = scheduledMs(request);
  if (atMs === undefined) return 'stale';
  if (atMs > ctx.obs.wallMs) return 'later';
  // A switchover that began in time does not become stale during the checkpoint before the stop.
  if (ctx.held !== undefined && ctx.mem.checkpointedFor?.revision === ctx.view?.failover.revision) return 'now';
  return ctx.obs.wallMs - atMs > LIMITS.staleScheduleLoops * ctx.config.loopWaitMs ? 'stale' : 'now';
}
