// Whether a restart has been requested or scheduled, and when it is due.
import type { OperatorRequest } from '../../../model/observation.ts';
import type { RestartWish } from '../../../model/restart.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

export type RestartRequest = Extract<OperatorRequest, { kind: 'restart' }>;

export function requestedRestart(ctx: Context): RestartRequest | undefined {
  return ctx.obs.requests.find((request): request is RestartRequest => request.kind === 'restart');
}

/** A restart must apply the configuration change that preceded it. Other rules keep deciding while it waits. */
export function awaitsSettings({ mem, nowMs }: Context, wish: RestartWish): boolean {
  const test = mem.settingsTest;
  if (test === undefined) return false;
  if (test.endedMs === undefined) return nowMs - test.sinceMs < LIMITS.settingsTestMs;
  const mayBecomePending = wish.restartPending === true && mem.pendingRestart === undefined;
  return mayBecomePending && nowMs - test.endedMs < LIMITS.settingsLoadMs;
}

/** Milliseconds until a scheduled or waiting restart must be checked again; undefined if there is none. */
export function untilRestartMs(ctx: Context): number | undefined {
  const { mem, obs, config } = ctx;
  const wish = requestedRestart(ctx)?.wish ?? mem.scheduledRestart?.wish;
  if (wish !== undefined && awaitsSettings(ctx, wish)) return LIMITS.nudgeMs;
  const dueMs = mem.scheduledRestart?.atMs;
  return dueMs === undefined || config.paused || dueMs <= obs.wallMs ? undefined : dueMs - obs.wallMs;
}
