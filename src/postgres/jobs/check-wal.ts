import { assertStopped, type JobContext } from './job-context.ts';
import type { JobFacts } from '../../core/model/job.ts';
import { JobFailure, reasonOf } from '../job-failure.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import { REPLICATION_ERRORS } from '../../errors/replication.ts';
import { readableWal } from '../wal/readable-wal.ts';
import { type Lsn, lsn, lsnFromText, lsnToText } from '../../core/model/lsn.ts';
import { lacksRecord } from '../../core/election/wal-evidence.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { HeldWal } from '../status/standby-timeline.ts';

/** Reads the WAL that crash recovery would replay. */
export async function checkWal(context: JobContext): Promise<JobFacts> {
  const { options, directory, binaries, deadline } = context;
  assertStopped(context);
  const file = await directory.control(binaries.dir, 0, deadline);
  if (typeof file === 'string') throw new JobFailure(POSTGRES_ERRORS.controlFileUnreadable({ detail: file }));
  const { systemId, checkpointLsn, checkpointTimeline, minRecoveryEndTimeline } = file.control;
  // Until the first checkpoint after a promotion, only the minimum recovery point names the new timeline.
  const wal = { dataDir: options.dataDir, systemId, timeline: Math.max(checkpointTimeline, minRecoveryEndTimeline) };
  if (await hasRecord(context, wal.timeline, checkpointLsn))
    return { readable: await readableWal({ ...wal, from: file.redoLsn }, deadline) };
  // Either PostgreSQL will refuse to start, or its WAL has another format, such as an encrypted one.
  options.note?.(
    `could not check the WAL: the checkpoint record at ${lsnToText(checkpointLsn)} is unreadable`,
    'WARNING',
  );
  return {};
}

/** A promotion would end at a damaged record without an error. Replay continues during this check. */
export async function assertBacklogReadable(
  context: JobContext,
  postmaster: PostmasterId,
  held: HeldWal,
): Promise<void> {
  const { options, reader, deadline } = context;
  const { timeline, lsn: until } = held;
  const replayed = async (): Promise<Lsn> => {
    const text = await reader.sql(postmaster).value('SELECT pg_last_wal_replay_lsn()::text AS lsn', 'lsn', deadline);
    return lsnFromText(text ?? '') ?? until;
  };
  const from = await replayed();
  if (from >= until) return;
  const end = await readableWal({ dataDir: options.dataDir, timeline, from, until }, deadline).catch(
    (error: unknown) => {
      options.note?.(`could not check the WAL before the promotion: ${reasonOf(error)}`, 'WARNING');
      return held;
    },
  );
  // Replay may have passed that record, and its segment may have been recycled.
  if (!lacksRecord(end, held) || (await replayed()) > end.lsn) return;
  if (end.lsn === from && !(await isFormatKnown(context, timeline))) return;
  throw new JobFailure(REPLICATION_ERRORS.backlogUnreadable({ end: lsnToText(end.lsn), received: lsnToText(until) }));
}

async function hasRecord({ options, deadline }: JobContext, timeline: number, from: Lsn): Promise<boolean> {
  return (await readableWal({ dataDir: options.dataDir, timeline, from, until: lsn(from + 1n) }, deadline)).lsn > from;
}

/** Tries a record that PostgreSQL has read. */
async function isFormatKnown(context: JobContext, timeline: number): Promise<boolean> {
  const file = await context.directory.control(context.binaries.dir, 0, context.deadline);
  return typeof file === 'string' || hasRecord(context, timeline, file.control.checkpointLsn);
}
