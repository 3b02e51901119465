// What happens to a diverged data directory that pg_rewind cannot repair: the `remove_data_directory_on_*` settings.
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { lacksSpace } from '../../model/healing.ts';
import type { Job } from '../../model/job.ts';
import type { Step } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import { asError, type Ruling, startJob } from '../context/ruling.ts';
import { leadsStandby } from '../context/standby-cluster.ts';
import { healing } from './healing.ts';

type SetAside = Extract<Job, { kind: 'setAside' }>;

export type RewindProblem = 'unavailable' | 'failed';

/** remove and keep are Patroni's true and false. Unset, the directory is moved aside, which loses nothing and needs no operator. */
export type Disposal = 'remove' | 'keep' | 'moveAside';

export function disposalOf(ctx: Context, problem: RewindProblem): Disposal {
  const { removeDataDirectoryOnRewindFailure: onFailure, removeDataDirectoryOnDivergedTimelines: onDivergence } =
    ctx.config;
  if (ctx.mem.reclone?.cause === 'reinitialize') return disposalForReclone(ctx);
  // Patroni removes nothing from a standby cluster unless pg_rewind has run.
  if (onDivergence === true && (problem === 'failed' || ctx.config.standbyCluster === undefined)) return 'remove';
  const setting = problem === 'failed' ? onFailure : onDivergence;
  if (problem === 'failed' && setting === true) return 'remove';
  // A standby leader cannot be reinitialized, and would hold the leader lock while it is down.
  return setting === false && !leadsStandby(ctx) ? 'keep' : 'moveAside';
}

/**
 * Whether a rewind that keeps failing to start gives way to a clone. The data is intact, so the caller moves it aside
 * even where a failed rewind would delete it. If the settings keep it in place, the rewind is retried instead.
 */
export function givesUpUnstartedRewind(ctx: Context): boolean {
  return ctx.mem.unstartedRewinds >= LIMITS.unstartedRewinds && disposalOf(ctx, 'failed') !== 'keep';
}

/** For data that are replaced without trying pg_rewind. Either setting also lets a reinit delete them, as Patroni's does. */
export function disposalForReclone({ config, mem }: Context): Disposal {
  if (mem.reclone?.removesData === true) return 'remove';
  return allowsRemoval(config) && mem.reclone?.cause === 'reinitialize' ? 'remove' : 'moveAside';
}

export function allowsRemoval(config: Context['config']): boolean {
  return config.removeDataDirectoryOnRewindFailure === true || config.removeDataDirectoryOnDivergedTimelines === true;
}

/** PostgreSQL stays stopped: it could not stream, and would serve rows that the leader does not have. */
export function keepForOperator(ctx: Context, problem: RewindProblem, reason: string): Ruling {
  const setting = `remove_data_directory_on_${problem === 'failed' ? 'rewind_failure' : 'diverged_timelines'}`;
  const kept = REPLICATION_ERRORS.dataDirectoryKept({ reason, setting, member: ctx.me });
  return { ...asError(kept), ...healing(ctx, 'stream', 1, kept), wakeInMs: LIMITS.heldLookMs };
}

/** Decides to clone the member again because its data cannot be recovered. That data is moved aside if it fits. */
export function recloneBroken(detail: string): Ruling {
  const problem = REPLICATION_ERRORS.cannotRecover({ detail });
  return {
    ...asError(problem),
    memory: { reclone: { cause: 'broken', why: problem.message, fromLeader: false }, recorded: undefined },
    wakeInMs: 0,
  };
}

export function setAsideStep(ctx: Context, what: Pick<SetAside, 'work' | 'record'>, disposal: Disposal): Step {
  const consent = consentOf(ctx, disposal);
  // After a refusal, an operator may have consented by discarding the record.
  const mayRemove = consent !== undefined || lacksSpace(ctx.mem.asideRefused);
  const limitMs = mayRemove ? LIMITS.removeDataMs : LIMITS.setAsideMs;
  return startJob(ctx, { kind: 'setAside', ...what, ...consent }, limitMs);
}

function consentOf({ mem, config }: Context, disposal: Disposal): Omit<SetAside, 'kind' | 'work'> | undefined {
  if (mem.reclone?.removesData === true) return { remove: true, isConfirmed: true };
  if (disposal === 'remove') return { remove: true };
  return allowsRemoval(config) ? { removeIfFull: true } : undefined;
}
