// Seeds of long simulations that once found a bug.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** The runs share the cores with each other. */
const LONG_RUNS_MS = 400_000;

test.concurrent.each([
  { seed: 101_066, found: 'the checkers held an asynchronous leader that thawed to the /sync of its successor' },
  { seed: 103_168, found: 'the checkers took a member with the data of another cluster for electable' },
  { seed: 104_343, found: 'the checkers waited for a last leader that had come back with nofailover' },
  { seed: 106_386, found: 'the checkers took a guard that had stood still since before a pause to know of it' },
  { seed: 108_220, found: 'who was ordered to lead and had told nothing yet was held to the position given up' },
  { seed: 108_522, found: 'the checkers took an agent that was started on a frozen machine to run from then on' },
  { seed: 112_090, found: 'an agent whose machine thawed took a job that had stood still with it for one that hangs' },
  { seed: 101_101, found: 'ordinary promotions caught up with the number that a promotion by hand was given' },
])(
  'seed $seed of a soak: $found',
  async ({ seed }) => {
    const args = [join(import.meta.dirname, '../../../scripts/sim.mjs'), '--long', '--seed', String(seed)];
    await expect(promisify(execFile)(process.execPath, args)).resolves.toMatchObject({ stderr: '' });
  },
  LONG_RUNS_MS,
);
