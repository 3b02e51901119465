import type { Options } from './options.ts';
import { Chance } from './time/chance.ts';

/** How long a soak run injects faults. */
const HOURS = 2;
const HOUR_MS = 3_600_000;

/**
 * A soak run is longer and calmer than a normal one, with a fault every 40 seconds to every hour. It finds bugs that
 * need time: long idle periods, long outages and slow leaks of state.
 */
export function soakOptionsOf(options: Options): Options {
  const chance = new Chance(options.seed ^ 0x510e527f);
  return {
    ...options,
    faultEveryMs: 40_000 * 90 ** chance.next(),
    faultLengthMs: 3_000 * 100 ** chance.next(),
    thinkMs: chance.oneOf(500, 2_000, 5_000),
    faultyMs: HOURS * HOUR_MS,
  };
}
