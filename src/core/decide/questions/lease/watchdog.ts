// Which timeout the watchdog needs, and whether a required one is missing.
import { leaderLeaseMs } from '../../../settings/leader-lease.ts';
import { type WatchdogTimeout, watchdogTimeout } from '../../../settings/watchdog-timeout.ts';
import type { Context } from '../../context/context.ts';
import { surelyWritesNothing } from '../server/writes-nothing.ts';

/** In a standby cluster only a former primary needs the watchdog, until it has stopped. */
export function isWatchdogIdle(ctx: Context): boolean {
  return ctx.config.standbyCluster !== undefined && surelyWritesNothing(ctx);
}

/** Before the key is moved to a shorter lease, the timeout is shortened to fit it. */
export function watchdogTimeoutNow(ctx: Context): WatchdogTimeout {
  const { obs, config, held } = ctx;
  const wantedMs = leaderLeaseMs(config, { usesWatchdog: true });
  return watchdogTimeout({
    ttlMs: config.ttlMs,
    leaseMs: Math.min(
      held?.ttlMs ?? wantedMs,
      Math.max(Math.ceil(wantedMs / 1000) * 1000, obs.etcdMinimumLeaseMs ?? 0),
    ),
    isLeaseExplicit: config.leaderTtlMs !== undefined,
    safetyMarginS: obs.self.watchdog?.safetyMarginS ?? 0,
  });
}

/** Why a required watchdog cannot be used. Undefined if it works or is not required. */
export function watchdogLacks(ctx: Context): string | undefined {
  if (ctx.obs.self.watchdog?.mode !== 'required' || ctx.paused || isWatchdogIdle(ctx)) return undefined;
  const timeout = watchdogTimeoutNow(ctx);
  if (timeout.kind === 'unfit') return timeout.why;
  return ctx.obs.watchdog.kind === 'unusable' ? ctx.obs.watchdog.why : undefined;
}
