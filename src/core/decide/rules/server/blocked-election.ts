// Decides when a standby is restarted for an election. A standby that admits no session can neither vote nor be
// promoted, so it is restarted if the cluster needs a new leader. A lock table that replay has filled needs more room
// too: the restart replays the same locks, and only a primary can release them.
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { leaderMember } from '../../../layout/decode-cluster.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { failingSessions, needsRestart } from '../../questions/server/own-fitness.ts';

/**
 * A leader that cannot start keeps the lock until another member is fit, so the election waits for this restart. Without a leader, a
 * standby that its agent can still query first gets its chance in the election, which is faster than a restart.
 */
function isKeptFromElection({ view, leader, held, standby, mem, nowMs }: Context): boolean {
  if (view === undefined || held !== undefined) return false;
  if (leader !== undefined) return leaderMember(view)?.data.state === 'start failed';
  return standby === undefined || nowMs - (mem.candidateSinceMs ?? nowMs) >= LIMITS.unfitAsideMs;
}

/** The fault of new sessions that keeps this standby out of an election that needs it. */
function blockingFault(ctx: Context): string | undefined {
  const detail = failingSessions(ctx);
  if (detail === undefined || ctx.paused || ctx.mayWrite || ctx.obs.job !== undefined) return undefined;
  return isKeptFromElection(ctx) ? detail : undefined;
}

/** Rule T65. */
export function stopIfMemoryLost(ctx: Context): Ruling | undefined {
  const detail = blockingFault(ctx);
  if (detail === undefined || !needsRestart(ctx)) return undefined;
  const restartAgainMs = ctx.nowMs + LIMITS.restartAgainMs;
  return stop(ctx, REPLICATION_ERRORS.sharedMemoryLost({ detail }), { restartAgainMs });
}

/** Rule T65. */
export function stopIfLockTableFull(ctx: Context): Ruling | undefined {
  if (ctx.obs.postgres.health.server.fault?.kind !== 'lockTable' || ctx.mem.needsLockRoom) return undefined;
  const detail = blockingFault(ctx);
  if (detail === undefined) return undefined;
  return stop(ctx, REPLICATION_ERRORS.standbyLockTableFull({ detail }), { needsLockRoom: true });
}

/** Only stops the server, and D70 starts it again. If the fault outlasts that, the server is left alone. */
function stop(ctx: Context, problem: Problem, memory: Partial<Memory>): Ruling {
  const why = 'restarting PostgreSQL so that it can take part in the election';
  return {
    why,
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why }, LIMITS.stopMs)],
    memory,
    events: [{ kind: 'restart.started', text: problem.message, level: 'ERROR', problem }],
    wakeInMs: LIMITS.paceMs,
  };
}
