// Finds WAL that the leader lacks although the timeline histories agree.
import { join } from 'node:path';
import type { ControlData } from '../../../core/model/local-postgres.ts';
import { lsnFromText, lsnToText, type WalPosition } from '../../../core/model/lsn.ts';
import { isCrashed } from '../../../core/recovery/divergence.ts';
import type { JobContext } from '../context/job-context.ts';
import { hasRecord } from '../../access/wal/readable-wal.ts';
import { SegmentRun } from '../../access/formats/segment-run.ts';
import type { UpstreamLine } from '../../access/wal/upstream-line.ts';
import { roundDown, segmentSize } from '../../access/formats/wal-segments.ts';
import { waldumpOf } from '../../access/wal/waldump.ts';

/** Why this stopped member may have WAL that the leader lacks, or undefined if it has none. `end` is from pg_control. */
export async function whyAhead(
  context: JobContext,
  control: ControlData,
  end: WalPosition,
  leader: UpstreamLine,
): Promise<string | undefined> {
  if (isCrashed(control)) return 'PostgreSQL was not shut down cleanly, so the end of its WAL is unknown';
  // The leader is known to have the shutdown checkpoint, which is the last record.
  if (control.state === 'shut down') return undefined;
  const { timeline } = end;
  const lsn =
    timeline === leader.timeline
      ? lsnFromText(leader.position)
      : leader.history.find((entry) => entry.timeline === timeline)?.lsn;
  if (lsn === undefined) return `the leader's position on timeline ${timeline} is unknown`;
  const isAhead = end.lsn > lsn || (await hasWalAfter(context, { timeline, lsn }));
  return isAhead
    ? `the local WAL continues after ${lsnToText(lsn)}, where the leader's timeline ${timeline} ends`
    : undefined;
}

/** pg_control does not account for WAL that a standby has received but not replayed. */
async function hasWalAfter(context: JobContext, { timeline, lsn }: WalPosition): Promise<boolean> {
  const { options, deadline } = context;
  const walDir = join(options.dataDir, 'pg_wal');
  const segmentBytes = await segmentSize(walDir);
  if (segmentBytes === undefined) return false;
  const wal = { dataDir: options.dataDir, segmentBytes, timeline };
  const next = roundDown(lsn + segmentBytes, segmentBytes);
  if ((await SegmentRun.find({ ...wal, from: next }, deadline)).end > next) return true;
  // If pg_waldump cannot run, the member may be ahead.
  return hasRecord(waldumpOf(context), { ...wal, from: lsn }).catch(() => true);
}
