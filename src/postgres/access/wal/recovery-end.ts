// Where recovery of a data directory would end. Needs no server and no agent.
import { join } from 'node:path';
import { type Lsn, lsnToText } from '../../../core/model/lsn.ts';
import type { ReadableWal } from '../../../core/model/wal-report.ts';
import { exists } from '../../../system/write-file.ts';
import type { ControlFile } from '../formats/control-data.ts';
import { historyFromText, historyTimelines, readHistory } from '../formats/history-file.ts';
import { hasRecord, readableWal } from './readable-wal.ts';
import { SegmentRun, type WalScan } from '../formats/segment-run.ts';
import { segmentName } from '../formats/wal-segments.ts';
import type { Waldump } from './waldump.ts';

export interface WalReader {
  readonly waldump: Waldump;
  readonly dataDir: string;
  readonly onProgress: (percent: number) => void;
}

/** Throws if the files are there but no record is readable: the WAL may have another format, such as an encrypted one. */
export async function readRange(
  { waldump, dataDir, onProgress }: WalReader,
  { segmentBytes, control: { systemId, checkpointLsn } }: ControlFile,
  range: Pick<WalScan, 'timeline' | 'from' | 'until'>,
): Promise<ReadableWal> {
  const wal = { dataDir, segmentBytes, systemId, timeline: range.timeline };
  const scan = { ...wal, ...range };
  const end = await readableWal(waldump, scan, onProgress);
  if (end.lsn > range.from || (await hasRecord(waldump, { ...wal, from: checkpointLsn }))) return end;
  const run = await SegmentRun.find(scan, waldump.deadline);
  if (run.endsAtGap && run.end <= range.from) return end;
  throw new Error(`pg_waldump cannot read the checkpoint record at ${lsnToText(checkpointLsn)}`);
}

/**
 * Reads from the last checkpoint into the newest timeline that has a record, and returns where that timeline began too.
 * A standby gets a history file before any of its records. Throws if recovery could not even reach the checkpoint.
 */
export async function readNewestTimeline(
  reader: WalReader,
  file: ControlFile,
): Promise<{ readonly position: ReadableWal; readonly fork: Lsn | undefined }> {
  const { dataDir } = reader;
  const { checkpointTimeline, checkpointLsn, redoLsn } = file.control;
  const later = (await historyTimelines(dataDir)).filter((timeline) => timeline > checkpointTimeline);
  const historyOf = async (timeline: number) => historyFromText((await readHistory(dataDir, timeline)) ?? '');
  for (const timeline of later.toReversed()) {
    const history = await historyOf(timeline);
    const fork = history.at(-1)?.lsn;
    const hasCheckpoint = history.some((entry) => entry.timeline === checkpointTimeline && entry.lsn > checkpointLsn);
    if (fork === undefined || !hasCheckpoint) continue;
    if (!(await exists(join(dataDir, 'pg_wal', segmentName(timeline, fork, file.segmentBytes))))) continue;
    const position = await readRange(reader, file, { timeline, from: redoLsn });
    if (position.lsn > fork) return { position, fork };
  }
  const position = await readRange(reader, file, { timeline: checkpointTimeline, from: redoLsn });
  if (position.lsn > checkpointLsn) return { position, fork: (await historyOf(checkpointTimeline)).at(-1)?.lsn };
  const segment = segmentName(checkpointTimeline, position.lsn, file.segmentBytes);
  throw new Error(`the WAL ends in segment ${segment}, before the checkpoint at ${lsnToText(checkpointLsn)}`);
}
