// A standby that admits no session can neither vote nor be promoted, so it is restarted if the cluster needs a new leader. A lock
// table that replay has filled needs more room too: the restart replays the same locks, and only a primary can release them.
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

/** Only stops the server, and D70 starts it again. If the fault outlasts that, the server is left alone. */
export function stopForElection(ctx: Context): Ruling | undefined {
  const { obs, mem, nowMs } = ctx;
  const detail = failingSessions(ctx);
  if (detail === undefined || ctx.paused || ctx.mayWrite || obs.job !== undefined || !isKeptFromElection(ctx))
    return undefined;
  if (needsRestart(ctx))
    return stop(ctx, REPLICATION_ERRORS.sharedMemoryLost({ detail }), {
      restartAgainMs: nowMs + LIMITS.restartAgainMs,
    });
  if (obs.postgres.health.server.fault?.kind !== 'lockTable' || mem.needsLockRoom) return undefined;
  return stop(ctx, REPLICATION_ERRORS.standbyLockTableFull({ detail }), { needsLockRoom: true });
}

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
