import type { Clock } from '../ports/clock.ts';

/** For programs that hold no leader lease. Unlike the agent's clock, it stops while the machine is suspended. */
export const PROCESS_CLOCK: Clock = {
  bootMs: () => performance.now(),
  wallAt: () => new Date().toISOString(),
  after(delayMs, fire) {
    const timer = setTimeout(fire, delayMs);
    return () => {
      clearTimeout(timer);
    };
  },
};
