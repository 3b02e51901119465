// Finds and follows the files that the server logs to.
import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { readAt } from '../../../system/read-range.ts';
import { readIfPresent } from '../../../system/write-file.ts';

/** In order of preference. The logging collector writes every message to each of its files. */
const FORMATS = ['jsonlog', 'csvlog', 'stderr'] as const;
/** Only this much of the end of a file is read at a time. */
export const READ_BYTES_MAX = 65_536;

export interface LogFile {
  readonly format: (typeof FORMATS)[number];
  readonly path: string;
}

/** The server's output goes to a file, so that the server can outlive the agent. */
export function stderrFile(stateDir: string): LogFile {
  return { format: 'stderr', path: join(stateDir, 'postgres.log') };
}

/** The file that the logging collector writes or last wrote, according to current_logfiles. */
export async function collectorFile(dataDir: string): Promise<LogFile | undefined> {
  const text = await readIfPresent(resolve(dataDir, 'current_logfiles')).catch(() => undefined);
  const lines = text?.split('\n') ?? [];
  for (const format of FORMATS) {
    const line = lines.find((each) => each.startsWith(`${format} `));
    if (line !== undefined) return { format, path: resolve(dataDir, line.slice(format.length + 1)) };
  }
  return undefined;
}

/** Follows one log across rotations. Text that was there before the first call is skipped. */
export class LogTail {
  #position: { readonly path: string | undefined; readonly size: number; readonly atMs: number } | undefined;

  /** What was written since the last call, from the start of a line. The rest of a line may be a client's text. */
  async next(path: string | undefined): Promise<string> {
    const from = await this.skip(path);
    const to = this.#position?.size ?? 0;
    if (path === undefined || from >= to) return '';
    if (from === 0 && to <= READ_BYTES_MAX) return readRange(path, from, to);
    const text = await readRange(path, from - 1, to);
    return text.slice(text.indexOf('\n') + 1 || text.length);
  }

  /** Like `skip`, for a file whose size is known. */
  skipTo(path: string | undefined, size: number): void {
    this.#position = { path, size, atMs: Date.now() };
  }

  /** Moves to the end of the file, and returns the offset at which the new text begins. */
  async skip(path: string | undefined): Promise<number> {
    const before = this.#position;
    const atMs = Date.now();
    const found = path === undefined ? undefined : await stat(path).catch(() => undefined);
    const size = found?.size ?? 0;
    this.#position = { path, size, atMs };
    if (before === undefined || found === undefined) return size;
    // A file that shrank was truncated or replaced.
    if (before.path === path) return before.size > size ? 0 : before.size;
    return startOfNewText(found, before.atMs);
  }
}

/** File times come from a coarser clock than Date.now(). */
const FILE_CLOCK_LAG_MS = 1_000;

/** For a file that the server has begun to log to. Rotation may append to an old one, such as last Monday's, whose messages no longer apply. */
export function startOfNewText({ birthtimeMs, size }: Stats, sinceMs: number): number {
  return birthtimeMs >= sinceMs - FILE_CLOCK_LAG_MS ? 0 : size;
}

/** Empty if the file cannot be read. */
export async function readRange(path: string, from: number, to: number): Promise<string> {
  const begin = Math.max(from, to - READ_BYTES_MAX);
  if (begin >= to) return '';
  return readAt(path, begin, to - begin).then(String, () => '');
}
