// Checks A12 and A15: one machine gets faults that are never repaired.
import { expect, test } from 'vitest';
import { FIRST_SEED_WITH_BAD_MACHINE } from '../../../sim/fault/bad-machine.ts';
import { FIRST_SEED_WITH_ONE_FAULT } from '../../../sim/fault/one-fault.ts';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

const SEEDS = 150;
const ONE_FAULT_SEEDS = 100;
const NO_TIMEOUT = 0;

test(`the other two machines serve in ${SEEDS} seeds`, { timeout: NO_TIMEOUT }, async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_BAD_MACHINE, SEEDS);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: SEEDS, violations: [], undecided: [] });
  // An exception that is too wide would excuse every failure.
  expect(summary.survival.outcomes['served']).toBeGreaterThan(0.9 * SEEDS);
});

test('in the default mode, commits wait for no rewind or clone after one fault', { timeout: NO_TIMEOUT }, async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_ONE_FAULT, ONE_FAULT_SEEDS);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ violations: [], undecided: [] });
  expect(summary.survival.outcomes['served']).toBeGreaterThan(0.9 * ONE_FAULT_SEEDS);
});

test.each([
  [2_001_944, 'a primary that refused every login dropped its replaying successor'],
  [2_010_635, 'a leader did not count the vote of a standby that was about to be reinitialized'],
  [2_010_752, 'a reinit stopped the only successor'],
])('seed %i: %s', { timeout: NO_TIMEOUT }, async (seed) => {
  expect(await simulateSeeds(seed, 1)).toMatchObject({ violations: [], survival: { outcomes: { served: 1 } } });
});
