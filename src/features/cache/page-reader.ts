// Reads pages into the kernel's cache, one request at a time. PostgreSQL takes no part, so no relation is locked.
import { constants, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../ports/clock.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { ignoreDropped } from '../checksums/data-files.ts';
import { Pace, type Priority } from './pace.ts';
import type { PageRange } from './page-set.ts';

/** A commit that arrives during a read waits for it, so the reads are small. */
export const READ_BYTES = 2 ** 17;
const SECTOR_BYTES = 512;

export interface ReaderOptions {
  readonly dataDir: string;
  readonly clock: Clock;
  readonly pageBytes: number;
  readonly signal: AbortSignal;
  readonly priority: () => Priority;
}

/** Yields for each range whether it had to come from the disk. Nothing is read of a file that is gone. */
export type ReadPages = (path: string, ranges: readonly PageRange[]) => AsyncIterable<boolean>;

/** The result throws once `signal` is aborted. */
export function pageReader({ dataDir, clock, pageBytes, signal, priority }: ReaderOptions): ReadPages {
  const pace = new Pace();
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  return async function* (path, ranges) {
    signal.throwIfAborted();
    if (ranges.length === 0) return;
    const handle = await open(join(dataDir, path), constants.O_RDONLY | constants.O_NONBLOCK).catch(ignoreDropped);
    if (handle === undefined) return;
    try {
      for (const { first, count } of ranges) {
        const startedMs = performance.now();
        const sectors = process.resourceUsage().fsRead;
        const bytes = count * pageBytes;
        await handle.read(buffer, 0, bytes, first * pageBytes);
        const diskBytes = (process.resourceUsage().fsRead - sectors) * SECTOR_BYTES;
        const pauseMs = pace.after({ startedMs, endedMs: performance.now(), bytes, diskBytes }, priority());
        if (pauseMs > 0) await pause(pauseMs, deadlineIn(clock, pauseMs, signal));
        signal.throwIfAborted();
        yield diskBytes > 0;
      }
    } finally {
      await handle.close();
    }
  };
}
