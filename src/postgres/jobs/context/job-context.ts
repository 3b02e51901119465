import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { ConfigurationFiles } from '../../access/conf/configuration-files.ts';
import type { DataDirectoryReader } from '../../access/data/data-directory.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { type PostgresOptions, programIn } from '../../access/base/options.ts';
import type { StatusReader } from '../../observe/status/status-reader.ts';
import type { ArchiveShortcut } from '../../access/wal/archive-shortcut.ts';
import type { Postmaster } from '../../access/programs/postmaster.ts';

/** The dependencies of a job. A job fails by throwing a JobFailure, which the adapter turns into an outcome. */
export interface JobContext {
  readonly options: PostgresOptions;
  readonly binaries: Binaries;
  readonly postmaster: Postmaster;
  /** Shared with observation, so that both know which processes have read a reload. */
  readonly reader: StatusReader;
  readonly configuration: ConfigurationFiles;
  readonly directory: DataDirectoryReader;
  readonly archive: ArchiveShortcut;
  readonly deadline: Deadline;
  progress(text: string, percent?: number): void;
  mayPromote(): Promise<boolean>;
}

export function tool(context: JobContext, name: string): string {
  return programIn(context.binaries.dir, name, context.options);
}

export function runningPostmaster(context: JobContext): PostmasterId {
  const found = context.postmaster.find();
  if (found === undefined) throw new JobFailure(POSTGRES_ERRORS.notRunning({ dataDir: context.options.dataDir }));
  return found;
}

export function assertStopped(context: JobContext): void {
  const found = context.postmaster.find();
  if (found === undefined) return;
  throw new JobFailure(POSTGRES_ERRORS.stillRunning({ dataDir: context.options.dataDir, pid: found.pid }));
}

export function assertNotCancelled(context: JobContext): void {
  if (context.deadline.signal.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelled());
}
