// Decides when the watchdog is armed and disarmed: armed before this member can accept writes, and disarmed once
// nothing writes. The lease keeper keeps it alive in between.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { releaseStep } from '../../actions/release.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { isWatchdogIdle, watchdogLacks, watchdogTimeoutNow } from '../../questions/lease/watchdog.ts';
import { mayBecomePrimary } from '../../questions/server/writes-nothing.ts';

function isWanted(ctx: Context): boolean {
  return (ctx.obs.self.watchdog?.mode ?? 'off') !== 'off' && !ctx.paused && !isWatchdogIdle(ctx);
}

/** No process of a primary may remain: a backend that is still exiting could acknowledge a commit. */
function isQuiet({ obs, held, mayWrite }: Context): boolean {
  const { postmaster, health } = obs.postgres;
  const isStandby = postmaster !== undefined && !mayWrite;
  const isGone = postmaster === undefined && health.leftovers === 0;
  return held === undefined && !mayBecomePrimary(obs) && (isStandby || isGone);
}

/** Rule W10. */
export function disarm(ctx: Context): Ruling | undefined {
  if (ctx.obs.watchdog.kind !== 'armed' || (isWanted(ctx) && !isQuiet(ctx))) return undefined;
  const why = isWanted(ctx) ? 'PostgreSQL accepts no writes' : 'it is not needed in this mode';
  return {
    why: `disarming the watchdog: ${why}`,
    steps: [{ kind: 'disarmWatchdog' }],
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule W20. */
export function arm(ctx: Context): Ruling | undefined {
  const { watchdog } = ctx.obs;
  const timeout = watchdogTimeoutNow(ctx);
  if (ctx.held === undefined || !isWanted(ctx) || timeout.kind === 'unfit' || watchdog.kind === 'unusable')
    return undefined;
  if (watchdog.kind === 'armed' && (watchdog.requestedS ?? watchdog.timeoutS) === timeout.timeoutS) return undefined;
  return {
    why: `arming the watchdog with a timeout of ${timeout.timeoutS} s`,
    steps: [{ kind: 'armWatchdog', timeoutS: timeout.timeoutS }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule W30. */
export function giveUpLeadership(ctx: Context): Ruling | undefined {
  const { held, obs } = ctx;
  const lack = watchdogLacks(ctx);
  if (held === undefined || lack === undefined || obs.job !== undefined) return undefined;
  const problem = HA_ERRORS.requiredWatchdogUnusable({ reason: lack });
  const why = problem.message;
  if (ctx.mayWrite) {
    // Only a primary that was already running gets here. The guard fences it until the device is free and can be armed.
    if (obs.watchdog.kind === 'unusable' && obs.watchdog.isBusy === true) return undefined;
    const job = { kind: 'stop', mode: 'immediate', checkpointFirst: false, why } as const;
    return { why, level: 'ERROR', problem, steps: [startJob(ctx, job, LIMITS.stopMs)], wakeInMs: LIMITS.paceMs };
  }
  return {
    why,
    level: 'DEBUG',
    steps: [releaseStep(ctx, held.term, undefined)],
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock: ${why}`,
        level: 'ERROR',
        problem,
        evidence: { reign: held.term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}
