// Decides whether a primary that has crashed under synchronous replication hands over. A standby that has every commit
// can serve sooner than a restart with crash recovery.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { syncSetOf } from '../../../election/sync-set.ts';
import { releaseStep } from '../../actions/release.ts';
import { type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { allowsHandover } from '../../questions/election/handover.ts';
import {
  awaitedStandbys,
  backlogBytes,
  crashChoice,
  fasterStandbys,
  isDownAndIdle,
  isHandoverEnabled,
  recoveryBytes,
  restartWork,
} from '../../questions/leader/crash-choice.ts';
import { runningOthers } from '../../questions/members/sync-standbys.ts';
import { leaderLine } from '../../questions/replica/leader-line.ts';
import { needsStandby } from '../../../model/alone.ts';

/** Rule D11. Ends a restart in place that a standby would beat. D12 releases the lock only once no process is left. */
export function interruptRestart(ctx: Context): Ruling | undefined {
  const choice = crashChoice(ctx);
  const work = restartWork(ctx);
  if (choice === undefined || work === undefined || choice.crash.interruptions >= LIMITS.startTries) return undefined;
  const faster = fasterStandbys(ctx, choice);
  if (faster.length === 0) return undefined;
  const why = `${faster.join(', ')} can take over sooner`;
  return {
    why: `${work === 'check' ? 'cancelling the WAL check' : 'killing PostgreSQL during crash recovery'}: ${why}`,
    steps: [{ kind: work === 'check' ? 'cancelJob' : 'fence', why }],
    memory: { crash: { ...choice.crash, interruptions: choice.crash.interruptions + 1 } },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule D12. */
export function handOver(ctx: Context): Ruling | undefined {
  const choice = crashChoice(ctx);
  if (choice === undefined || !isDownAndIdle(ctx)) return undefined;
  const ready = fasterStandbys(ctx, choice);
  if (ready.length === 0) return undefined;
  const { term } = choice.held;
  const holders = `${ready.join(', ')} ${ready.length > 1 ? 'have' : 'has'} every acknowledged commit`;
  const problem = HA_ERRORS.failoverAfterCrash();
  return {
    why: `PostgreSQL crashed and ${holders}; releasing the leader lock`,
    level: 'DEBUG',
    steps: [releaseStep(ctx, term, undefined)],
    memory: { standAsideUntilMs: Math.max(ctx.mem.standAsideUntilMs, ctx.nowMs + LIMITS.crashAsideMs) },
    events: [
      {
        kind: 'postgres.crashed',
        text: problem.message,
        level: 'ERROR',
        problem,
        evidence: { reign: term },
      },
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock after the crash: ${holders}`,
        level: 'WARNING',
        evidence: {
          reign: term,
          goneForMs: ctx.nowMs - choice.crash.sinceMs,
          recoveryBytes: recoveryBytes(ctx, choice),
          backlogBytes: Math.min(...ready.map((name) => backlogBytes(ctx, name, choice))),
        },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule D13. */
export function askStandbys(ctx: Context): Ruling | undefined {
  const probe = awaitedStandbys(ctx);
  if (probe.length === 0) return undefined;
  return {
    why: `PostgreSQL crashed; checking whether a synchronous standby (${probe.join(', ')}) can take over`,
    level: 'DEBUG',
    probe,
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * With `remote_only`, the standbys that the successor may use depend on its site. A promoted successor that needs a standby
 * cannot commit if the other replica fails to follow it.
 */
function mayBeNeededAsStandby(ctx: Context): boolean {
  const { synchronousCrossSite, synchronousNodeCount } = ctx.config;
  if (needsStandby(ctx.config) && leaderLine(ctx) !== undefined) return true;
  return synchronousCrossSite === 'remote_only' || runningOthers(ctx).length <= synchronousNodeCount;
}

/**
 * Rule D32. Crash recovery syncs the entire data directory, which slows down a promotion and the first logins on a shared host or shared storage.
 * It does not wait if the successor needs this member as a synchronous standby.
 */
export function awaitPromotion(ctx: Context): Ruling | undefined {
  const { mem, nowMs, view } = ctx;
  const control = controlOf(ctx);
  if (control === undefined || view === undefined || ctx.held !== undefined || mem.goneMs === undefined)
    return undefined;
  const leftMs = Math.min(mem.standAsideUntilMs, mem.goneMs + LIMITS.crashAsideMs) - nowMs;
  if (leftMs <= 0 || syncSetOf(view).length === 0 || !isHandoverEnabled(ctx, control) || !allowsHandover(ctx))
    return undefined;
  if (mayBeNeededAsStandby(ctx)) return undefined;
  return { why: 'letting a standby take over before running crash recovery', wakeInMs: leftMs };
}
