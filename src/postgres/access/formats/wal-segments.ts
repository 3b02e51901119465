import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { lsn, type Lsn, type WalPosition } from '../../../core/model/lsn.ts';
import { readAt } from '../../../system/read-range.ts';
import { decodeControlFile } from './control-file.ts';

export const XLOG_SWITCH = 0x40;

/** Part of one timeline: from `begin` up to, not including, `end`. */
export interface WalRange {
  readonly timeline: number;
  readonly begin: Lsn;
  readonly end: Lsn;
}

export function segmentName(timeline: number, at: bigint, segmentBytes: bigint): string {
  const number = at / segmentBytes;
  const perFile = 0x1_0000_0000n / segmentBytes;
  const hex = (value: bigint): string => value.toString(16).toUpperCase().padStart(8, '0');
  return hex(BigInt(timeline)) + hex(number / perFile) + hex(number % perFile);
}

/** The position at which the segment with this name begins. */
export function segmentStart(name: string, segmentBytes: bigint): Lsn {
  return lsn((BigInt(`0x${name.slice(8, 16)}`) << 32n) + BigInt(`0x${name.slice(16)}`) * segmentBytes);
}

/** The start of the page or segment that holds a position. */
export function roundDown(at: bigint, unitBytes: bigint): Lsn {
  return lsn(at - (at % unitBytes));
}

/**
 * The segment size in the pg_control beside `walDir`. If that cannot be decoded, as for a future major version, it is
 * the size of the largest segment, because any one file may be truncated.
 */
export async function segmentSize(walDir: string): Promise<bigint | undefined> {
  const bytes = await readFile(join(dirname(walDir), 'global/pg_control')).catch(() => undefined);
  const file = bytes && decodeControlFile(bytes);
  if (file !== undefined) return file.segmentBytes;
  const names = (await readdir(walDir)).filter((entry) => /^[0-9A-F]{24}$/.test(entry));
  // A checkpoint may recycle a segment meanwhile.
  const files = await Promise.all(names.map((name) => stat(join(walDir, name)).catch(() => undefined)));
  const largest = files.reduce((most, each) => Math.max(most, each?.size ?? 0), 0);
  return largest === 0 ? undefined : BigInt(largest);
}

/** The names of the segments that hold a WAL range, in order. */
export function segmentsOf({ timeline, begin, end }: WalRange, segmentBytes: bigint): readonly string[] {
  const names: string[] = [];
  for (let at = begin - (begin % segmentBytes); at < end; at += segmentBytes)
    names.push(segmentName(timeline, at, segmentBytes));
  return names;
}

export const PAGE_BYTES = 8_192n;
/** The header sizes of a page and of a segment's first page, with 64-bit alignment. */
const SHORT_HEADER_BYTES = 24n;
const LONG_HEADER_BYTES = 40n;
const ALIGNMENT = 8n;

/** Reads the 8 bytes at `offset` in a record's header. Records are aligned, so these never cross a page. */
async function headerBytes(
  walDir: string,
  record: WalPosition,
  offset: 0n | 8n | 16n,
  knownSegmentBytes: bigint | undefined,
): Promise<{ readonly buffer: Buffer; readonly segmentBytes: bigint } | undefined> {
  try {
    const segmentBytes = knownSegmentBytes ?? (await segmentSize(walDir));
    if (segmentBytes === undefined) return undefined;
    const at = nextRecordAt(endOf(record.lsn, offset, segmentBytes), segmentBytes);
    const bytes = await readAt(
      join(walDir, segmentName(record.timeline, at, segmentBytes)),
      Number(at % segmentBytes),
      8,
    );
    // Beyond the end of a short file, the bytes count as zeros.
    return { buffer: Buffer.concat([bytes], 8), segmentBytes };
  } catch {
    return undefined;
  }
}

/**
 * The end of the record at a position, computed from its length field, because pg_waldump's output differs between
 * versions. Returns undefined if the record cannot be read.
 */
export async function recordEnd(
  walDir: string,
  timeline: number,
  at: Lsn,
  segmentBytes?: bigint,
): Promise<Lsn | undefined> {
  const header = await headerBytes(walDir, { timeline, lsn: at }, 0n, segmentBytes);
  if (header === undefined) return undefined;
  const bytes = BigInt(header.buffer.readUInt32LE(0));
  return bytes === 0n ? undefined : endOf(at, bytes, header.segmentBytes);
}

/** The start of the record before the one at a position. Returns undefined if the link to it cannot be read. */
export async function previousRecord(
  walDir: string,
  timeline: number,
  at: Lsn,
  segmentBytes?: bigint,
): Promise<Lsn | undefined> {
  const previous =
    (await headerBytes(walDir, { timeline, lsn: at }, 8n, segmentBytes))?.buffer.readBigUInt64LE(0) ?? 0n;
  return previous > 0n && previous < at ? lsn(previous) : undefined;
}

/** If the record at a position is a WAL switch, the end of the record before it. */
export async function endBeforeSwitch(
  walDir: string,
  timeline: number,
  at: Lsn,
  segmentBytes?: bigint,
): Promise<Lsn | undefined> {
  const header = await headerBytes(walDir, { timeline, lsn: at }, 16n, segmentBytes);
  // xl_info, and xl_rmid, which is 0 for these records.
  if (header?.buffer.readUInt16LE(0) !== XLOG_SWITCH) return undefined;
  const page = roundDown(at, PAGE_BYTES);
  return nextRecordAt(page, header.segmentBytes) === at ? page : at;
}

/** Whether the record after `replayed` should be complete on disk. Undefined if no WAL follows, or pg_wal cannot be listed. */
export async function hasReceivedRecord(
  walDir: string,
  replayed: Lsn,
  received: WalPosition,
): Promise<boolean | undefined> {
  if (replayed >= received.lsn) return undefined;
  const bytes = await segmentSize(walDir).catch(() => undefined);
  if (bytes === undefined) return undefined;
  const at = nextRecordAt(replayed, bytes);
  const end = await recordEnd(walDir, received.timeline, at);
  return end === undefined ? at < received.lsn : end <= received.lsn;
}

/** Where the record after one that ends at `end` begins. */
export function nextRecordAt(end: Lsn, segmentBytes: bigint): Lsn {
  if (end % PAGE_BYTES !== 0n) return end;
  return lsn(end + (end % segmentBytes === 0n ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES));
}

/** A record continues after the header of each page that it crosses into. */
export function endOf(at: bigint, bytes: bigint, segmentBytes: bigint): Lsn {
  let position = at;
  let left = (bytes + ALIGNMENT - 1n) & ~(ALIGNMENT - 1n);
  for (;;) {
    const room = PAGE_BYTES - (position % PAGE_BYTES);
    if (left <= room) return lsn(position + left);
    left -= room;
    position += room;
    position += position % segmentBytes === 0n ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES;
  }
}
