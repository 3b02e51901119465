import { join } from 'node:path';
import type { Job, JobFacts } from '../../core/model/job.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { WrittenConfiguration } from '../conf/configuration-files.ts';
import { deadlineIn, isOver, poll, within } from '../../system/deadline.ts';
import { JobFailure } from '../job-failure.ts';
import { killServer, signal } from '../control/kill-server.ts';
import { withHint } from '../problems.ts';
import { putPlaceholders, removeIdlePlaceholders } from '../wal/placeholders.ts';
import { isAlive } from '../../system/process-table.ts';
import { receiverProcesses } from '../status/receiver-process.ts';
import { putStandbySignal } from '../conf/signal-files.ts';
import { removeFile, touch } from '../../system/write-file.ts';
import { requestCheckpoint } from './checkpoint.ts';
import { endSlotSyncWorker } from './cut-off.ts';
import { assertNotCancelled, type JobContext, runningPostmaster } from './job-context.ts';
import { reload, upstreamSettings, waitInEffect } from './reload.ts';

type Promote = Extract<Job, { kind: 'promote' }>;

const LOOK_EVERY_MS = 4;
/** How long the checkpointer may be busy with a leisurely restartpoint before it is asked to hurry. */
const UNHURRIED_MS = 100;
const KILL_MS = 1_000;

/** Out of recovery, on a timeline number above all that were claimed, with commits waiting for whom the settings name. */
export async function promote(context: JobContext, job: Promote): Promise<JobFacts> {
  const { options, deadline } = context;
  const postmaster = runningPostmaster(context);
  if (receiverProcesses(postmaster).length > 0) throw new JobFailure(POSTGRES_ERRORS.receiverRunning());
  const request = { isOut: false };
  try {
    const { hasRemoteArchive } = await putInEffect(context, postmaster, job);
    await putPlaceholders(options, await heldTimeline(context, postmaster), job.aboveTimeline);
    endSlotSyncWorker(postmaster);
    const sentMs = await sendPromotion(context, postmaster, request);
    // Not reloaded: a primary does not read what this removes, and a reload would make the checkpointer's proof void.
    const write = () => context.configuration.write({ settings: job.settings, role: { kind: 'primary' } });
    // Where the other cluster's archive takes too long, the next try is to go on with it.
    const written = hasRemoteArchive ? undefined : write();
    written?.catch(() => {}); // Told where it is waited for.
    const timeline = await waitUntilPrimary(context, postmaster, job.aboveTimeline);
    const promotion = { sentMs, openMs: deadline.clock.bootMs() };
    request.isOut = false;
    await (written ?? write());
    return { timeline, promotion };
  } catch (error) {
    await takeBack(context, postmaster, request.isOut);
    throw error;
  }
}

/** Streams from nobody, and commits will wait for whom they are to wait for from the first on. */
async function putInEffect(
  context: JobContext,
  postmaster: PostmasterId,
  { settings }: Promote,
): Promise<WrittenConfiguration> {
  const written = await context.configuration.write({
    settings,
    role: { kind: 'standby', follow: undefined },
    isToBePromoted: true,
  });
  reload(postmaster);
  const syncNames = settings.syncNames ?? '';
  const isOurs = settings.managesSync || syncNames !== '';
  const names = isOurs ? { synchronous_standby_names: syncNames } : {};
  await waitInEffect(context, { ...upstreamSettings(context, undefined), ...names });
  if (receiverProcesses(postmaster).length > 0) throw new JobFailure(POSTGRES_ERRORS.receiverRunning());
  if (syncNames !== '') await waitForCheckpointer(context, postmaster);
  return written;
}

/**
 * A promotion must not happen later, when nobody asks any more whether it may. Removing its file proves nothing, for the server
 * looks at that before it removes it: one that is out ends with the server alone, which then comes up as a standby.
 */
