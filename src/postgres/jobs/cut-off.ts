import type { Job, JobFacts } from '../../core/model/job.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import { isOver, pause } from '../../system/deadline.ts';
import { childrenOf } from '../../system/process-table.ts';
import { JobFailure } from '../job-failure.ts';
import { signal } from '../control/kill-server.ts';
import { namelessChildren, receiverProcesses } from '../status/receiver-process.ts';
import { startupHasRead } from '../control/startup-process.ts';
import { follow, RELOADABLE_SINCE } from './follow.ts';
import { type JobContext, runningPostmaster } from './job-context.ts';
import { notInEffect, reload, upstreamSettings, waitForPostmaster, waitInEffect } from './reload.ts';

type CutOff = Extract<Job, { kind: 'cutOff' }>;

const LOOK_EVERY_MS = 5;

/**
 * Streams from nobody from here on. The order matters: a receiver that is ended before the startup process has read the new
 * upstream comes back. The setting alone does not do either: while replay waits on a conflict it reads empty and the receiver goes
 * on acknowledging. And the view of receivers hides one that is still connecting, so processes are looked at.
 */
export async function cutOff(context: JobContext, job: CutOff): Promise<JobFacts> {
  const wanted = upstreamSettings(context, undefined);
  // Not again where it was started so: a start that outlasts this job would be begun anew for ever.
  if (context.binaries.majorVersion < RELOADABLE_SINCE && (await notInEffect(context, wanted)).length > 0)
    return follow(context, { kind: 'follow', follow: undefined, settings: job.settings });
  const postmaster = runningPostmaster(context);
  context.progress('stopping the WAL receiver');
  await context.configuration.write({ settings: job.settings, role: { kind: 'standby', follow: undefined } });
  reload(postmaster);
  await waitInEffect(context, wanted);
  if (!(await startupHasRead(postmaster, context.deadline)))
    throw new JobFailure(POSTGRES_ERRORS.startupUnresponsive());
  await endReceivers(context, postmaster);
  // The postmaster answers only once it has forked all that it was asked for, and what was forked is seen from then on.
  await waitForPostmaster(context);
  await endReceivers(context, postmaster);
  endSlotSyncWorker(postmaster);
  return {};
}

/**
 * On PostgreSQL 17 and 18 before 18.4, a promotion waits for the slot sync worker, which may be waiting for a frozen primary.
 * It acknowledges no commits, so its exit is not awaited. Without primary_conninfo the postmaster does not start another.
 */
export function endSlotSyncWorker(postmaster: PostmasterId): void {
  const workers = childrenOf(postmaster, (title) => /^postgres: (?:.*: )?slotsync worker$/.test(title));
  for (const { pid } of workers) signal(pid, 'SIGTERM');
}

async function endReceivers({ deadline }: JobContext, postmaster: PostmasterId): Promise<void> {
  // Only these can be receivers that have no name yet: clients come and go all the time.
  const suspects = new Set(namelessChildren(postmaster).map(({ pid }) => pid));
  for (;;) {
    // In this order: one that gets its name in between is seen with it.
    const nameless = namelessChildren(postmaster).filter(({ pid }) => suspects.has(pid));
    const receivers = receiverProcesses(postmaster);
    for (const { pid } of receivers) signal(pid, 'SIGTERM');
    const left = [...receivers, ...nameless].map(({ pid }) => pid);
    if (left.length === 0) return;
    if (isOver(deadline)) throw new JobFailure(POSTGRES_ERRORS.receiverDidNotStop({ pids: left.join(', ') }));
    await pause(LOOK_EVERY_MS, deadline);
  }
}
