// Runs the table with another agent, for comparison. It prints each outcome, and records no test result.
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { agentAt } from './agents.ts';
import { describeOutcome, runCell } from './cell.ts';
import { cellName, cellOf, SEEDS, tableCells, VICTIMS } from './variations.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string' },
    only: { type: 'string', default: '' },
    workers: { type: 'string', default: '1' },
  },
});
const [root] = positionals.map((path) => resolve(path));
const workers = Number(values.workers);
const seeds = values.seeds?.split(',').map(Number) ?? SEEDS;
const table = values.seeds === undefined ? VICTIMS.flatMap((victim) => tableCells(victim)) : [];
const cells = [...table, ...seeds.map((seed) => cellOf(seed))];
const waiting = cells.filter((cell) => new RegExp(values.only).test(cellName(cell)));
if (root === undefined || waiting.length === 0 || !(workers >= 1) || !seeds.every((seed) => Number.isInteger(seed))) {
  console.error('usage: main.ts KORNAK_CHECKOUT|PATRONI_SOURCE [--seeds N,N] [--only PATTERN] [--workers N]');
  process.exit(2);
}

const agent = agentAt(root);
const logs = join(PACKAGE_ROOT, `build/results/one-bad-machine-${basename(root)}`);

async function work(): Promise<void> {
  for (let cell = waiting.shift(); cell !== undefined; cell = waiting.shift()) {
    const outcome = await runCell(agent, cell, logs).then(describeOutcome, (error: unknown) => {
      process.exitCode = 1;
      return `NOT MEASURED: ${String(error)}`;
    });
    console.log(`${cellName(cell)}: ${outcome}`);
  }
}

await Promise.all(Array.from({ length: workers }, work));
