import { setTimeout as sleep } from 'node:timers/promises';
import { deadlineIn, poll, within } from '../system/deadline.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';

/** Polls until `ask` returns something other than undefined or false. An exception counts as "not yet". */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  withinMs = 30_000,
): Promise<T> {
  const startMs = performance.now();
  let lastError: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== false) return answer;
    } catch (error) {
      lastError = error;
    }
    const waitedMs = performance.now() - startMs;
    if (waitedMs > withinMs) throw new Error(`not within ${withinMs} ms: ${what}`, { cause: lastError });
    // Most polls make a server fork a process, so back off rather than starve the work being waited for.
    await sleep(Math.min(50 + waitedMs / 20, 500));
  }
}

/** Polls a cheap condition at short intervals. Returns whether it held before the deadline. */
export async function holdsWithin(condition: () => boolean | Promise<boolean>, withinMs: number): Promise<boolean> {
  const look = async (): Promise<true | undefined> => (await condition()) || undefined;
  return (await poll(look, 10, deadlineIn(PROCESS_CLOCK, withinMs))) === true;
}

/** Rejects after `withinMs`. The work itself continues, so the caller has to cancel it. */
export async function withTimeout<T>(work: Promise<T>, withinMs: number): Promise<T> {
  const done = await within(
    work.then((value) => ({ value })),
    deadlineIn(PROCESS_CLOCK, withinMs),
  );
  if (done === undefined) throw new Error(`timeout after ${withinMs} ms`);
  return done.value;
}
