// A sample of random fault schedules. test/long/sim/swarm.test.ts runs 500 and checks what they cover.
import { expect, test } from 'vitest';
import { simulate } from '../../src/sim/run.ts';

test.each([1, 2, 4, 5, 6, 7])('seed %i breaks no invariant', async (seed) => {
  expect((await simulate({ seed })).violation).toBeUndefined();
});
