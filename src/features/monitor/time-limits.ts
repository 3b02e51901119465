import { type ApiReply, CONNECT_MS } from '../../api/client.ts';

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

/** `fallback` if the work takes longer than `limitMs`. The work continues. */
export async function orAfter<T, Fallback>(
  work: Promise<T>,
  limitMs: number,
  fallback: Fallback,
): Promise<T | Fallback> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Fallback>((resolve) => {
    timer = setTimeout(resolve, limitMs, fallback);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

export function lateText(limitMs: number): string {
  return `did not answer in ${Number((limitMs / 1000).toFixed(1))} s`;
}

/** Timers can fire slightly early. */
export const TIMER_SLACK_MS = 20;

/** Distinguishes a timeout, which a busy host causes too, from a failure. `startMs` is from `performance.now`. */
export function silenceOf(
  reply: Exclude<ApiReply, { kind: 'answered' }>,
  budgetMs: number,
  startMs: number,
): { readonly isLate: boolean; readonly detail: string } {
  if (reply.kind === 'late') return { isLate: true, detail: lateText(budgetMs) };
  const isLate = reply.isUnsent === true && performance.now() - startMs >= CONNECT_MS - TIMER_SLACK_MS;
  return { isLate, detail: isLate ? lateText(CONNECT_MS) : reply.why };
}
