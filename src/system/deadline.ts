import type { Clock } from '../ports/clock.ts';

/** A time limit on the boot clock, and a signal that cancels early. */
export interface Deadline {
  readonly clock: Clock;
  readonly atMs: number;
  readonly signal: AbortSignal;
}

export function deadlineIn(clock: Clock, budgetMs: number, signal?: AbortSignal): Deadline {
  return { clock, atMs: clock.bootMs() + budgetMs, signal: signal ?? new AbortController().signal };
}

/** The same deadline, or an earlier one. */
export function atMost(deadline: Deadline, budgetMs: number): Deadline {
  return { ...deadline, atMs: Math.min(deadline.atMs, deadline.clock.bootMs() + budgetMs) };
}

export function remainingMs(deadline: Deadline): number {
  return Math.max(0, deadline.atMs - deadline.clock.bootMs());
}

export function isOver(deadline: Deadline): boolean {
  return deadline.signal.aborted || remainingMs(deadline) <= 0;
}

/** The result of the work, or undefined on timeout or cancellation. Leaves no timer behind. */
export function within<T>(work: Promise<T>, deadline: Deadline): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const stopWaiting = afterOrAtEnd(Number.POSITIVE_INFINITY, deadline, () => resolve(undefined));
    void work.finally(stopWaiting).then(resolve, reject);
    if (isOver(deadline)) resolve(undefined);
  });
}

/** Resolves after the delay, at the deadline or on cancellation, whichever comes first. */
export async function pause(delayMs: number, deadline: Deadline): Promise<void> {
  if (!isOver(deadline)) await new Promise<void>((resolve) => afterOrAtEnd(delayMs, deadline, resolve));
}

/** Returns a function that cancels the wait. */
function afterOrAtEnd(delayMs: number, deadline: Deadline, fire: () => void): () => void {
  const cancel = (): void => {
    cancelTimer();
    deadline.signal.removeEventListener('abort', done);
  };
  const done = (): void => {
    cancel();
    fire();
  };
  const cancelTimer = deadline.clock.after(Math.min(delayMs, remainingMs(deadline)), done);
  deadline.signal.addEventListener('abort', done);
  return cancel;
}

/** Repeats the check until it returns a value. Returns undefined at the deadline. Checks at least once. */
export async function poll<T>(
  look: () => Promise<T | undefined> | T | undefined,
  everyMs: number,
  deadline: Deadline,
): Promise<T | undefined> {
  for (;;) {
    const found = await look();
    if (found !== undefined) return found;
    if (isOver(deadline)) return undefined;
    await pause(everyMs, deadline);
  }
}
