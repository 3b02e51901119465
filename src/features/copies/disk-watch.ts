// Keeps restores and dumps from filling a disk that the live server may need.
import { statfs } from 'node:fs/promises';
import { sizeText } from '../../core/model/units.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';

export interface DiskWatch {
  /** A directory that does not exist yet is skipped. */
  readonly dirs: () => readonly string[];
  readonly problem: (values: { readonly dir: string; readonly free: string }) => Problem;
}

export const RESERVE_BYTES = 256 * 2 ** 20;
const EVERY_MS = 250;

export async function freeBytes(dir: string): Promise<number> {
  const { bavail, bsize } = await statfs(dir);
  return bavail * bsize;
}

/** Aborts the signal that `work` gets once only the reserve is left. If `work` then fails, it throws Refusal. */
export async function withDiskWatch<T>(
  { dirs, problem }: DiskWatch,
  work: (filling: AbortSignal) => Promise<T>,
): Promise<T> {
  const filling = new AbortController();
  const check = async (dir: string): Promise<void> => {
    const free = await freeBytes(dir);
    if (free < RESERVE_BYTES) filling.abort(new Refusal(problem({ dir, free: sizeText(free) })));
  };
  const timer = setInterval(() => void Promise.allSettled(dirs().map(check)), EVERY_MS);
  try {
    return await work(filling.signal);
  } catch (error) {
    filling.signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(timer);
  }
}
