// The real clock, for tests with real servers. It does not advance while the machine is suspended.
import type { Clock } from '../../src/ports/clock.ts';

export const realClock: Clock = {
  bootMs: () => performance.now(),
  wallAt: () => new Date().toISOString(),
  after(delayMs, fire) {
    const timer = setTimeout(fire, delayMs);
    return () => clearTimeout(timer);
  },
};

export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
}

/** Waits until a condition is true, and names it on a timeout. */
export async function eventually(
  what: string,
  condition: () => boolean | Promise<boolean>,
  withinMs = 20_000,
): Promise<void> {
  const endMs = performance.now() + withinMs;
  while (!(await condition())) {
    if (performance.now() > endMs) throw new Error(`waited ${withinMs} ms in vain until ${what}`);
    await sleep(20);
  }
}
