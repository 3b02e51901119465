// Seeds of two simulated hours that once found a bug in the product. `npm run soak:sim` runs new ones.
import { expect, test } from 'vitest';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

test.concurrent.each([
  { seed: 108_220, found: 'the position lost in a manual failover was counted against the next promotion' },
  { seed: 112_090, found: 'after a thaw, an agent treated a job that had been frozen with it as hung' },
])('soak seed $seed: $found', async ({ seed }) => {
  expect(await simulateSeeds(seed, 1, '--long')).toMatchObject({ runs: 1, violations: [] });
});
