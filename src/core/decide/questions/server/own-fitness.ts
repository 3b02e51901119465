// Judges what the adapter has found out about this member's volumes and new sessions.
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { Concern } from '../../../model/fitness.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

export function missingVolume({ obs }: Context): string | undefined {
  const [first, ...others] = obs.postgres.fitness?.missingVolumes ?? [];
  return first && `${first.detail}${others.length === 0 ? '' : ` (and ${others.length} more)`}`;
}

export function missingVolumeProblem(ctx: Context): Problem | undefined {
  const detail = missingVolume(ctx);
  return detail === undefined ? undefined : REPLICATION_ERRORS.volumeMissing({ detail });
}

export function lostFilesProblem({ obs: { postgres } }: Context): Problem | undefined {
  return postgres.lostFiles && REPLICATION_ERRORS.filesLost({ detail: postgres.lostFiles.detail });
}

/** A former leader reports the loss until the next term, whatever happens to its directory, because its successor must know. */
function lostFilesText(ctx: Context): string | undefined {
  const { yielding, termSeen } = ctx.mem;
  const isAwaitingSuccessor = yielding?.hasLostFiles === true && yielding.term === termSeen?.revision;
  return lostFilesProblem(ctx)?.message ?? (isAwaitingSuccessor ? yielding.why : undefined);
}

/** An operator has asked for a new copy, and no part of it would be written to a bare mount point. */
export function mayRefillVolumes({ mem, obs }: Context): boolean {
  const missing = obs.postgres.fitness?.missingVolumes ?? [];
  return mem.reclone?.cause === 'reinitialize' && !missing.some(({ isUnmounted }) => isUnmounted);
}

/**
 * Describes a server error that has failed every new session for long enough, and that makes this member unfit. An error of the
 * machine does not, because too many clients can cause it, and they would follow the primary to its successor.
 */
export function failingSessions(ctx: Context): string | undefined {
  return hasMachineFault(ctx) ? undefined : lastingSessionFault(ctx);
}

function hasMachineFault({ obs }: Context): boolean {
  return obs.postgres.health.server.fault?.kind === 'machine';
}

function lastingSessionFault({ obs, config }: Context): string | undefined {
  const { postmaster, starting, health } = obs.postgres;
  const { fault } = health.server;
  if (fault === undefined || postmaster === undefined) return undefined;
  if (starting || jobHas(obs.job?.job, 'plannedStop')) return undefined;
  const lasts = fault.lastMs - fault.sinceMs >= Math.max(config.healthTimeoutMs, LIMITS.failingSessionsMs);
  return lasts ? `every new session fails: ${fault.why}` : undefined;
}

/**
 * A restart creates the shared memory again. With a damaged file, it would only end the sessions that still work. It is not repeated
 * if no session has worked since the last one.
 */
export function needsRestart(ctx: Context): boolean {
  const { obs, mem, nowMs, config } = ctx;
  if (obs.postgres.health.server.fault?.kind !== 'sharedMemory' || ctx.paused || config.paused) return false;
  if (mem.restartAgainMs > 0 && obs.postgres.health.server.answeredMs === undefined) return false;
  return nowMs >= mem.restartAgainMs && failingSessions(ctx) !== undefined && missingVolume(ctx) === undefined;
}

/** The fields for this member's key. */
export function fitnessReport(
  ctx: Context,
  watchdogLack: string | undefined,
): Pick<KornakCapabilities, 'concerns' | 'refusedLogins' | 'sortLibraries'> {
  const { concerns: lesser = [], refusedLogins = [], sortLibraries = {} } = ctx.obs.postgres.fitness ?? {};
  const concerns = [
    ...concernOf('files', lostFilesText(ctx)),
    ...concernOf('volume', missingVolume(ctx)),
    ...concernOf(hasMachineFault(ctx) ? 'machine' : 'sessions', lastingSessionFault(ctx)),
    ...concernOf('restarted', ctx.nowMs < ctx.mem.restartAgainMs ? 'its shared memory was removed' : undefined),
    ...concernOf('watchdog', watchdogLack),
    ...lesser,
  ];
  return {
    ...(concerns.length > 0 && { concerns }),
    ...(refusedLogins.length > 0 && { refusedLogins }),
    ...((sortLibraries.c ?? sortLibraries.i) !== undefined && { sortLibraries }),
  };
}

function concernOf(kind: Concern['kind'], detail: string | undefined): readonly Concern[] {
  return detail === undefined ? [] : [{ kind, detail }];
}
