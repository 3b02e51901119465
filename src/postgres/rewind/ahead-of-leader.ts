// Finds WAL that the leader lacks although the timeline histories agree.
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ControlData } from '../../core/model/local-postgres.ts';
import { lsnFromText, lsnToText, type WalPosition } from '../../core/model/lsn.ts';
import { isCrashed } from '../../core/recovery/divergence.ts';
import { runProgram } from '../../system/run-program.ts';
import { type JobContext, tool } from '../jobs/job-context.ts';
import type { UpstreamLine } from '../wal/upstream-line.ts';
import { segmentName, segmentSize } from '../wal/wal-segments.ts';

/** Where a WAL page header holds the page's own position (xlp_pageaddr). */
const PAGE_ADDRESS_OFFSET = 8;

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
  const name = segmentName(timeline, lsn, segmentBytes);
  const names = await readdir(walDir);
  const next = segmentName(timeline, lsn + segmentBytes, segmentBytes);
  if (names.includes(next) && (await addressOf(join(walDir, next))) > lsn) return true;
  if (!names.includes(name)) return false;
  const args = [`--path=${walDir}`, `--timeline=${timeline}`, `--start=${lsnToText(lsn)}`, '--limit=1'];
  const result = await runProgram({ program: tool(context, 'pg_waldump'), args, runAs: options.runAs, deadline });
  // It exits with an error if there is no such record. Without an exit code, nothing is known.
  return result.kind !== 'exited' || result.code === 0;
}

/** The position at which a segment's contents were written. A recycled segment still has its old, lower one. */
async function addressOf(segment: string): Promise<bigint> {
  const file = await open(segment, 'r');
  try {
    const { buffer } = await file.read({ buffer: Buffer.alloc(8), position: PAGE_ADDRESS_OFFSET });
    return buffer.readBigUInt64LE(0);
  } finally {
    await file.close();
  }
}
