// Limits the size of postgres.log. PostgreSQL cannot reopen its standard error, so the file is copied and then truncated.
import { type FileHandle, open, rename, rm, statfs } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { MIB } from '../../core/basics/magnitudes.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { Log } from '../../ports/log.ts';
import { stderrFile } from '../../postgres/access/logs/log-files.ts';
import { logSize } from '../../postgres/access/logs/server-log.ts';
import { exists } from '../../system/write-file.ts';

/** Kept even on a full disk. It fits in one read, and is written into the space that the truncation frees. */
const TAIL_BYTES = MIB / 2;
const CHECK_EVERY_MS = 10_000;
const RETRY_MS = 600_000;
const LIMITS = { rotateBytes: 32 * MIB, copyBytes: 256 * MIB, oldFiles: 4 };

/** Runs beside the HA loop, which never waits for it. */
export async function keepRotatingServerLog(stateDir: string, log: Log, isOver: () => boolean): Promise<void> {
  const path = stderrFile(stateDir).path;
  while (!isOver()) {
    await sleep(CHECK_EVERY_MS, undefined, { ref: false });
    try {
      const discarded = await rotateServerLog(path);
      if (discarded > 0) log.log('WARNING', `${path} was too large to keep; discarded its first ${discarded} bytes`);
    } catch (error) {
      log.log('WARNING', `could not rotate ${path}: ${reasonOf(error)}`);
      await sleep(RETRY_MS, undefined, { ref: false });
    }
  }
}

/** Returns how many of the oldest bytes were not kept. A line written between the last read and the truncation is lost too. */
export async function rotateServerLog(
  path: string,
  { rotateBytes, copyBytes, oldFiles } = LIMITS,
  freeBytes?: number,
): Promise<number> {
  const size = await logSize(path);
  if (size <= rotateBytes) return 0;
  // The log usually shares its disk with the WAL, so the copy must not fill it.
  const { bavail, bsize } = await statfs(path);
  const room = Math.min(copyBytes, Math.max(TAIL_BYTES, Math.floor((freeBytes ?? bavail * bsize) / 4)));
  const start = Math.max(0, size - room);
  const source = await open(path, 'r+');
  try {
    await rm(`${path}.0`, { force: true });
    const copy = await open(`${path}.0`, 'wx', 0o600);
    try {
      await moveText(source, copy, start, size + room);
    } finally {
      await copy.close();
    }
  } finally {
    await source.close();
  }
  for (let number = oldFiles - 1; number >= 0; number -= 1)
    if (await exists(`${path}.${number}`)) await rename(`${path}.${number}`, `${path}.${number + 1}`);
  return start;
}

/** Follows the writer up to `limit`. The server has opened the file for appending, so it continues at the new end. */
async function moveText(source: FileHandle, copy: FileHandle, start: number, limit: number): Promise<void> {
  const buffer = Buffer.alloc(MIB);
  let rest = buffer.subarray(0, 0);
  for (let position = start; position < limit; position += MIB) {
    await copy.appendFile(rest);
    rest = buffer.subarray(0, (await source.read({ buffer, position })).bytesRead);
    if (rest.length < MIB) break;
  }
  // The last part is written afterwards, so that the truncation directly follows the last read.
  await source.truncate(0);
  await copy.appendFile(rest);
}
