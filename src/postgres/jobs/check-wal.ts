import { assertNotCancelled, assertStopped, type JobContext } from './job-context.ts';
import type { JobFacts } from '../../core/model/job.ts';
import { JobFailure, reasonOf } from '../job-failure.ts';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import { REPLICATION_ERRORS } from '../../errors/replication.ts';
import { hasRecord, readableWal } from '../wal/readable-wal.ts';
import { SegmentRun, type WalScan } from '../wal/segment-run.ts';
import { waldumpOf } from '../wal/waldump.ts';
import type { ControlFile } from '../data/control-data.ts';
import type { ReadableWal } from '../../core/model/wal-report.ts';
import { type Lsn, lsnFromText, lsnToText } from '../../core/model/lsn.ts';
import { lacksRecord } from '../../core/election/wal-evidence.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { HeldWal } from '../status/standby-timeline.ts';

/** Reads the WAL that crash recovery would replay. Fails if it cannot determine where that ends. */
export async function checkWal(context: JobContext): Promise<JobFacts> {
  assertStopped(context);
  const file = await controlFile(context);
  const { checkpointTimeline, minRecoveryEndTimeline } = file.control;
  // Until the first checkpoint after a promotion, only the minimum recovery point names the new timeline.
  const range = { timeline: Math.max(checkpointTimeline, minRecoveryEndTimeline), from: file.control.redoLsn };
  try {
    return { readable: await readRange(context, file, range) };
  } catch (error) {
    assertNotCancelled(context);
    throw new JobFailure(REPLICATION_ERRORS.walUnchecked({ detail: reasonOf(error) }));
  }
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
  const end = await controlFile(context)
    .then((file) => readRange(context, file, { timeline, from, until }))
    .catch((error: unknown) => {
      assertNotCancelled(context);
      options.note?.(`could not check the WAL before the promotion: ${reasonOf(error)}`, 'WARNING');
      return held;
    });
  // Replay may have passed that record, and its segment may have been recycled.
  if (!lacksRecord(end, held) || (await replayed()) > end.lsn) return;
  throw new JobFailure(REPLICATION_ERRORS.backlogUnreadable({ end: lsnToText(end.lsn), received: lsnToText(until) }));
}

async function controlFile({ directory, binaries, deadline }: JobContext): Promise<ControlFile> {
  const file = await directory.control(binaries.dir, 0, deadline);
  if (typeof file === 'string') throw new JobFailure(POSTGRES_ERRORS.controlFileUnreadable({ detail: file }));
  return file;
}

/** Throws if the files are there but no record is readable: the WAL may have another format, such as an encrypted one. */
async function readRange(
  context: JobContext,
  { segmentBytes, control: { systemId, checkpointLsn } }: ControlFile,
  range: Pick<WalScan, 'timeline' | 'from' | 'until'>,
): Promise<ReadableWal> {
  const waldump = waldumpOf(context);
  const wal = { dataDir: context.options.dataDir, segmentBytes, systemId, timeline: range.timeline };
  const scan = { ...wal, ...range };
  const end = await readableWal(waldump, scan, (percent) => context.progress('checking the WAL', percent));
  if (end.lsn > range.from || (await hasRecord(waldump, { ...wal, from: checkpointLsn }))) return end;
  const run = await SegmentRun.find(scan, context.deadline);
  if (run.endsAtGap && run.end <= range.from) return end;
  throw new Error(`pg_waldump cannot read the checkpoint record at ${lsnToText(checkpointLsn)}`);
}
