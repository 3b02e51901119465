import { setTimeout as sleep } from 'node:timers/promises';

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
  const deadlineMs = performance.now() + withinMs;
  while (!(await condition())) {
    if (performance.now() >= deadlineMs) return false;
    await sleep(10);
  }
  return true;
}

/** Rejects after `withinMs`. The work itself continues, so the caller has to cancel it. */
export async function withTimeout<T>(work: Promise<T>, withinMs: number): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timeout after ${withinMs} ms`)), withinMs);
  });
  try {
    return await Promise.race([work, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
