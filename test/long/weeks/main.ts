// `npm run weeks`: judges the alerts about applications on generated weeks, and goes on after a seed that fails.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Judge, runWeeks } from './week.ts';

const USAGE = 'usage: npm run weeks -- [--minutes N | --seeds N] [--from SEED] [--judge BUILT_CHECKOUT]';
const MODULES = ['trouble/watch', 'trouble/cause', 'record/pool-refusals'];
const TEXT = { type: 'string' } as const;

const { values } = parseArgs({ options: { minutes: TEXT, seeds: TEXT, from: TEXT, judge: TEXT } });
const from = Number(values.from ?? 1);
const minutes = Number(values.minutes ?? Infinity);
const seeds = Number(values.seeds ?? (values.minutes === undefined ? 1 : Infinity));
if (!Number.isInteger(from) || !(minutes > 0 && seeds >= 1)) {
  process.stderr.write(`${USAGE}\n`);
  process.exit(2);
}

const dir = resolve(values.judge ?? resolve(import.meta.dirname, '../../..'), 'dist/features/history');
const modules = await Promise.all(MODULES.map((name) => import(`${dir}/${name}.js`) as Promise<object>));
const judge = modules.reduce((all, module) => ({ ...all, ...module })) as Judge;
const totals = { runs: 0, weeks: 0, warnings: 0, outages: 0, failed: 0 };
while (totals.runs < seeds && performance.now() < 60_000 * minutes) {
  const seed = from + totals.runs;
  const { setting, weeks, warnings, outages, faults } = await runWeeks(seed, judge);
  totals.runs += 1;
  totals.weeks += weeks;
  totals.warnings += warnings;
  totals.outages += outages;
  totals.failed += Number(faults.length > 0);
  const lines = faults.length === 0 ? [`seed ${seed} passed`] : [`seed ${seed} FAILED: ${setting}`, ...faults];
  process.stdout.write(`${lines.join('\n  ')}\n`);
}
const { runs, weeks, warnings, outages, failed } = totals;
process.stdout.write(
  `${runs} runs with ${weeks} healthy weeks, ${warnings} warnings in them, and ${outages} outages: ${runs - failed} passed, ${failed} failed\n`,
);
process.exitCode = Number(failed > 0);
