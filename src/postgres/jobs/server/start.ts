import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { assertRecoverable } from '../../access/conf/pending-restore.ts';
import { removeIdlePlaceholders } from '../../access/wal/placeholders.ts';
import { putStandbySignal, removeSignals } from '../../access/conf/signal-files.ts';
import { unfinishedWork } from '../../access/data/unfinished-mark.ts';
import { assertStopped, type JobContext } from '../context/job-context.ts';
import { requiredControl } from '../context/required-control.ts';
import { startServer } from './start-server.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { keepBacklog } from '../archiving/backlog-archiver.ts';

type StartPrimary = Extract<Job, { kind: 'startPrimary' }>;
type StartStandby = Extract<Job, { kind: 'startStandby' }>;

export async function startPrimary(context: JobContext, job: StartPrimary): Promise<JobFacts> {
  await assertStartable(context);
  const written = await context.configuration.write({ settings: job.settings, role: { kind: 'primary' } });
  try {
    await removeSignals(context.options);
    await startServer(context, written);
    context.configuration.noteSignalled(written);
  } catch (error) {
    // A concurrent fence has created standby.signal. Restore it, because the start did not happen.
    if (context.deadline.signal.aborted && context.postmaster.find() === undefined)
      await putStandbySignal(context.options);
    throw error;
  }
  return {};
}

export async function startStandby(context: JobContext, job: StartStandby): Promise<JobFacts> {
  await assertStartable(context);
  const { options, deadline } = context;
  // First, so that from now on nobody can start this directory as a primary.
  await putStandbySignal(options);
  const control = await requiredControl(context);
  await keepBacklog(context, 'standby');
  await context.archive.foreign.beforeStart(control.control, deadline);
  await removeIdlePlaceholders(options.dataDir);
  const follow = job.keepUpstream === true ? await context.configuration.upstream(job.remoteName) : job.follow;
  const written = await context.configuration.write({
    settings: job.settings,
    role: { kind: 'standby', follow },
    minimums: job.needsLockRoom === true ? withLockRoom(control.standbyMinimums) : control.standbyMinimums,
  });
  await startServer(context, written).catch(async (error: unknown) => {
    const hasExited = context.postmaster.find() === undefined && !deadline.signal.aborted;
    const timeline = hasExited ? await context.archive.foreign.obstacle(control.control) : undefined;
    if (timeline === undefined) throw error;
    throw new JobFailure(REPLICATION_ERRORS.foreignTimeline({ timeline, detail: reasonOf(error) }));
  });
  return {};
}

/** A standby's pg_control has the primary's value, so repeated starts do not raise it further. */
function withLockRoom(minimums: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  const name = 'max_locks_per_transaction';
  return new Map(minimums).set(name, 2 * (minimums.get(name) ?? 0));
}

async function assertStartable(context: JobContext): Promise<void> {
  assertStopped(context);
  const work = await unfinishedWork(context.options);
  if (work === undefined) return assertRecoverable(context.options);
  throw new JobFailure(POSTGRES_ERRORS.interruptedWork({ dataDir: context.options.dataDir, work }));
}
