// Reads a directory of plain WAL files: an archive that `cp` fills, or a member's pg_wal.
import { opendir, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { historyFromText } from '../../../postgres/access/formats/history-file.ts';
import { segmentName } from '../../../postgres/access/formats/wal-segments.ts';
import { readAt } from '../../../system/read-range.ts';
import { commandQuote } from '../../../system/shell-quote.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import type { Catalog } from '../plan/catalog.ts';

const SEGMENT = /^[0-9A-F]{24}$/;
const HISTORY = /^[0-9A-F]{8}\.history$/;
const LONG_HEADER_BYTES = 40;
/** An archive can have millions of names. */
const STREAMED = { bufferSize: 1_024 };

export interface SegmentHeader {
  readonly systemId: string;
  readonly segmentBytes: bigint;
  readonly address: bigint;
}

/** XLogLongPageHeaderData, as on little-endian machines. Undefined if the file cannot be read or was never written. */
export async function segmentHeader(path: string): Promise<SegmentHeader | undefined> {
  const buffer = await readAt(path, 0, LONG_HEADER_BYTES).catch(() => undefined);
  if (buffer?.length !== LONG_HEADER_BYTES) return undefined;
  const segmentBytes = BigInt(buffer.readUInt32LE(32));
  if (segmentBytes === 0n || 0x1_0000_0000n % segmentBytes !== 0n) return undefined;
  return { address: buffer.readBigUInt64LE(8), systemId: String(buffer.readBigUInt64LE(24)), segmentBytes };
}

/** Leaves out truncated files, which an interrupted `cp` leaves behind, and the segments before `first`. */
export async function readWalDirectory(
  dir: string,
  segmentBytes: bigint,
  first = '',
): Promise<Pick<Catalog, 'segments' | 'histories' | 'historyTimes'>> {
  const segments = new Map<string, number>();
  const histories = new Map<number, readonly HistoryEntry[]>();
  const historyTimes: [number, number][] = [];
  for await (const { name } of await opendir(dir, STREAMED)) {
    const found = name >= first && SEGMENT.test(name) ? await stat(join(dir, name)).catch(() => undefined) : undefined;
    if (found?.size === Number(segmentBytes)) segments.set(name, found.mtimeMs);
    const history = HISTORY.test(name) ? historyFromText(await readFile(join(dir, name), 'utf8')) : [];
    if (history.length === 0) continue;
    histories.set(timelineOf(name), history);
    historyTimes.push([timelineOf(name), (await stat(join(dir, name))).mtimeMs]);
  }
  return { segments, histories, historyTimes };
}

export async function segmentNamesIn(dir: string): Promise<readonly string[]> {
  return (await readdir(dir)).filter((name) => SEGMENT.test(name)).toSorted();
}

export async function newestSegmentIn(dir: string): Promise<string | undefined> {
  let newest: string | undefined;
  for await (const { name } of await opendir(dir, STREAMED))
    if (name > (newest ?? '') && SEGMENT.test(name)) newest = name;
  return newest;
}

export function copyCommand(dir: string): string {
  return `cp ${commandQuote(dir)}/%f %p 2>/dev/null`;
}

/** Takes a file from a member's pg_wal if the archive does not have it. */
export function withLocalFallback(restoreCommand: string, walDir: string): string {
  return `(${restoreCommand}); s=$?; [ $s = 1 ] || exit $s; ${copyCommand(walDir)}`;
}

/** Adds the WAL that a member has and the archive lacks. Recycled segments and other clusters' WAL do not count. */
export async function withLocalWal(catalog: Catalog, walDir: string): Promise<Catalog> {
  const inPgWal = await readWalDirectory(walDir, catalog.segmentBytes).catch(() => undefined);
  if (inPgWal === undefined) return catalog;
  const segments = new Map(catalog.segments);
  for (const [name, storedMs] of inPgWal.segments) {
    const header = segments.has(name) ? undefined : await segmentHeader(join(walDir, name));
    if (header?.systemId !== catalog.systemId) continue;
    if (segmentName(timelineOf(name), header.address, catalog.segmentBytes) === name) segments.set(name, storedMs);
  }
  const historyTimes = [...catalog.historyTimes, ...inPgWal.historyTimes];
  return { ...catalog, segments, historyTimes, histories: new Map([...inPgWal.histories, ...catalog.histories]) };
}
