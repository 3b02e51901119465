import { orAfter } from '../../../client/time-limits.ts';

const ANSWER_MS = 1_500;
const pending = new Map<string, Promise<unknown>>();

/**
 * The result of file operations, or undefined if they fail or the disk does not answer. A call cannot be cancelled and occupies
 * one of Node's four file threads, so no second call with the same `key` starts until the first has returned.
 */
export async function fromDisk<T>(key: string, read: () => Promise<T>): Promise<T | undefined> {
  let reading = pending.get(key) as Promise<T | undefined> | undefined;
  if (reading === undefined) {
    reading = read()
      .catch(() => undefined)
      .finally(() => pending.delete(key));
    pending.set(key, reading);
  }
  return orAfter(reading, ANSWER_MS, undefined);
}
