// Decides what happens while a tablespace or the WAL directory is missing. Recovery creates the files that it does not
// find, so it must not run.
import { jobHas } from '../../../model/job-kinds.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type LaterRules, nextJob, type Ruling, startJob } from '../../context/ruling.ts';
import { mayRefillVolumes, missingVolumeProblem } from '../../questions/server/own-fitness.ts';

/** Rule H45. An immediate stop makes no restartpoint, so what was replayed since the last one is replayed again onto the real volume. */
export function stopStandby(ctx: Context): Ruling | undefined {
  if (ctx.standby === undefined || ctx.paused || ctx.mayWrite || ctx.obs.job !== undefined) return undefined;
  const problem = missingVolumeProblem(ctx);
  if (problem === undefined) return undefined;
  const job = { kind: 'stop', mode: 'immediate', checkpointFirst: false, why: problem.message } as const;
  return { ...asError(problem), steps: [startJob(ctx, job, LIMITS.stopMs)] };
}

/** Rule H47. Holds back only jobs, so that the member still releases the leader lock and withdraws its vote. */
export function awaitVolumes(ctx: Context, laterRules: LaterRules): Ruling | undefined {
  const { postmaster, fitness } = ctx.obs.postgres;
  if (postmaster !== undefined || fitness === undefined) return undefined;
  const problem = missingVolumeProblem(ctx);
  const job = problem !== undefined || fitness.isCheckingVolumes ? nextJob(ctx, laterRules) : undefined;
  if (job === undefined) return undefined;
  const wakeInMs = LIMITS.primaryQuietMs;
  if (problem === undefined) return { why: 'checking the tablespaces and the WAL directory', level: 'DEBUG', wakeInMs };
  const held = { ...asError(problem), wakeInMs };
  if (!mayRefillVolumes(ctx) || jobHas(job, 'startsServer')) return held;
  // A reinitialization skips a crash recovery that has failed.
  const isRecovery = job.kind === 'recoverCrash' || job.kind === 'checkWal';
  return isRecovery ? { ...held, memory: { crashRecoveryFailure: { problem, tries: 1 } } } : undefined;
}
