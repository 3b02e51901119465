// `npm run soak:sim [-- --hours H] [--from SEED]`, or `npm run sim -- --soak`: continues after the last soak. The ledger is updated
// after every seed, so the run can be stopped at any time. Exits with 1 if an invariant was violated, and the ledger row names the
// seeds.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build, pool } from './sim-pool.mjs';

const root = resolve(import.meta.dirname, '..');
const ledger = resolve(root, 'build/soak/sim-ledger.md');
/** `npm run check` uses the seeds below this one. */
const FIRST_SEED = 100_001;
const SIMULATED = ['src/core', 'src/ports', 'src/runtime', 'sim'];
/** Soak runs do not use the mutants. */
const MUTANTS = 'sim/mutant/';
const SEED_HOURS = 2;
const HOUR_MS = 3_600_000;
const HEADER = `
## Soaks by the hour

Each seed is two hours of faults at its own rate, followed by recovery. \`npm run soak:sim -- --hours H\` continues after the last row; hours
count per state of the sources that are simulated.

| date | src | seeds | hours | violations | faults | leader changes | acknowledged commits | minutes |
| ---- | --- | ----- | ----- | ---------- | ------ | -------------- | -------------------- | ------- |
`;

function git(...args) {
  return execFileSync('git', ['-C', root, ...args], { encoding: 'utf8' }).trim();
}

/** Hash of the sources that the simulation runs, with `+` where they have changes that are not committed. */
function sourceState() {
  const paths = [...SIMULATED, `:!${MUTANTS}`];
  const isDirty = git('status', '--porcelain', '--', ...paths) !== '';
  const files = git('ls-files', '--stage', '--', ...paths);
  return createHash('sha1').update(files).digest('hex').slice(0, 10) + (isDirty ? '+' : '');
}

const { values } = parseArgs({ options: { hours: { type: 'string', default: '100' }, from: { type: 'string' } } });
const hoursWanted = Number(values.hours);
if (!(hoursWanted > 0) || !/^\d+$/.test(values.from ?? '0')) {
  console.error('usage: npm run soak:sim [-- --hours H] [--from SEED]');
  process.exit(2);
}
const before = existsSync(ledger) ? readFileSync(ledger, 'utf8') : '# Soak ledger\n';
const kept = before.includes('## Soaks by the hour') ? before : `${before.trimEnd()}\n${HEADER}`;
const last = [...kept.matchAll(/^\| [\d-]+ \| [0-9a-f]+\+? \| \d+–(\d+) /gm)].at(-1);
const from = Number(values.from ?? (last === undefined ? FIRST_SEED : Number(last[1]) + 1));
const state = sourceState();
const startedMs = performance.now();
const sum = { runs: 0, simulatedMs: 0, faultCount: 0, leaderChanges: 0, acknowledged: 0 };
const violations = [];

function row() {
  const cells = [
    new Date().toISOString().slice(0, 10),
    state,
    `${from}–${from + sum.runs - 1}`,
    Math.round(sum.simulatedMs / HOUR_MS),
    violations.length === 0 ? '0' : `${violations.length}: ${violations.map(({ seed }) => `seed ${seed}`).join(', ')}`,
    Math.round(sum.faultCount),
    Math.round(sum.leaderChanges),
    Math.round(sum.acknowledged),
    ((performance.now() - startedMs) / 60_000).toFixed(1),
  ];
  return `| ${cells.join(' | ')} |`;
}

function count(result) {
  sum.runs += 1;
  for (const name of ['simulatedMs', 'faultCount', 'leaderChanges', 'acknowledged']) sum[name] += result[name];
  if (result.violation !== undefined) {
    violations.push(result);
    console.log(`seed ${result.seed}: ${result.violation.text}`);
  }
  writeFileSync(`${ledger}.new`, `${kept.trimEnd()}\n${row()}\n`);
  renameSync(`${ledger}.new`, ledger);
}

/** A row covers consecutive seeds, so a result that finishes early waits here for the earlier ones. */
const early = new Map();
let next = from;

function nextJob() {
  const underWayMs = (next - from - sum.runs) * SEED_HOURS * HOUR_MS;
  const isEnough = sum.simulatedMs + underWayMs >= hoursWanted * HOUR_MS;
  return isEnough ? undefined : { seed: next++, isControl: true, isSoak: true };
}

mkdirSync(dirname(ledger), { recursive: true });
await build();
await pool(nextJob, (_job, result) => {
  early.set(result.seed, result);
  for (let seed = from + sum.runs; early.has(seed); seed += 1) {
    count(early.get(seed));
    early.delete(seed);
  }
});
console.log(`${HEADER.trim().split('\n').slice(-2).join('\n')}\n${row()}`);
process.exit(violations.length === 0 ? 0 : 1);
