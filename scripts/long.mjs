// Runs `npm run test:long` and `npm run release:check`: the selected jobs, or shows their recorded results.
import { parseArgs } from 'node:util';
import { isAncestor, isDirty, LAST_PASSES } from './tiers/checkout.mjs';
import { readHistory, readLastPasses, updateLastPasses } from './tiers/last-passes.mjs';
import { endOfRun, readLedger, record, startOfRun } from './tiers/ledger.mjs';
import { allJobNames, longJobs, releaseJobs } from './tiers/long-jobs.mjs';
import { batchesOf, longestFirst, oldestFirst } from './tiers/order.mjs';
import { hasPassed, printReleaseStatus, printStatus, statusOf } from './tiers/status.mjs';
import { atLowestPriority, program, resultFile, runStep, watchForInterrupt } from './tiers/step.mjs';
import { compactNames, labelOf, printSummary } from './tiers/summary.mjs';

const USAGE = `usage: npm run test:long -- [FILTER...] [OPTION...]
       npm run release:check -- [--workers N] [--minutes N] [--status] [--list]

  FILTER          select only the jobs whose name contains one of these texts
  --except TEXT   leave out the jobs whose name contains TEXT; can be repeated
  --since COMMIT  run the jobs that have not passed on COMMIT or later
  --debian 12|13  use only that set of programs, and leave out the jobs that need the other
  --release       the release check: run those of its jobs that have not passed on HEAD's code, with two workers
  --workers N     if N is 2 or more, run N jobs and one simulation at a time, with output only in build/results
  --minutes N     stop after N minutes; except in the release check, begin with the jobs that have waited longest
  --status        print the recorded results; exit with 1 unless all have passed and nothing blocks a release
  --list          print the names of the selected jobs`;

const ofType = (type, ...names) => Object.fromEntries(names.map((name) => [name, { type }]));
const OPTIONS = {
  ...ofType('string', 'since', 'workers', 'minutes', 'debian'),
  ...ofType('boolean', 'release', 'status', 'list', 'help'),
  except: { type: 'string', multiple: true, default: [] },
};

/** Stops a job that hangs. */
const JOB_MS_MAX = 4 * 3_600_000;

function selectJobs(all, filters, except) {
  const unmatched = [...filters, ...except].find((text) => !all.some(({ name }) => name.includes(text)));
  if (unmatched !== undefined) throw new Error(`no job name contains "${unmatched}"; --list prints the names`);
  const matches = ({ name }, texts) => texts.some((text) => name.includes(text));
  const jobs = all.filter((job) => (filters.length === 0 || matches(job, filters)) && !matches(job, except));
  if (jobs.length === 0) throw new Error('--except leaves no job');
  return jobs;
}

function debianOf(text) {
  if (text === undefined) return undefined;
  if (!['12', '13'].includes(text)) throw new Error(`--debian must be 12 or 13, not "${text}"`);
  return Number(text);
}

function parseOptions(args) {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { release, minutes = 'Infinity', workers = release ? '2' : '1', since, debian, except } = values;
  if (!(Number(minutes) > 0)) throw new Error(`--minutes must be a positive number, not "${minutes}"`);
  if (!/^[1-9]\d?$/.test(workers)) throw new Error(`--workers must be an integer from 1 to 99, not "${workers}"`);
  if (release && [...positionals, ...except, since, debian].some((it) => it !== undefined))
    throw new Error('the release check takes no filter, --except, --since or --debian; use test:long for single jobs');
  if (since !== undefined && !isAncestor(since, 'HEAD'))
    throw new Error(`--since must be a commit in the history of HEAD, not "${since}"`);
  return {
    ...values,
    jobs: release ? releaseJobs() : selectJobs(longJobs(debianOf(debian)), positionals, except),
    budgetMs: Number(minutes) * 60_000,
    workers: Number(workers),
    isContinuing: release === true || since !== undefined,
  };
}

/** The release check counts only this clone's results, so that the committed record cannot pass it. */
const statusesOf = ({ jobs, release, since }) => statusOf(jobs, release ? readLedger() : readHistory(), since);