async function takeBack(context: JobContext, postmaster: PostmasterId, isOut: boolean): Promise<void> {
  const { options, deadline } = context;
  const { dataDir } = options;
  if (isOut) {
    options.note?.('killing PostgreSQL because the promotion did not complete', 'WARNING');
    // Whatever is left has SIGKILL waiting for it, and runs no further than out of the call in which it hangs.
    if (!(await killServer(dataDir, postmaster, deadlineIn(deadline.clock, KILL_MS))))
      options.note?.(withHint(POSTGRES_ERRORS.survivesKill({ dataDir })), 'ERROR');
    await putStandbySignal(options);
  }
  await removeFile(join(dataDir, 'promote'));
  await removeIdlePlaceholders(dataDir);
}

/** It decides whether commits wait at all, and a primary must not open before it has read for whom (safety-findings F3, F14). */
async function waitForCheckpointer(context: JobContext, postmaster: PostmasterId): Promise<void> {
  const { deadline, reader } = context;
  const startedMs = deadline.clock.bootMs();
  let hasHurried = false;
  const isProven = async (): Promise<true | undefined> => {
    if (await reader.isCheckpointerIdle(postmaster, deadline)) return true;
    if (!hasHurried && deadline.clock.bootMs() - startedMs > UNHURRIED_MS) {
      hasHurried = true;
      context.progress('waiting for the checkpointer to read the new settings');
      requestCheckpoint(context, deadline).catch(() => {}); // Only to hurry the one that runs.
    }
    return undefined;
  };
  if ((await poll(isProven, LOOK_EVERY_MS, deadline)) === true) return;
  throw new JobFailure(POSTGRES_ERRORS.checkpointerBusy());
}

async function heldTimeline(context: JobContext, postmaster: PostmasterId): Promise<number> {
  const held = await context.reader.held(postmaster, context.deadline);
  if (held === undefined) throw new JobFailure(POSTGRES_ERRORS.alreadyPrimary());
  return held.timeline;
}

/**
 * What `pg_ctl promote` does, after the question whether we may; returns when it was done. The file comes after it too: the postmaster looks for it at
 * every SIGUSR1, and its own children send those.
 */
async function sendPromotion(
  context: JobContext,
  postmaster: PostmasterId,
  request: { isOut: boolean },
): Promise<number> {
  const { options } = context;
  const path = join(options.dataDir, 'promote');
  assertNotCancelled(context);
  if (!(await mayPromoteInTime(context))) {
    throw new JobFailure(POSTGRES_ERRORS.leadershipUnconfirmed());
  }
  request.isOut = true;
  await touch(path);
  assertNotCancelled(context);
  if (!isAlive(postmaster) || !signal(postmaster.pid, 'SIGUSR1'))
    throw new JobFailure(POSTGRES_ERRORS.notRunning({ dataDir: options.dataDir }));
  context.progress('promoting');
  return context.deadline.clock.bootMs();
}

async function mayPromoteInTime(context: JobContext): Promise<boolean> {
  const answer = context.mayPromote().catch(() => false);
  return (await within(answer, context.deadline)) === true;
}

async function waitUntilPrimary(context: JobContext, postmaster: PostmasterId, above: number): Promise<number> {
  const { deadline } = context;
  const connection = context.reader.sql(postmaster);
  const text = `SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_walfile_name(pg_current_wal_insert_lsn()) END AS file`;
  const ask = (): Promise<string | undefined> =>
    connection.value(text, 'file', deadline).catch((error: unknown) => {
      if (isOver(deadline)) return undefined; // That it is late says more than that this answer was.
      throw error;
    });
  const file = await poll(ask, LOOK_EVERY_MS, deadline);
  if (file === undefined) throw new JobFailure(POSTGRES_ERRORS.promotionTimedOut());
  const timeline = Number.parseInt(file.slice(0, 8), 16);
  if (timeline > above) return timeline;
  throw new JobFailure(POSTGRES_ERRORS.promotedToOldTimeline({ timeline, above }));
}
