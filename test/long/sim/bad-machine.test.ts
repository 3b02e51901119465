// Check A12: one machine gets faults that are never repaired.
import { expect, test } from 'vitest';
import { FIRST_SEED_WITH_BAD_MACHINE } from '../../../sim/fault/bad-machine.ts';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

const SEEDS = 300;
const NO_TIMEOUT = 0;

test(`the other two machines serve in ${SEEDS} seeds`, { timeout: NO_TIMEOUT }, async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_BAD_MACHINE, SEEDS);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: SEEDS, violations: [], undecided: [] });
  // An exception that is too wide would excuse every failure.
  expect(summary.survival.outcomes['served']).toBeGreaterThan(0.9 * SEEDS);
});
