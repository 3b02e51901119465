// A sample of random fault schedules. test/seeds runs more, and test/long/sim/swarm.test.ts runs 500 and checks what they cover.
import { expect, test } from 'vitest';
import { simulateSeeds } from '../support/simulate-seeds.ts';

test('seed 1 breaks no invariant', async () => {
  const summary = await simulateSeeds(1, 1);
  expect(summary, JSON.stringify(summary.violations)).toMatchObject({ runs: 1, violations: [], undecided: [] });
});
