import type { Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { putStandbySignal } from '../../access/conf/signal-files.ts';
import { ReplayUnblocker } from './replay-unblocker.ts';
import { atMost, poll } from '../../../system/deadline.ts';
import { exists } from '../../../system/write-file.ts';
import { type JobContext, runningPostmaster } from '../context/job-context.ts';
import { reload, upstreamSettings, waitInEffect } from './reload.ts';
import { startStandby } from './start.ts';
import { stop } from './stop.ts';

type Follow = Extract<Job, { kind: 'follow' }>;

/** Before version 13, primary_conninfo is read only at startup. */
export const RELOADABLE_SINCE = 13;
/** Short, because an election waits for this job. The core repeats it if replay is still blocked. */
const UNBLOCK_MS = 1_000;
const POLL_MS = 25;

export async function follow(context: JobContext, job: Follow): Promise<JobFacts> {
  const { options } = context;
  const postmaster = runningPostmaster(context);
  if (!(await exists(`${options.dataDir}/standby.signal`))) {
    throw new JobFailure(POSTGRES_ERRORS.notStandby({ dataDir: options.dataDir }));
  }
  const target = job.follow === undefined ? 'no upstream' : job.follow.member;
  context.progress(`following ${target}`);
  if (context.binaries.majorVersion < RELOADABLE_SINCE) {
    await stop(context, { kind: 'stop', mode: 'fast', checkpointFirst: false, why: `to follow ${target}` });
    await putStandbySignal(options);
    return startStandby(context, { kind: 'startStandby', follow: job.follow, settings: job.settings });
  }
  await context.configuration.write({ settings: job.settings, role: { kind: 'standby', follow: job.follow } });
  reload(postmaster);
  if (job.isStarting !== true) await waitInEffect(context, upstreamSettings(context, job.follow));
  if (job.unblocksReplay === true) await unblockReplay(context);
  return {};
}

async function unblockReplay(context: JobContext): Promise<void> {
  const { deadline, options, reader } = context;
  const postmaster = runningPostmaster(context);
  const sql = reader.sql(postmaster);
  const unblocker = new ReplayUnblocker(sql, postmaster, options.note, 'synchronous replication');
  const streams = async (): Promise<true | undefined> => {
    if ((await sql.value('SELECT status FROM pg_stat_wal_receiver', 'status', deadline)) === 'streaming') return true;
    await unblocker.check(deadline);
    return undefined;
  };
  await poll(streams, POLL_MS, atMost(deadline, UNBLOCK_MS));
}
