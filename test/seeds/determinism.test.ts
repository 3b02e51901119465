// A failing seed is useful only if it fails again in the same way.
import { expect, test } from 'vitest';
import { simulate } from '../../sim/run.ts';

const SEEDS = process.env['KORNAK_TEST_LONG'] === undefined ? [3] : [3, 8, 21];

test.each(SEEDS)('seed %i gives the same trace twice, byte for byte', async (seed) => {
  const first = await simulate({ seed, isTraced: true });
  const second = await simulate({ seed, isTraced: true });
  expect(first.trace.length).toBeGreaterThan(500);
  expect(second.trace.join('\n')).toBe(first.trace.join('\n'));
  expect(second).toEqual(first);
});
