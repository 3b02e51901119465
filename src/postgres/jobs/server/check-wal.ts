import { reasonOf } from '../../../core/basics/thrown.ts';
import { assertNotCancelled, assertStopped, type JobContext } from '../context/job-context.ts';
import type { JobFacts } from '../../../core/model/job.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { DAMAGED_WAL_ERRORS } from '../../../errors/damaged-wal.ts';
import { readRange, type WalReader } from '../../access/wal/recovery-end.ts';
import { waldumpOf } from '../../access/wal/waldump.ts';
import { type Lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { lacksRecord } from '../../../core/election/wal-evidence.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { HeldWal } from '../../observe/status/standby-timeline.ts';
import { requiredControl } from '../context/required-control.ts';

/** Reads the WAL that crash recovery would replay. Fails if it cannot determine where that ends. */
export async function checkWal(context: JobContext): Promise<JobFacts> {
  assertStopped(context);
  const file = await requiredControl(context);
  const { checkpointTimeline, minRecoveryEndTimeline } = file.control;
  // Until the first checkpoint after a promotion, only the minimum recovery point names the new timeline.
  const range = { timeline: Math.max(checkpointTimeline, minRecoveryEndTimeline), from: file.control.redoLsn };
  try {
    return { readable: await readRange(readerOf(context), file, range) };
  } catch (error) {
    assertNotCancelled(context);
    throw new JobFailure(DAMAGED_WAL_ERRORS.walUnchecked({ detail: reasonOf(error) }));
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
  const end = await requiredControl(context)
    .then((file) => readRange(readerOf(context), file, { timeline, from, until }))
    .catch((error: unknown) => {
      assertNotCancelled(context);
      options.note?.(`could not check the WAL before the promotion: ${reasonOf(error)}`, 'WARNING');
      return held;
    });
  // Replay may have passed that record, and its segment may have been recycled.
  if (!lacksRecord(end, held) || (await replayed()) > end.lsn) return;
  throw new JobFailure(DAMAGED_WAL_ERRORS.backlogUnreadable({ end: lsnToText(end.lsn), received: lsnToText(until) }));
}

function readerOf(context: JobContext): WalReader {
  const onProgress = (percent: number): void => context.progress('checking the WAL', percent);
  return { waldump: waldumpOf(context), dataDir: context.options.dataDir, onProgress };
}
