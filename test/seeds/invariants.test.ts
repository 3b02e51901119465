// Continues the sample of test/sim/seeds.test.ts.
import { expect, test } from 'vitest';
import { simulateSeeds } from '../support/simulate-seeds.ts';

test('seeds 2 to 8 break no invariant', async () => {
  const summary = await simulateSeeds(2, 7);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 7, violations: [], undecided: [] });
});
