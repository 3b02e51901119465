import { freemem, totalmem } from 'node:os';

/** The memory of the machine, or the cgroup's limit if that is lower. */
export function memoryBytes(): { readonly all: number; readonly spare: number } {
  const limit = process.constrainedMemory();
  const all = limit > 0 ? Math.min(limit, totalmem()) : totalmem();
  // Half of the free memory, so that a trial does not affect the running server.
  return { all, spare: Math.min(freemem(), process.availableMemory()) / 2 };
}
