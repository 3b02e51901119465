// Frees a replica for a restore that has no room for a second copy. The restore deletes the data once rule Q08 decides.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { isOverwritten } from '../../../model/restore.ts';
import { leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { plannedStop } from '../../actions/planned-stop.ts';
import { type Context, leaderServes } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { isVoter } from '../../questions/members/sync-standbys.ts';

const WHY = 'a restore is overwriting the data of this member';

function isWanted(ctx: Context): boolean {
  return isOverwritten(ctx) && !ctx.paused && ctx.held === undefined && ctx.leader?.name !== ctx.me;
}

/** An election may need the data of a member in /sync, so such a member keeps running and voting. */
function isFree(ctx: Context): boolean {
  return isWanted(ctx) && !(isVoter(ctx) && ctx.obs.postgres.data.kind === 'cluster');
}

/** Rule Q02. These jobs can take hours, and their result would be deleted. */
export function cancelRepair(ctx: Context): Ruling | undefined {
  const { job } = ctx.obs;
  if (job === undefined || job.cancelled || !isFree(ctx)) return undefined;
  if (!['clone', 'rewind', 'startStandby'].includes(job.job.kind)) return undefined;
  const steps = [{ kind: 'cancelJob', why: WHY } as const];
  return { why: `${WHY}; cancelling the running job`, steps, wakeInMs: LIMITS.paceMs };
}

/** Rule Q04. */
export function leaveSync(ctx: Context): Ruling | undefined {
  return isWanted(ctx) && isVoter(ctx) && leaderServes(ctx) ? leaveSyncForRepair(ctx, WHY) : undefined;
}

/** Rule Q06. */
export function stopServer(ctx: Context): Ruling | undefined {
  if (!isFree(ctx) || ctx.obs.postgres.postmaster === undefined) return undefined;
  const step =
    ctx.obs.job === undefined
      ? plannedStop(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why: WHY })
      : ({ kind: 'cancelJob', why: WHY } as const);
  return { why: `${WHY}; stopping PostgreSQL`, steps: [step], wakeInMs: LIMITS.paceMs };
}

/** Rule Q08. */
export function stayDown(ctx: Context): Ruling | undefined {
  if (!isFree(ctx)) return undefined;
  const problem = HA_ERRORS.stoppedForOverwrite();
  const memory = { healing: undefined, reclone: undefined, recorded: undefined, asideRefused: undefined };
  return { why: problem.message, problem, memory, wakeInMs: LIMITS.primaryQuietMs };
}
