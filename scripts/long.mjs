// Runs `npm run test:long`: the selected jobs, one at a time, within an optional time budget.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { longJobs } from './tiers/long-jobs.mjs';
import { program, resultsDir, runStep, watchForInterrupt } from './tiers/step.mjs';
import { printSummary } from './tiers/summary.mjs';

const USAGE = `usage: npm run test:long -- [FILTER...] [--minutes N] [--list]

  FILTER       run only the jobs whose name contains one of these texts
  --minutes N  stop after N minutes and list the jobs that did not finish
  --list       print the names of the selected jobs and exit`;

/** Stops a job that hangs. */
const JOB_MS_MAX = 4 * 3_600_000;
/** Job names, least recently started first. Short runs on successive days therefore cover different jobs. */
const HISTORY_FILE = join(resultsDir, 'long-history.txt');

function parseOptions(args) {
  const options = { minutes: { type: 'string' }, list: { type: 'boolean' }, help: { type: 'boolean' } };
  const { values, positionals: filters } = parseArgs({ args, options, allowPositionals: true });
  const minutes = Number(values.minutes ?? Infinity);
  if (!(minutes > 0)) throw new Error(`--minutes must be a positive number, not "${String(values.minutes)}"`);
  const all = longJobs();
  const unmatched = filters.find((filter) => !all.some(({ name }) => name.includes(filter)));
  if (unmatched !== undefined) throw new Error(`no job name contains "${unmatched}"; --list prints the names`);
  const jobs = all.filter(({ name }) => filters.length === 0 || filters.some((filter) => name.includes(filter)));
  return { ...values, jobs, budgetMs: minutes * 60_000 };
}

const readHistory = () => (existsSync(HISTORY_FILE) ? readFileSync(HISTORY_FILE, 'utf8').split('\n') : []);

function recordStart(name) {
  mkdirSync(resultsDir, { recursive: true });
  writeFileSync(HISTORY_FILE, [...readHistory().filter((other) => other !== name), name].join('\n'));
}

async function runJobs(jobs, budgetMs) {
  const isInterrupted = watchForInterrupt();
  const build = await runStep(program('build', 'npm', 'run', '--silent', 'build'), performance.now() + JOB_MS_MAX);
  if (build.failed > 0) return printSummary([build]);
  const endMs = performance.now() + budgetMs;
  const history = readHistory();
  const queue = jobs.toSorted((a, b) => history.indexOf(a.name) - history.indexOf(b.name));
  const outcomes = [];
  const unfinished = [];
  while (queue.length > 0 && unfinished.length === 0 && !isInterrupted() && performance.now() < endMs) {
    const job = queue.shift();
    console.log(`\n── ${job.name}`);
    recordStart(job.name);
    const limitMs = performance.now() + JOB_MS_MAX;
    const outcome = await runStep(job, Math.min(endMs, limitMs));
    // Running out of budget is not a failure. Reaching the limit for one job is.
    if (outcome.wasStopped && performance.now() < limitMs) unfinished.push(job.name);
    else outcomes.push(outcome);
  }
  const lists = { 'Stopped before it finished': unfinished, 'Not started': queue.map(({ name }) => name) };
  return printSummary(outcomes, lists) + Number(isInterrupted());
}

async function main(args) {
  let options;
  try {
    options = parseOptions(args);
  } catch (error) {
    console.error(`${error.message}\n\n${USAGE}`);
    return 2;
  }
  if (options.help) console.log(USAGE);
  else if (options.list) console.log(options.jobs.map(({ name }) => name).join('\n'));
  else if ((await runJobs(options.jobs, options.budgetMs)) > 0) return 1;
  return 0;
}

process.exitCode = await main(process.argv.slice(2));
