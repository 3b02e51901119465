// Runs the table with another agent, for comparison. It prints each outcome, and records no test result.
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { agentAt } from './agents.ts';
import { cellName, describeOutcome, runCell, VICTIMS } from './cell.ts';
import { MISHAPS } from './mishaps.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string', default: '' }, workers: { type: 'string', default: '1' } },
});
const [root] = positionals.map((path) => resolve(path));
const workers = Number(values.workers);
const cells = VICTIMS.flatMap((victim) => MISHAPS.map((mishap) => ({ victim, mishap })));
const waiting = cells.filter((cell) => new RegExp(values.only).test(cellName(cell)));
if (root === undefined || waiting.length === 0 || !(workers >= 1)) {
  console.error('usage: main.ts KORNAK_CHECKOUT|PATRONI_SOURCE [--only PATTERN] [--workers N]');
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
