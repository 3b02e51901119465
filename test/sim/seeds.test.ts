// A sample of random fault schedules. test/long/sim/swarm.test.ts runs 500 and checks what they cover.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const SEEDS = 8;

// The script runs the compiled simulation, which is faster than the modules that vitest loads.
test(`the first ${SEEDS} seeds break no invariant`, () => {
  const args = [join(import.meta.dirname, '../../scripts/sim.mjs'), '--seeds', String(SEEDS), '--json'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 1e8, timeout: 120_000 });
  expect(stdout, stderr).not.toBe('');
  expect(JSON.parse(stdout)).toMatchObject({ runs: SEEDS, violations: [], undecided: [] });
});
