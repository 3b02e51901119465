// Reads a period from log files of any size, with bounded memory.
import { constants } from 'node:fs';
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { bytesAt } from '../../../system/read-range.ts';
import { isInWindow, type LogRecord, type LogWindow, type SourceLogs } from './logs.ts';
import { firstTime, type LogStyle, recordsIn } from './parse-log.ts';

export interface LogFiles extends Omit<LogStyle, 'modifiedMs'> {
  /** Newest first. */
  readonly paths: readonly string[];
  /** Files of other owners are refused. An agent that runs as root must not reveal a file that PostgreSQL only names. */
  readonly ownerUid?: number | undefined;
  /** For the same reason, in a directory where PostgreSQL's account may create links. */
  readonly refusesLinks?: boolean;
}

interface OpenLog {
  readonly file: FileHandle;
  /** Survives a rename. */
  readonly id: string;
  readonly size: number;
  readonly style: LogStyle;
}

const READ_BYTES_MAX = 4 * 1024 * 1024;
/** Enough for most entries, so that a short request does not parse megabytes. */
const BYTES_PER_LINE = 1_024;
const BLOCK_BYTES = 65_536;
const FILES_MAX = 32;
/** A cursor has positions for only the newest files. Older ones do not grow. */
const FOLLOWED_FILES = 3;
/** Some timestamps have no fraction, and file times come from a coarse clock. */
const TIME_SLACK_MS = 1_000;

/** `path` and its rotated predecessors, newest first: those with a number appended, or with another date in the name. */
export async function withRotated(path: string): Promise<readonly string[]> {
  const literal = basename(path).replaceAll(/[^\w-]/g, String.raw`\$&`);
  const dated = /\d{4}|Mon|Tue|Wed|Thu|Fri|Sat|Sun/.test(literal)
    ? literal.replaceAll(/\d+/g, String.raw`\d+`).replace(/Mon|Tue|Wed|Thu|Fri|Sat|Sun/, '[A-Z][a-z]{2}')
    : literal;
  const pattern = new RegExp(String.raw`^${dated}(?:\.\d+)?$`);
  const names = await readdir(dirname(path)).catch(() => [basename(path)]);
  const files: { path: string; modifiedMs: number }[] = [];
  for (const each of names.filter((name) => pattern.test(name)).map((name) => join(dirname(path), name))) {
    const found = await stat(each).catch(() => undefined);
    if (found?.isFile() === true) files.push({ path: each, modifiedMs: each === path ? Infinity : found.mtimeMs });
  }
  return files.toSorted((a, b) => b.modifiedMs - a.modifiedMs).map((each) => each.path);
}

/** Rejects if the newest file cannot be read. */
export async function readFiles(files: LogFiles, window: LogWindow): Promise<SourceLogs> {
  const positions: Record<string, number> = {};
  const room = { bytes: READ_BYTES_MAX, isTruncated: false };
  let records: readonly LogRecord[] = [];
  for (const [index, path] of files.paths.slice(0, window.after === undefined ? FILES_MAX : FOLLOWED_FILES).entries()) {
    const log = index === 0 ? await openLog(path, files) : await openLog(path, files).catch(() => undefined);
    if (log === undefined) continue;
    try {
      const part = await readPart(log, window, room.isTruncated ? 0 : Math.min(room.bytes, bytesFor(window)));
      if (index < FOLLOWED_FILES) positions[log.id] = part.end;
      records = [...part.records, ...records];
      room.bytes -= part.bytes;
      room.isTruncated ||= part.isTruncated || records.length > window.lines;
    } finally {
      await log.file.close();
    }
  }
  return { records, positions, isTruncated: room.isTruncated };
}

function bytesFor({ lines }: LogWindow): number {
  return Math.max(lines * BYTES_PER_LINE, 16 * BLOCK_BYTES);
}

async function openLog(path: string, { format, zone, ownerUid, refusesLinks }: LogFiles): Promise<OpenLog> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | (refusesLinks ? constants.O_NOFOLLOW : 0));
  const found = await file.stat();
  if (found.isFile() && found.uid === (ownerUid ?? found.uid))
    return {
      file,
      id: `${found.dev}.${found.ino}`,
      size: found.size,
      style: { format, zone, modifiedMs: found.mtimeMs },
    };
  await file.close();
  throw new Error(`${path} is not a regular file${ownerUid === undefined ? '' : " of PostgreSQL's account"}`);
}

interface Part {
  readonly records: readonly LogRecord[];
  /** Where the next read continues. */
  readonly end: number;
  readonly bytes: number;
  readonly isTruncated: boolean;
}

/** Reads the last `bytesMax` of the part of the file that the window covers. */
async function readPart(log: OpenLog, window: LogWindow, bytesMax: number): Promise<Part> {
  const { from, to, sinceMs } = await rangeOf(log, window);
  const start = Math.max(from, to - bytesMax);
  const bytes = await bytesAt(log.file, start, to - start);
  // The first line may be cut, and the last may still be being written.
  const isCut = start > 0 && start !== window.after?.positions[log.id];
  const first = isCut ? bytes.indexOf('\n') + 1 : 0;
  const last = bytes.lastIndexOf('\n') + 1;
  const records = recordsIn(bytes.toString('utf8', first, last), log.style);
  return {
    records: records.filter((record) => isInWindow(record, { ...window, sinceMs })),
    end: start + last,
    bytes: bytes.length,
    isTruncated: start > from,
  };
}

async function rangeOf(
  log: OpenLog,
  { after, ...window }: LogWindow,
): Promise<{ from: number; to: number; sinceMs: number | undefined }> {
  const { size, style } = log;
  const position = after?.positions[log.id];
  // A file that has shrunk was truncated.
  if (position !== undefined) return { from: position > size ? 0 : position, to: size, sinceMs: undefined };
  // Rotation may switch to an old file and append to it.
  const sinceMs = after === undefined ? window.sinceMs : after.atMs - TIME_SLACK_MS;
  if (sinceMs !== undefined && style.modifiedMs < sinceMs - TIME_SLACK_MS) return { from: size, to: size, sinceMs };
  const from = sinceMs === undefined ? 0 : (await bounds(log, sinceMs - TIME_SLACK_MS)).low;
  const to = window.untilMs === undefined ? size : (await bounds(log, window.untilMs + TIME_SLACK_MS)).high;
  return { from, to: Math.max(from, to), sinceMs };
}

/** Offsets before and after the first entry at `atMs` or later, by binary search. */
async function bounds(log: OpenLog, atMs: number): Promise<{ low: number; high: number }> {
  let low = 0;
  let high = log.size;
  while (high - low > BLOCK_BYTES) {
    const middle = Math.floor((low + high) / 2);
    const block = await bytesAt(log.file, middle, BLOCK_BYTES);
    const foundMs = firstTime(block.toString('utf8', block.indexOf('\n') + 1), log.style);
    if (foundMs === undefined) break;
    if (foundMs < atMs) low = middle;
    else high = middle;
  }
  return { low, high: Math.min(high + BLOCK_BYTES, log.size) };
}
