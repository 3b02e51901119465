import { type ApiReply, CONNECT_MS } from '../api/client.ts';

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
  if (reply.kind === 'late') return { isLate: true, detail: lateText(reply.limitMs ?? budgetMs) };
  const isLate = reply.isUnsent === true && performance.now() - startMs >= CONNECT_MS - TIMER_SLACK_MS;
  return { isLate, detail: isLate ? lateText(CONNECT_MS) : reply.why };
}
