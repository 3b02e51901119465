// Continues the sample of test/sim/seeds.test.ts.
import { expect, test } from 'vitest';
import { simulateSeeds } from '../support/simulate-seeds.ts';

test('seeds 2 to 8 break no invariant', async () => {
  expect(await simulateSeeds(2, 7)).toMatchObject({ runs: 7, violations: [], undecided: [] });
});
