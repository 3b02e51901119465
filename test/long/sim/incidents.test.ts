// Checks A13 and A14: mishaps that are undone or hit every host, in clusters of several shapes.
import { expect, test } from 'vitest';
import { FIRST_SEED_WITH_INCIDENT } from '../../../sim/fault/incidents.ts';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

const SEEDS = 500;
const NO_TIMEOUT = 0;

test(`commits resume, or the advice makes them, in ${SEEDS} seeds`, { timeout: NO_TIMEOUT }, async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_INCIDENT, SEEDS);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: SEEDS, violations: [], undecided: [] });
  const { outcomes } = summary.survival;
  // An exception that is too wide would excuse every failure.
  expect(outcomes['served']).toBeGreaterThan(0.75 * SEEDS);
  for (const advice of ['promote', 'untag', 'reinit'])
    expect(outcomes[`served after advice: ${advice}`]).toBeGreaterThan(0);
});
