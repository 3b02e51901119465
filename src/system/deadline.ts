import type { Clock } from '../ports/clock.ts';

/** A time limit on the boot clock, and a signal that cancels early. */
export interface Deadline {
  readonly clock: Clock;
  readonly atMs: number;
  readonly signal: AbortSignal;
  /** Called for each program that runs under this deadline, so that its owner can follow the program's progress. */
  readonly onProgram?: (pid: number) => void;
}

/** Most deadlines cannot be cancelled. They share this signal, because creating one and listening to it are slow. */
const NEVER_CANCELLED = new AbortController().signal;

export function deadlineIn(clock: Clock, budgetMs: number, signal: AbortSignal = NEVER_CANCELLED): Deadline {
  return { clock, atMs: clock.bootMs() + budgetMs, signal };
}

/** Calls `listener` if the deadline is cancelled from now on. Returns a function that stops listening. */
export function onCancel({ signal }: Deadline, listener: () => void): () => void {
  if (signal === NEVER_CANCELLED) return () => undefined;
  signal.addEventListener('abort', listener);
  return () => signal.removeEventListener('abort', listener);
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
    stopListening();
  };
  const done = (): void => {
    cancel();
    fire();
  };
  const cancelTimer = deadline.clock.after(Math.min(delayMs, remainingMs(deadline)), done);
  const stopListening = onCancel(deadline, done);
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
