// Invariant A9, and the other invariants while damage comes and goes.
import { describe, expect, test } from 'vitest';
import { withOnlyPageDamage } from '../../../sim/fault/damaged-pages.ts';
import { type Options, PAGE_DAMAGE_SCENARIOS } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

const run = (seed: number, options: (chosen: Options) => Options) =>
  simulate({ seed, mutant: { name: 'damaged pages', without: 'nothing', options }, isControl: true });

describe.for([
  { seed: 1, isQuorum: false },
  { seed: 2, isQuorum: true },
])('quorum mode: $isQuorum', ({ seed, isQuorum }) => {
  test.for(PAGE_DAMAGE_SCENARIOS)('damage counts as it should: %s', async (scenario) => {
    const { violation, disturbances } = await run(seed, (chosen) =>
      withOnlyPageDamage({ ...chosen, isQuorum }, scenario),
    );
    expect({ violation, disturbances }).toEqual({ violation: undefined, disturbances: 1 });
  });
});

test.for([1, 2, 3])('random damage among the faults of seed %d', async (seed) => {
  expect((await run(seed, (chosen) => ({ ...chosen, pageDamage: 'random' }))).violation).toBeUndefined();
});
