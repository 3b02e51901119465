// Whether the primary has been down for longer than `primary_start_timeout` allows.
import type { Context } from '../../context/context.ts';
import { isFailoverPossible } from '../members/could-lead.ts';

/** When this term's primary went down. undefined if it is running, or if another member is taking over. */
export function downSinceMs(ctx: Context): number | undefined {
  const { held, mem } = ctx;
  if (held === undefined || mem.servingTerm !== held.term || mem.switchover !== undefined) return undefined;
  return ctx.primary === undefined ? mem.startingSinceMs : undefined;
}

/** After the crash of a backend, recovery in place gets `health_timeout` even where a dead postmaster would be replaced at once. */
function startLimitMs(ctx: Context): number {
  const { primaryStartTimeoutMs, healthTimeoutMs } = ctx.config;
  const isShort = ctx.mem.crash?.isBackend === true && ctx.mem.startTries === 0 && primaryStartTimeoutMs === 0;
  return isShort ? healthTimeoutMs : primaryStartTimeoutMs;
}

export function startLimitText(ctx: Context): string {
  const limitMs = startLimitMs(ctx);
  return `${limitMs === ctx.config.primaryStartTimeoutMs ? 'primary_start_timeout' : 'kornak.health_timeout'} is ${limitMs / 1000} s`;
}

/** `primary_start_timeout` has passed, and another member can be promoted. */
export function isStartOverdue(ctx: Context): boolean {
  const sinceMs = downSinceMs(ctx);
  if (sinceMs === undefined) return false;
  const limitMs = startLimitMs(ctx);
  return (limitMs === 0 || ctx.nowMs - sinceMs > limitMs) && isFailoverPossible(ctx);
}
