// Each scenario takes place, and is safe with its mechanism and unsafe without it.
import { describe, expect, test } from 'vitest';
import { MUTANTS } from '../../../sim/mutant/mutants.ts';
import { simulate } from '../../../sim/run.ts';
import { optionsOf } from '../../../sim/swarm.ts';

const SEEDS = [1, 2, 3];
const RACED = MUTANTS.filter(({ options }) => {
  const { electionRace, divergedMember } = options?.(optionsOf(1)) ?? {};
  return (electionRace ?? divergedMember) !== undefined;
});

describe.for(RACED)('$name', (mutant) => {
  test.for(SEEDS)('seed %i is safe with the mechanism', async (seed) => {
    const { violation, disturbances } = await simulate({ seed, mutant, isControl: true });
    expect([violation, disturbances]).toEqual([undefined, 1]);
  });

  test('most seeds catch the mutant', async () => {
    let caught = 0;
    for (const seed of SEEDS) if ((await simulate({ seed, mutant })).violation !== undefined) caught += 1;
    expect(caught).toBeGreaterThan(SEEDS.length / 2);
  });
});
