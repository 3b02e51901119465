// Runs the simulation. Exits with 1 if an invariant was violated or a mutant was not caught.
//   --seed N [--trace]     one seed
//   --seeds N [--from M]   many seeds on all cores; --options-of MUTANT uses that mutant's options
//   --mutants [NAME]       removes each safety mechanism and runs seeds until one catches it; --all includes the mutants that
//                          need many seeds, and --remember saves the seeds to try first next time
//   --soak [--hours H]     hours of simulated time, recorded in a ledger
//   --json                 machine-readable output
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { atRest, build, load, pool } from './sim-pool.mjs';

const root = resolve(import.meta.dirname, '..');
const MUTANT_SEEDS_MAX = 500;
/** The seed that last caught each mutant. If it no longer does, other seeds are tried. */
const CAUGHT_BY = resolve(root, 'scripts/mutant-seeds.json');

async function manySeeds(from, count, { mutant, isSoak }) {
  const { summarize } = await load('summary.js');
  const results = [];
  let seed = from;
  await pool(
    () => (seed < from + count ? { seed: seed++, mutant, isControl: true, isSoak } : undefined),
    (_job, result) => results.push(result),
  );
  return summarize(results.toSorted((a, b) => a.seed - b.seed));
}

const caughtBy = () => JSON.parse(readFileSync(CAUGHT_BY, 'utf8'));

function remember(rows) {
  const found = rows.filter(({ caught }) => caught !== undefined).map(({ name, caught }) => [name, caught.seed]);
  writeFileSync(CAUGHT_BY, `${JSON.stringify({ ...caughtBy(), ...Object.fromEntries(found) }, null, 2)}\n`);
}

function seedsFrom(first = 1) {
  return [...new Set([first, ...Array.from({ length: MUTANT_SEEDS_MAX }, (_, at) => at + 1)])];
}

async function allMutants(only, isWhole) {
  const { MUTANTS } = await load('mutant/mutants.js');
  const isMeant = ({ name, isSlow }) => (only === undefined ? isWhole || isSlow !== true : name === only);
  const first = caughtBy();
  const rows = MUTANTS.filter(isMeant).map(({ name, without }) => ({ name, without, tried: 0, caught: undefined }));
  const seeds = new Map(rows.map((row) => [row, seedsFrom(first[row.name])]));
  const asked = new Set();
  const isOpen = (row) => row.caught === undefined && seeds.get(row).length > 0;
  await pool(
    () => {
      // Try the first seed of every mutant before any second seed, which is rarely needed.
      const row = rows.find((each) => !asked.has(each)) ?? rows.find(isOpen);
      if (row !== undefined) {
        asked.add(row);
        return { seed: seeds.get(row).shift(), mutant: row.name };
      }
      // A seed that catches a mutant must pass without the mutation.
      const caught = rows.find((each) => each.caught !== undefined && each.control === undefined);
      if (caught !== undefined) caught.control = 'asked';
      return caught && { seed: caught.caught.seed, mutant: caught.name, isControl: true };
    },
    (job, result) => {
      const row = rows.find(({ name }) => name === job.mutant);
      if (job.isControl) {
        row.control = result.violation?.text ?? 'clean';
        return;
      }
      row.tried += 1;
      if (result.violation !== undefined)
        row.caught ??= { seed: result.seed, text: result.violation.text, invariant: result.violation.invariant };
    },
  );
  return rows;
}

function printSummary(summary, seconds) {
  for (const { seed, text } of summary.violations) console.log(`seed ${seed}: ${text}`);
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
  console.log(`per run: ${figures.join(', ')}`);
  console.log(`${summary.runs} runs, ${summary.violations.length} violations, ${seconds.toFixed(1)} s`);
}

function printMutants(rows) {
  for (const { name, tried, caught, control } of rows) {
    const how = caught === undefined ? 'ESCAPED' : `seed ${String(caught.seed).padEnd(4)} ${caught.text.slice(0, 110)}`;
    if (caught !== undefined && control !== 'clean') console.log(`${name}: also without the mutation: ${control}`);
    console.log(`${name.padEnd(28)} ${String(tried).padStart(4)} tried  ${how}`);
  }
}

async function main(args) {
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
  if (args.includes('--mutants')) {
    const rows = await allMutants(value('--mutants'), args.includes('--all'));
    if (args.includes('--remember')) remember(rows);
    if (args.includes('--json')) console.log(JSON.stringify(rows));
    else printMutants(rows);
    return rows.every(({ caught, control }) => caught !== undefined && control === 'clean');
  }
  if (value('--seed') !== undefined) {
    const { simulate } = await load('run.js');
    const { MUTANTS } = await load('mutant/mutants.js');
    const mutant = MUTANTS.find(({ name }) => name === value('--mutant'));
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
  const summary = await manySeeds(Number(value('--from') ?? 1), Number(value('--seeds') ?? 500), {
    mutant: value('--options-of'),
    isSoak: args.includes('--long'),
  });
  if (args.includes('--json')) console.log(JSON.stringify(summary));
  else printSummary(summary, (performance.now() - startedMs) / 1000);
  return summary.violations.length === 0;
}

process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
