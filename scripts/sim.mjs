// Runs the simulation. Exits with 1 if an invariant was violated or a mutant was not caught.
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { catchMutants } from './sim-mutants.mjs';
import { atRest, build, load, pool } from './sim-pool.mjs';
import { sampleOf } from './tiers/sample.mjs';

const root = resolve(import.meta.dirname, '..');
const PROGRESS_SEEDS = 50;

const USAGE = `usage: npm run sim -- [OPTION...]

  --seed N [--trace]     run one seed
  --seeds N [--from M]   run many seeds on all cores, by default 500; --also A,B adds seeds
  --long                 give each seed the length of a soak's seed
  --mutant NAME          remove that safety mechanism; with --seed, --control keeps it and only uses the mutant's options
  --options-of NAME      with --seeds, only use that mutant's options
  --mutants [NAME]       remove each safety mechanism, and run seeds until one catches it; --remember saves those seeds
  --sample               with --mutants, take only this release's third of them
  --soak [--hours H]     simulate that many hours, and record them in a ledger
  --json                 print machine-readable output
  --help                 print this text`;
const FLAGS = new Set(USAGE.match(/--[a-z-]+/g));

async function manySeeds(from, count, { also, ...request }) {
  const { summarize } = await load('summary.js');
  const results = [];
  const seeds = new Set([...Array.from({ length: count }, (_, at) => from + at), ...also]);
  const jobs = [...seeds].map((seed) => ({ seed, ...request }));
  await pool(
    () => jobs.shift(),
    (_job, result) => {
      results.push(result);
      // Print at once, because the run may be stopped.
      if (result.violation !== undefined) console.error(`seed ${result.seed}: ${result.violation.text}`);
      if (results.length % PROGRESS_SEEDS === 0) console.error(`${results.length} of ${seeds.size} seeds`);
    },
  );
  return summarize(results.toSorted((a, b) => a.seed - b.seed));
}

function printSummary(summary, seconds) {
  const figures = Object.entries(summary.perRun).map(([name, value]) => `${name} ${value.toFixed(1)}`);
  console.log(
    `faults: ${Object.entries(summary.faults)
      .map((pair) => pair.join(' '))
      .join(', ')}`,
  );
  console.log(
    `stood still: ${Object.entries(summary.standstills)
      .map((pair) => pair.join(' '))
      .join(', ')}`,
  );
  console.log(
    `rules: ${Object.entries(summary.rules)
      .map((pair) => pair.join(' '))
      .join(', ')}`,
  );
  const { outcomes, longestOutageMs } = summary.survival;
  const ends = Object.entries(outcomes).map((pair) => pair.join(' '));
  if (ends.length > 0)
    console.log(`bad machine: ${ends.join(', ')}; longest outage ${(longestOutageMs / 1000).toFixed(1)} s`);
  console.log(`per run: ${figures.join(', ')}`);
  console.log(`${summary.runs} runs, ${summary.violations.length} violations, ${seconds.toFixed(1)} s`);
}

function refuse(message) {
  console.error(message);
  return false;
}

function argumentProblem(args, value, mutants) {
  for (const name of ['--mutants', '--mutant', '--options-of'].map(value))
    if (name !== undefined && !mutants.some((mutant) => mutant.name === name))
      return `there is no mutant "${name}"; scripts/mutant-seeds.json has the names`;
  for (const flag of ['--seed', '--seeds', '--from'])
    if (args.includes(flag) && !/^[1-9]\d*$/.test(value(flag))) return `${flag} needs a positive integer`;
  if (args.includes('--also') && !/^\d+(,\d+)*$/.test(value('--also'))) return '--also needs seeds, as in 7,12';
  return undefined;
}

async function runMutants(args, value, mutants) {
  const only = value('--mutants');
  const named = mutants.filter(({ name }) => only === undefined || name === only);
  const selected = only === undefined && args.includes('--sample') ? sampleOf(named, 3) : named;
  const rows = await catchMutants(selected, { remembers: args.includes('--remember') });
  const proven = rows.filter(({ control }) => control === 'clean').length;
  console.log(args.includes('--json') ? JSON.stringify(rows) : `${proven} of ${rows.length} mutants caught`);
  return proven === rows.length;
}

async function runSeed(args, value, mutants) {
  const { simulate } = await load('run.js');
  const mutant = mutants.find(({ name }) => name === value('--mutant'));
  const result = await simulate({
    seed: Number(value('--seed')),
    isTraced: args.includes('--trace'),
    isControl: args.includes('--control'),
    isSoak: args.includes('--long'),
    atRest,
    mutant,
  });
  for (const line of result.trace) console.log(line);
  console.log(
    JSON.stringify({
      ...result,
      faults: [...result.faults],
      rules: [...result.rules],
      standstills: [...result.standstills],
      situations: undefined,
      trace: undefined,
    }),
  );
  return result.violation === undefined;
}

async function run(args) {
  const value = (flag) => {
    const at = args.indexOf(flag);
    const next = args[at + 1];
    return at < 0 || next?.startsWith('--') ? undefined : next;
  };
  if (args.includes('--soak')) {
    const rest = args.filter((arg) => arg !== '--soak');
    const soak = resolve(root, 'scripts/soak-sim.mjs');
    return spawnSync(process.execPath, [soak, ...rest], { stdio: 'inherit' }).status === 0;
  }
  await build();
  const startedMs = performance.now();
  const { MUTANTS } = await load('mutant/mutants.js');
  const problem = argumentProblem(args, value, MUTANTS);
  if (problem !== undefined) return refuse(problem);
  if (args.includes('--mutants')) return runMutants(args, value, MUTANTS);
  if (value('--seed') !== undefined) return runSeed(args, value, MUTANTS);
  const summary = await manySeeds(Number(value('--from') ?? 1), Number(value('--seeds') ?? 500), {
    also: value('--also')?.split(',').map(Number) ?? [],
    mutant: value('--mutant') ?? value('--options-of'),
    isControl: value('--mutant') === undefined,
    isSoak: args.includes('--long'),
  });
  if (args.includes('--json')) console.log(JSON.stringify(summary));
  else printSummary(summary, (performance.now() - startedMs) / 1000);
  return summary.violations.length === 0;
}

async function main(args) {
  const unknown = args.find((arg) => arg.startsWith('-') && !FLAGS.has(arg));
  if (unknown !== undefined) return refuse(`unknown option "${unknown}"\n\n${USAGE}`);
  if (args.includes('--help')) {
    console.log(USAGE);
    return true;
  }
  return run(args);
}

process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
