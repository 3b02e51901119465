import { expect, test } from 'vitest';
import { oneAfterAnother } from '../../../src/agent/one-after-another.ts';

test('calls during a run cause one more run, even if the run failed', async () => {
  const ends: (() => void)[] = [];
  const failures: unknown[] = [];
  let runs = 0;
  const ask = oneAfterAnother(
    async () => {
      runs += 1;
      const run = runs;
      await new Promise<void>((resolve) => ends.push(resolve));
      if (run === 1) throw new Error('broken');
    },
    (error) => failures.push(error),
  );
  ask();
  ask();
  ask();
  expect(runs).toBe(1);
  ends.shift()?.();
  await expect.poll(() => runs).toBe(2);
  expect(failures).toHaveLength(1);
  ends.shift()?.();
  await new Promise(setImmediate);
  expect(runs).toBe(2);
  ask();
  expect(runs).toBe(3);
});