function queueOf(options) {
  const isOpen = (status) => !options.isContinuing || !hasPassed(status);
  const jobs = statusesOf(options)
    .filter(isOpen)
    .map(({ job }) => job);
  const takesTurns = Number.isFinite(options.budgetMs) && !options.release;
  return takesTurns ? oldestFirst(jobs, readHistory()) : longestFirst(jobs, readLastPasses());
}

async function runJob(job, { start, endMs, isQuiet }) {
  const logFile = resultFile(job, 'log');
  console.log(`── ${job.name}`);
  const started = new Date().toISOString();
  const limitMs = performance.now() + JOB_MS_MAX;
  // `npm test` gets the caller's environment, because its validation tests would report this variable as unknown.
  const env = job.recordsItself ? job.env : { ...job.env, KORNAK_TEST_JOB: job.name };
  const outcome = await runStep({ ...job, env, logFile, showsLog: !isQuiet }, Math.min(endMs, limitMs));
  // Running out of budget is not a failure, unless the job had already failed. Reaching its own limit is.
  const hadFailed = outcome.failedBeforeStop || outcome.violations.length > 0;
  const isUnfinished = outcome.wasStopped && performance.now() < limitMs && !hadFailed;
  const result = { ...outcome, isUnfinished };
  if (!job.recordsItself) record(endOfRun({ ...start, started }), result);
  if (isQuiet && !result.isUnfinished) console.log(`${labelOf(outcome)} ${job.name}: ${logFile}`);
  return result;
}

/** Returns true unless a job failed, skipped a test or was interrupted. */
async function runJobs(jobs, { budgetMs, workers }) {
  const isInterrupted = watchForInterrupt();
  const start = startOfRun();
  if (start.dirty) console.error('warning: the code is not committed, so its results will not count');
  const build = await runStep(program('build', 'npm', 'run', '--silent', 'build'), performance.now() + JOB_MS_MAX);
  if (build.failed > 0) return printSummary([build]) === 0;
  const endMs = performance.now() + budgetMs;
  const results = [];
  const isOver = () => isInterrupted() || performance.now() >= endMs || results.some((it) => it.isUnfinished);
  const work = async (queue) => {
    while (queue.length > 0 && !isOver())
      results.push(await runJob(queue.shift(), { start, endMs, isQuiet: workers > 1 }));
  };
  for (const batch of batchesOf(jobs, workers)) {
    const isBackground = (job) => workers > 1 && job.runsInBackground;
    const shared = batch.filter((job) => !isBackground(job));
    const background = batch.filter(isBackground);
    await Promise.all([...Array.from({ length: workers }, () => work(shared)), work(background.map(atLowestPriority))]);
  }
  const finished = results.filter(({ isUnfinished }) => !isUnfinished);
  const lists = {
    'Stopped before it finished': results.filter(({ isUnfinished }) => isUnfinished).map(({ name }) => name),
    'Not started': compactNames(jobs.map(({ name }) => name).filter((name) => !results.some((it) => it.name === name))),
  };
  if (updateLastPasses(allJobNames())) console.log(`Updated ${LAST_PASSES}. Commit it: that voids no result.`);
  const failed = printSummary(finished, { lists });
  return failed === 0 && finished.every(({ passed, skipped }) => passed > 0 && skipped === 0) && !isInterrupted();
}

async function runAndReport(options) {
  if (options.release && !options.status && isDirty())
    throw new Error('the release check needs committed code; commit or remove what "git status" shows');
  const queue = options.status ? [] : queueOf(options);
  const succeeded = queue.length === 0 || (await runJobs(queue, options));
  if (!options.status && !options.isContinuing) return succeeded;
  const print = options.release ? printReleaseStatus : printStatus;
  return print(statusesOf(options), options.since) && succeeded;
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
  else if (!(await runAndReport(options))) return 1;
  return 0;
}

process.exitCode = await main(process.argv.slice(2)).catch((error) => {
  console.error(`error: ${error.message}`);
  return 1;
});
