import { type FileHandle, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { PAGE_BYTES, RecordReader } from './record-reader.ts';
import type { Lsn } from '../../core/model/lsn.ts';
import type { ReadableWal } from '../../core/model/wal-report.ts';
import { type Deadline, isOver } from '../../system/deadline.ts';
import { segmentName, segmentSize } from './wal-segments.ts';
import { historyFromText, readHistory } from './history-file.ts';

/** Small enough that checking one chunk does not delay a lease renewal. */
const CHUNK_BYTES = 32 * PAGE_BYTES;

export interface WalScan {
  readonly dataDir: string;
  readonly timeline: number;
  /** The start of a record or of a page. It may be on an ancestor of `timeline`. */
  readonly from: Lsn;
  /** Stops after the record that reaches this position. */
  readonly until?: Lsn;
  readonly systemId?: string;
}

interface ScannedWal extends ReadableWal {
  readonly isNextEndCertain?: boolean;
}

/** Finds where recovery from pg_wal would end. Throws at the deadline, and if a segment cannot be opened. */
export async function readableWal(scan: WalScan, deadline: Deadline): Promise<ScannedWal> {
  const { dataDir, timeline, from, until } = scan;
  const walDir = join(dataDir, 'pg_wal');
  const segmentBytes = await segmentSize(walDir);
  if (segmentBytes === undefined) return { timeline, lsn: from };
  const history = historyFromText((await readHistory(dataDir, timeline)) ?? '');
  const timelines = [...history.map((entry) => entry.timeline), timeline];
  const systemId = scan.systemId === undefined ? undefined : BigInt(scan.systemId);
  const reader = new RecordReader({ segmentBytes, timelines, systemId }, from, until);
  const names = new Set(await readdir(walDir));
  for (;;) {
    const segment = reader.pageAt / segmentBytes;
    // As in PostgreSQL, the newest timeline that has begun by this segment and has a file for it.
    const name = timelines
      .filter((_, index) => (history[index - 1]?.lsn ?? 0n) / segmentBytes <= segment)
      .map((each) => segmentName(each, reader.pageAt, segmentBytes))
      .findLast((each) => names.has(each));
    if (name === undefined || !(await readSegment(join(walDir, name), segmentBytes, reader, deadline)))
      return { timeline, lsn: reader.end, nextEndLsn: reader.nextEndLsn, isNextEndCertain: reader.isNextEndCertain };
  }
}

/** Returns whether reading continues in the next segment. */
async function readSegment(path: string, bytes: bigint, reader: RecordReader, deadline: Deadline): Promise<boolean> {
  const end = (reader.pageAt / bytes + 1n) * bytes;
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const file = await open(path, 'r');
  try {
    while (reader.pageAt < end) {
      if (isOver(deadline)) throw new Error(`reading ${path} timed out or was cancelled`);
      const bytesRead = await readChunk(file, buffer, Number(reader.pageAt % bytes));
      if (bytesRead < PAGE_BYTES || !readPages(buffer.subarray(0, bytesRead), reader, end)) return false;
    }
    return true;
  } finally {
    await file.close();
  }
}

/** A WAL switch skips the remaining pages of the segment, which ends at `end`. */
function readPages(pages: Buffer, reader: RecordReader, end: bigint): boolean {
  for (let at = 0; at + PAGE_BYTES <= pages.length && reader.pageAt < end; at += PAGE_BYTES)
    if (!reader.read(pages.subarray(at, at + PAGE_BYTES))) return false;
  return true;
}

/** Recovery treats a page that the disk cannot read as the end of the WAL. A bad page must not hide those before it. */
async function readChunk(file: FileHandle, buffer: Buffer, position: number): Promise<number> {
  try {
    return (await file.read({ buffer, position })).bytesRead;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EIO')) throw error;
    return buffer.length > PAGE_BYTES ? readChunk(file, buffer.subarray(0, PAGE_BYTES), position) : 0;
  }
}
