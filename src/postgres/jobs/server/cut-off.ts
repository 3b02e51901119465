import type { Job, JobFacts } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { isOver, pause } from '../../../system/deadline.ts';
import { childrenOf } from '../../../system/process-table.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { signal } from '../../access/processes/kill-server.ts';
import { untitledChildren, receiverProcesses } from '../../access/processes/receiver-process.ts';
import { startupHasRead } from '../../access/processes/startup-process.ts';
import { follow, RELOADABLE_SINCE } from './follow.ts';
import { type JobContext, runningPostmaster } from '../context/job-context.ts';
import { notInEffect, reload, upstreamSettings, waitForPostmaster, waitInEffect } from './reload.ts';

type CutOff = Extract<Job, { kind: 'cutOff' }>;

const POLL_MS = 5;

/**
 * Stops streaming. The order matters: a WAL receiver that is terminated before the startup process has read the empty
 * primary_conninfo is started again. The setting alone is not enough either: while replay waits on a conflict, it shows
 * as empty and the receiver keeps acknowledging WAL. pg_stat_wal_receiver hides a receiver that is still connecting, so
 * the process table is checked instead.
 */
export async function cutOff(context: JobContext, job: CutOff): Promise<JobFacts> {
  const wanted = upstreamSettings(context, undefined);
  // Skips the restart if the server already has no upstream. A start that outlasts this job would otherwise repeat
  // forever.
  if (context.binaries.majorVersion < RELOADABLE_SINCE && (await notInEffect(context, wanted)).length > 0)
    return follow(context, { kind: 'follow', follow: undefined, settings: job.settings });
  const postmaster = runningPostmaster(context);
  context.progress('stopping the WAL receiver');
  const role = { kind: 'standby', follow: undefined } as const;
  const written = await context.configuration.write({ settings: job.settings, role });
  reload(postmaster);
  await waitInEffect(context, wanted);
  context.configuration.noteLoaded(written);
  if (!(await startupHasRead(postmaster, context.deadline)))
    throw new JobFailure(POSTGRES_ERRORS.startupUnresponsive());
  await endReceivers(context, postmaster);
  // After this wait the postmaster has forked every requested process, so a new receiver is visible.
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
  // Only these can be receivers without a title yet. Later ones are clients, which connect all the time.
  const suspects = new Set(untitledChildren(postmaster).map(({ pid }) => pid));
  for (;;) {
    // In this order, so that a process that gets its title in between is not missed.
    const untitled = untitledChildren(postmaster).filter(({ pid }) => suspects.has(pid));
    const receivers = receiverProcesses(postmaster);
    for (const { pid } of receivers) signal(pid, 'SIGTERM');
    const left = [...receivers, ...untitled].map(({ pid }) => pid);
    if (left.length === 0) return;
    if (isOver(deadline)) throw new JobFailure(POSTGRES_ERRORS.receiverDidNotStop({ pids: left.join(', ') }));
    await pause(POLL_MS, deadline);
  }
}
