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

/**
 * Runs `work` while the clock's new timers of over twice the budget cannot fire.
 * Work that depends on one then hangs, however fast or slow the machine is.
 */
export async function withinBudget<T>(budgetMs: number, work: (budgetMs: number) => Promise<T>): Promise<T> {
  const after = realClock.after.bind(realClock);
  const held = new Set<() => void>();
  realClock.after = (delayMs, fire) => {
    if (delayMs <= 2 * budgetMs) return after(delayMs, fire);
    let cancel = (): void => void held.delete(start);
    const start = (): void => void (cancel = after(delayMs, fire));
    held.add(start);
    return () => cancel();
  };
  try {
    return await work(budgetMs);
  } finally {
    realClock.after = after;
    for (const start of held) start();
  }
}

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
