// Stops a copy before it fills a disk. The size that was checked beforehand may have been unknown or too low.
import { sizeText } from '../core/model/units.ts';
import type { Problem } from '../errors/problem.ts';
import { reserveOf, volumeOf } from './disk-space.ts';
import { Refusal } from './refusal.ts';

export interface DiskWatch {
  readonly dirs: () => readonly string[];
  readonly problem: (values: { readonly dir: string; readonly free: string }) => Problem;
  /** The free space at which the work is stopped. The default is half of the reserve. */
  readonly floorBytes?: number;
}

const EVERY_MS = 100;

/** Aborts the signal that `work` gets once a disk is nearly full. If `work` then fails, it throws Refusal. */
export async function withDiskWatch<T>(
  { dirs, problem, floorBytes }: DiskWatch,
  work: (filling: AbortSignal) => Promise<T>,
): Promise<T> {
  const filling = new AbortController();
  const check = async (dir: string): Promise<void> => {
    const volume = await volumeOf(dir);
    if (volume.totalBytes > 0 && volume.freeBytes < (floorBytes ?? reserveOf(volume) / 2))
      filling.abort(new Refusal(problem({ dir, free: sizeText(volume.freeBytes) })));
  };
  // Calls to a disk that hangs must not pile up.
  let checking: Promise<unknown> | undefined;
  const timer = setInterval(() => {
    checking ??= Promise.allSettled(dirs().map(check)).finally(() => (checking = undefined));
  }, EVERY_MS);
  try {
    return await work(filling.signal);
  } catch (error) {
    filling.signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(timer);
  }
}
