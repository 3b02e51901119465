// How a machine's lasting defects fail its jobs.
import type { Job, JobOutcome } from '../../src/core/model/job.ts';
import { failed, type JobRun } from './job-run.ts';
import type { PgHost, PgServer, Witness } from './world.ts';

const FAILED_START_MS = 50;

export function failsToStart({ disk }: PgHost): boolean {
  return disk.defects.has('start-fails') || disk.hasConfigMistake === true || disk.files?.isIncomplete === true;
}

export async function failStart(run: JobRun): Promise<JobOutcome> {
  await run.pass(FAILED_START_MS);
  return failed('the server exited while it started');
}

/** Reports a start on data that must not be started. The start ends the agent's record of lost files. */
export function witnessStart(host: PgHost, witness: Witness): void {
  if (host.disk.lostFiles !== undefined) witness.startedWithoutFiles(host);
  host.disk.lostFiles = undefined;
  if (host.disk.isTorn) witness.startedTorn(host);
}

export function obstacleToPromotion(
  job: Extract<Job, { kind: 'promote' }>,
  { process, host, files }: PgServer,
): string | undefined {
  if (!process.alive) return 'the server ended before it was promoted';
  if (host.disk.defects.has('promotion-fails')) return 'could not create the promote signal file';
  return job.checksBacklog === true && files.garbledFrom !== undefined ? 'received WAL is unreadable' : undefined;
}
