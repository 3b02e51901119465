// Seeds of long simulations that once found a bug.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** The runs share the cores with each other. */
const LONG_RUNS_MS = 400_000;

test.concurrent.each([
  { seed: 101_066, found: 'the checkers applied the /sync of a successor to a thawed asynchronous leader' },
  { seed: 103_168, found: 'the checkers treated a member with the data of another cluster as electable' },
  { seed: 104_343, found: 'the checkers waited for a last leader that had come back with nofailover' },
  { seed: 106_386, found: 'the checkers assumed that a guard stopped before a pause knew about it' },
  { seed: 108_220, found: 'the position lost in a manual failover was counted against the next promotion' },
  { seed: 108_522, found: 'the checkers assumed that an agent started on a frozen machine was running' },
  { seed: 112_090, found: 'after a thaw, an agent treated a job that had been frozen with it as hung' },
  { seed: 101_101, found: 'normal promotions reached the timeline number of a manual promotion' },
])(
  'soak seed $seed: $found',
  async ({ seed }) => {
    const args = [join(import.meta.dirname, '../../../scripts/sim.mjs'), '--long', '--seed', String(seed)];
    await expect(promisify(execFile)(process.execPath, args)).resolves.toMatchObject({ stderr: '' });
  },
  LONG_RUNS_MS,
);
