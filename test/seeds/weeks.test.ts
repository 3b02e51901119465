// A few of the generated weeks of `npm run weeks`.
import { expect, test } from 'vitest';
import { poolRefusalsIn } from '../../src/features/history/record/pool-refusals.ts';
import { explanationFor } from '../../src/features/history/trouble/cause.ts';
import { knownApplications, TroubleWatch } from '../../src/features/history/trouble/watch.ts';
import { runWeeks } from '../long/weeks/week.ts';

test.each([1, 3, 4])('the alerts are quiet in week %i, and report its outages', async (seed) => {
  const { faults, outages } = await runWeeks(seed, { TroubleWatch, knownApplications, poolRefusalsIn, explanationFor });
  expect(faults).toEqual([]);
  expect(outages).toBeGreaterThan(0);
});
