import { join } from 'node:path';
import type { Awaited, JobFacts } from '../../../core/model/job.ts';
import { WAL_KEEP_SIZE_SINCE } from '../../../core/settings/server-parameters.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { volumeOf } from '../../../system/disk-space.ts';
import { archiveReady } from '../archiving/archive-ready.ts';
import { assertRecoverable } from '../../access/conf/pending-restore.ts';
import { stalePidVariables } from '../../access/processes/find-postmaster.ts';
import { prepareFilledDirectory } from '../../access/data/prepare-directory.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { confPathOf } from '../../access/base/options.ts';
import { programFailure, type ProgramResult, runProgram } from '../../../system/run-program.ts';
import { putStandbySignal, removeSignals } from '../../access/conf/signal-files.ts';
import { exists } from '../../../system/write-file.ts';
import { assertStopped, type JobContext, tool } from '../context/job-context.ts';

const SEGMENT_BYTES = 16 * 2 ** 20;

/**
 * Runs crash recovery in single-user mode, so that pg_control shows where a crashed primary ended and pg_rewind accepts
 * it. Unarchived segments are kept: archive_mode is on, with a command that always fails.
 */
export async function recoverCrash(context: JobContext, job: Awaited): Promise<JobFacts> {
  const { options, deadline } = context;
  assertStopped(context);
  if (await exists(join(options.dataDir, 'backup_label'))) {
    throw new JobFailure(POSTGRES_ERRORS.unstartedBackup({ dataDir: options.dataDir }));
  }
  await assertRecoverable(options);
  await prepareFilledDirectory(options);
  await archiveReady(context, job);
  context.progress('running crash recovery in single-user mode');
  const settings = {
    config_file: confPathOf(options),
    archive_mode: 'on',
    archive_command: 'false',
    // Otherwise its checkpoints would remove the WAL since the last common checkpoint, which pg_rewind reads.
    ...(context.binaries.majorVersion < WAL_KEEP_SIZE_SINCE
      ? { wal_keep_segments: '65536' }
      : { wal_keep_size: '1TB' }),
  };
  const args = Object.entries(settings).flatMap(([name, text]) => ['-c', `${name}=${text}`]);
  await removeSignals(options);
  try {
    const program = tool(context, 'postgres');
    const all = ['--single', '-D', options.dataDir, ...args, 'template1'];
    const env = await stalePidVariables(options.dataDir);
    const result = await runProgram({ program, args: all, inherits: true, env, runAs: options.runAs, deadline });
    if (result.kind !== 'exited' || result.code !== 0) throw await failureIn(options.dataDir, result);
  } finally {
    // Only an explicit job may start this directory as a primary.
    await putStandbySignal(options);
  }
  return {};
}

/** A full disk gets its own error, because the data is replaced if its recovery keeps failing. */
async function failureIn(dataDir: string, result: ProgramResult): Promise<JobFailure> {
  const volumes = await Promise.all([dataDir, join(dataDir, 'pg_wal')].map(volumeOf));
  // The message also covers tablespaces and quotas, but it may be translated.
  const isFull =
    /No space left on device|Disk quota exceeded/.test(result.stderr) ||
    volumes.some(({ freeBytes }) => freeBytes < SEGMENT_BYTES);
  const problem = isFull ? REPLICATION_ERRORS.noSpace : POSTGRES_ERRORS.crashRecoveryFailed;
  return new JobFailure(problem({ detail: programFailure('postgres --single', result) }));
}
