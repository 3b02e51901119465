import { statfs } from 'node:fs/promises';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';
import { sizeToText } from '../../backup/sizes.ts';
import type { Host } from '../host.ts';

const EVERY_MS = 250;
const RESERVE_BYTES = 256 * 2 ** 20;

/** Cancels `work` before it fills a disk that the live server needs. */
export async function withDiskWatch<T>(
  host: Host,
  dirs: () => readonly string[],
  work: (host: Host) => Promise<T>,
): Promise<T> {
  const filling = new AbortController();
  const check = async (dir: string): Promise<void> => {
    const { bavail, bsize } = await statfs(dir);
    const free = bavail * bsize;
    if (free < RESERVE_BYTES) filling.abort(new Refusal(RESTORE_ERRORS.diskFilling({ dir, free: sizeToText(free) })));
  };
  // A tablespace's directory may not exist yet.
  const timer = setInterval(() => void Promise.allSettled(dirs().map(check)), EVERY_MS);
  try {
    return await work({ ...host, signal: AbortSignal.any([host.signal, filling.signal]) });
  } catch (error) {
    filling.signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(timer);
  }
}
