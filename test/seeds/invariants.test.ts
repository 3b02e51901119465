// Continues the sample of test/sim/seeds.test.ts.
import { expect, test } from 'vitest';
import { FIRST_SEED_WITH_BAD_MACHINE } from '../../sim/fault/bad-machine.ts';
import { FIRST_SEED_WITH_INCIDENT } from '../../sim/fault/incidents.ts';
import { FIRST_SEED_WITH_ONE_FAULT } from '../../sim/fault/one-fault.ts';
import { simulateSeeds } from '../support/simulate-seeds.ts';

test('seeds 2 to 8 break no invariant', async () => {
  const summary = await simulateSeeds(2, 7);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 7, violations: [], undecided: [] });
});

test('two machines serve while the third stays broken', async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_BAD_MACHINE + 80, 12);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 12, violations: [], undecided: [] });
  expect(summary.perRun.leaderChanges).toBeGreaterThan(0);
});

test('commits resume after mishaps that are undone, or in clusters of other shapes', async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_INCIDENT + 20, 20);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 20, violations: [], undecided: [] });
  expect(summary.survival.outcomes['served']).toBeGreaterThan(10);
});

test('in the default mode, one fault makes no commit wait for a rewind or a clone', async () => {
  const summary = await simulateSeeds(FIRST_SEED_WITH_ONE_FAULT, 4);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 4, violations: [], undecided: [] });
  expect(summary.perRun.leaderChanges).toBeGreaterThan(0);
});
