import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { simulate } from '../../src/sim/run.ts';

test.each([
  { seed: 10_470, found: 'a promotion waited for ever for a server that had been killed' },
  { seed: 33_065, found: 'a hand-over waited for ever to write under a key that had run out behind promises' },
  { seed: 209, found: 'promises carried a lead whose key and PostgreSQL were both gone, without end' },
  { seed: 21_023, found: 'a pause took back the mark of a PostgreSQL whose backends had outlived their postmaster' },
  {
    seed: 673,
    found: 'a primary that went while the store was silent came back waiting for whom it was yet to wait for',
  },
  {
    seed: 19,
    found:
      'stopped for a switchover, PostgreSQL came back as a primary without a guard after a spell as a standby cluster',
  },
  {
    seed: 26,
    found: 'the checkers protected what a former primary acknowledged after a failover had been ordered at a loss',
  },
  { seed: 140, found: 'data were given up by a record from before they were streamed to again' },
])('seed $seed: $found', async ({ seed }) => {
  expect((await simulate({ seed })).violation).toBeUndefined();
});

/** They share two cores with each other and with the swarm. */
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
    const args = [join(import.meta.dirname, '../../scripts/sim.mjs'), '--long', '--seed', String(seed)];
    await expect(promisify(execFile)(process.execPath, args)).resolves.toMatchObject({ stderr: '' });
  },
  LONG_RUNS_MS,
);
