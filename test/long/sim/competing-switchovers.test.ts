// An asynchronous cluster gets a switchover request every few seconds, while its links fail.
// Seed 5 loses commits if the member with all WAL waits for a requested one that lacks some.
import { expect, test } from 'vitest';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

test('a request that replaces another during a switchover loses no commit', async () => {
  const { violations, undecided, rules } = await simulateSeeds(1, 8, '--options-of', 'handed-over-unchecked');
  expect(violations).toEqual([]);
  expect(undecided).toEqual([]);
  expect(rules['S10']).toBeGreaterThan(100);
  expect(rules['S07']).toBeGreaterThan(0);
});
