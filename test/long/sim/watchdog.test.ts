// The watchdog without the guard: a machine whose agent is frozen or killed is reset before another member takes over.
import { expect, test } from 'vitest';
import { guardOff } from '../../../sim/mutant/lease-mutants.ts';
import type { Mutant } from '../../../sim/mutant/mutant.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

const SEEDS = 6;

const withWatchdog: Mutant = {
  ...guardOff,
  options: (options): Options => ({
    ...(guardOff.options?.(options) ?? options),
    watchdog: 'required',
    brokenWatchdogs: 0,
    leaderTtlMs: 6000,
    fenceClockRateMax: 1,
  }),
};

test('the watchdog alone upholds the same invariants as the guard', async () => {
  let resets = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { violation, trace } = await simulate({ seed, mutant: withWatchdog, isTraced: true });
    expect(violation, `seed ${seed}`).toBeUndefined();
    resets += trace.filter((line) => line.includes('the watchdog resets the machine')).length;
  }
  expect(resets).toBeGreaterThan(0);
});
