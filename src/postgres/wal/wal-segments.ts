import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { lsn, type Lsn, type WalPosition } from '../../core/model/lsn.ts';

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

/** The size of the WAL segments in a directory, or undefined if it has none. */
export async function segmentSize(walDir: string): Promise<bigint | undefined> {
  const sample = (await readdir(walDir)).find((entry) => /^[0-9A-F]{24}$/.test(entry));
  return sample === undefined ? undefined : BigInt((await stat(join(walDir, sample))).size);
}

/** The names of the segments that hold a WAL range, in order. */
export function segmentsOf({ timeline, begin, end }: WalRange, segmentBytes: bigint): readonly string[] {
  const names: string[] = [];
  for (let at = begin - (begin % segmentBytes); at < end; at += segmentBytes)
    names.push(segmentName(timeline, at, segmentBytes));
  return names;
}

const PAGE_BYTES = 8_192n;
/** The header sizes of a page and of a segment's first page, with 64-bit alignment. */
const SHORT_HEADER_BYTES = 24n;
const LONG_HEADER_BYTES = 40n;
const ALIGNMENT = 8n;

/**
 * The end of the record at a position, computed from its length field, because pg_waldump's output differs between
 * versions. Returns undefined if the record cannot be read.
 */
export async function recordEnd(walDir: string, timeline: number, at: Lsn): Promise<Lsn | undefined> {
  try {
    const segmentBytes = await segmentSize(walDir);
    if (segmentBytes === undefined) return undefined;
    const file = await open(join(walDir, segmentName(timeline, at, segmentBytes)), 'r');
    try {
      // XLogRecord begins with its total length, which never crosses a page.
      const { buffer } = await file.read({ buffer: Buffer.alloc(4), position: Number(at % segmentBytes) });
      const bytes = BigInt(buffer.readUInt32LE(0));
      return bytes === 0n ? undefined : endOf(at, bytes, segmentBytes);
    } finally {
      await file.close();
    }
  } catch {
    return undefined;
  }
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
function nextRecordAt(end: Lsn, segmentBytes: bigint): Lsn {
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
