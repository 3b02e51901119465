import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Summary } from '../../sim/summary.ts';

const SCRIPT = join(import.meta.dirname, '../../scripts/sim.mjs');

/** Runs the compiled simulation on all cores, and returns its summary. Violations are printed as they are found. */
export async function simulateSeeds(first: number, count: number, ...flags: string[]): Promise<Summary> {
  const args = [SCRIPT, '--from', String(first), '--seeds', String(count), '--json', ...flags];
  const output = await text(spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] }).stdout);
  expect(output, 'the output of the simulation').not.toBe('');
  return JSON.parse(output) as Summary;
}
