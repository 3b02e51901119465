// Runs `npm run test:long`: the selected jobs within an optional time budget, or shows their recorded results.
import { parseArgs } from 'node:util';
import { endOfRun, git, readLedger, record, startOfRun } from './tiers/ledger.mjs';
import { longJobs } from './tiers/long-jobs.mjs';
import { printStatus, statusOf } from './tiers/status.mjs';
import { atLowestPriority, program, resultFile, runStep, watchForInterrupt } from './tiers/step.mjs';
import { labelOf, printSummary } from './tiers/summary.mjs';

const USAGE = `usage: npm run test:long -- [FILTER...] [OPTION...]

  FILTER          select only the jobs whose name contains one of these texts
  --except TEXT   leave out the jobs whose name contains TEXT; can be repeated
  --shard I/N     select every Nth job, starting at the Ith, to share the tier among N machines
  --release       add "npm test -- --all", and run the jobs that have not passed on HEAD
  --since COMMIT  run the jobs that have not passed on COMMIT or later
  --allow-dirty   also count results of code with changes that HEAD lacks
  --swap          exchange the jobs of Debian 12's and Debian 13's programs
  --debian 12|13  use only that set of programs, and leave out the jobs that need the other
  --workers N     if N is 2 or more, run N jobs and one simulation at a time, with output only in build/results
  --minutes N     stop after N minutes and list the jobs that did not finish
  --status        print the recorded results; exit with 1 unless all have passed and nothing blocks a release
  --list          print the names of the selected jobs`;

const ofType = (type, ...names) => Object.fromEntries(names.map((name) => [name, { type }]));
const OPTIONS = {
  ...ofType('string', 'since', 'workers', 'minutes', 'debian', 'shard'),
  ...ofType('boolean', 'release', 'swap', 'allow-dirty', 'status', 'list', 'help'),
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

function shardOf(jobs, shard = '1/1') {
  const [, index, count] = (/^(\d+)\/(\d+)$/.exec(shard) ?? []).map(Number);
  if (!(index >= 1 && index <= count && count <= jobs.length))
    throw new Error(`--shard must be I/N, with 1 <= I <= N <= ${jobs.length}, not "${shard}"`);
  return jobs.filter((_, position) => position % count === index - 1);
}

function versionChoice({ swap, debian }) {
  if (debian === undefined) return { swap };
  if (!['12', '13'].includes(debian)) throw new Error(`--debian must be 12 or 13, not "${debian}"`);
  if (swap) throw new Error('--swap cannot be combined with --debian');
  console.error(`warning: only Debian ${debian}'s programs are selected; a release needs both sets`);
  return { debian: Number(debian) };
}

function parseOptions(args) {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { minutes = 'Infinity', workers = '1', since, release } = values;
  if (!(Number(minutes) > 0)) throw new Error(`--minutes must be a positive number, not "${minutes}"`);
  if (!/^[1-9]\d?$/.test(workers)) throw new Error(`--workers must be an integer from 1 to 99, not "${workers}"`);
  if (since !== undefined && git('merge-base', '--is-ancestor', since, 'HEAD') === undefined)
    throw new Error(`--since must be a commit in the history of HEAD, not "${since}"`);
  const selected = selectJobs(longJobs({ release, ...versionChoice(values) }), positionals, values.except);
  return {
    ...values,
    jobs: shardOf(selected, values.shard),
    budgetMs: Number(minutes) * 60_000,
    workers: Number(workers),
    allowDirty: values['allow-dirty'],
    isContinuing: release === true || since !== undefined,
  };
}

/** Short runs must make progress, so a job that has just had its turn goes to the end. */
function queueOf(options) {
  if (options.isContinuing)
    return statusOf(options.jobs, options)
      .filter(({ state }) => state !== 'passed')
      .toSorted((a, b) => Number(a.state !== 'not run') - Number(b.state !== 'not run'))
      .map(({ job }) => job);
  const history = readLedger().map(({ job }) => job);
  return options.jobs.toSorted((a, b) => history.lastIndexOf(a.name) - history.lastIndexOf(b.name));
}

/** The serial jobs start when the other two queues have ended. */
function splitQueue(jobs, workers) {
  if (workers === 1) return { parallel: [], background: [], serial: [...jobs] };
  return {
    parallel: jobs.filter((job) => !job.runsAlone && !job.runsInBackground),
    background: jobs.filter((job) => job.runsInBackground).map(atLowestPriority),
    serial: jobs.filter((job) => job.runsAlone),
  };
}

async function runJob(job, { start, endMs, isQuiet }) {
  const logFile = resultFile(job, 'log');
  console.log(`── ${job.name}`);
  const started = new Date().toISOString();
  const limitMs = performance.now() + JOB_MS_MAX;
  const env = { ...job.env, KORNAK_TEST_JOB: job.name };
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
  if (start.dirty) console.error('warning: the code is not committed, so its results count only with --allow-dirty');
  const build = await runStep(program('build', 'npm', 'run', '--silent', 'build'), performance.now() + JOB_MS_MAX);
  if (build.failed > 0) return printSummary([build]) === 0;
  const endMs = performance.now() + budgetMs;
  const results = [];
  const isOver = () => isInterrupted() || performance.now() >= endMs || results.some((it) => it.isUnfinished);
  const work = async (queue) => {
    while (queue.length > 0 && !isOver())
      results.push(await runJob(queue.shift(), { start, endMs, isQuiet: workers > 1 }));
  };
  const { parallel, background, serial } = splitQueue(jobs, workers);
  await Promise.all([...Array.from({ length: workers }, () => work(parallel)), work(background)]);
  await work(serial);
  const finished = results.filter(({ isUnfinished }) => !isUnfinished);
  const lists = {
    'Stopped before it finished': results.filter(({ isUnfinished }) => isUnfinished).map(({ name }) => name),
    'Not started': [...parallel, ...background, ...serial].map(({ name }) => name),
  };
  const failed = printSummary(finished, { lists });
  return failed === 0 && finished.every(({ passed, skipped }) => passed > 0 && skipped === 0) && !isInterrupted();
}

async function runAndReport(options) {
  const queue = options.status ? [] : queueOf(options);
  const succeeded = queue.length === 0 || (await runJobs(queue, options));
  if (!options.status && !options.isContinuing) return succeeded;
  return printStatus(statusOf(options.jobs, options)) && succeeded;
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

process.exitCode = await main(process.argv.slice(2));
