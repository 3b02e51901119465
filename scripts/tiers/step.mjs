// Runs one step of a test tier and counts its results.
// A step is `{ name, command, env?, isVitest?, logFile?, showsLog? }`.
import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const resultsDir = join(root, 'build/results');
const KILL_GRACE_MS = 20_000;
const CAUSE_LENGTH_MAX = 300;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

export const resultFile = ({ name }, extension) => join(resultsDir, `${name.replaceAll(/\W+/g, '-')}.${extension}`);

/** A step that counts as one test and passes if the command exits with 0. */
export const program = (name, ...command) => ({ name, command });

/** A step that runs vitest and counts its tests. */
export const vitest = (name, ...args) => ({ name, command: ['vitest', 'run', ...args], isVitest: true });

/** Makes vitest import the compiled modules, so dist/ must have been built before. See vitest.config.ts. */
export const onBuild = (step) => ({ ...step, env: { ...step.env, TEST_COMPILED_MODULES: '1' } });

/** Runs the step with the programs in `directory` first on PATH, if a directory is given. */
export const withPath = (directory, step) => (directory ? { ...step, path: directory } : step);

/**
 * Each step runs in its own session. With autogroups, Linux shares the CPU between sessions before it looks at `nice`.
 * It refuses an unprivileged change to an autogroup within 100 ms of any other.
 */
const LOWEST_PRIORITY = `group=/proc/self/autogroup
if [ -w $group ]; then echo 19 >$group || { sleep 0.2; echo 19 >$group; }; fi
exec nice -n 19 "$@"`;

/** Runs the step on the CPU time that other steps leave. */
export const atLowestPriority = (step) => ({ ...step, command: ['sh', '-c', LOWEST_PRIORITY, 'sh', ...step.command] });

function signalGroup(child, signal) {
  try {
    process.kill(-child.pid, signal);
  } catch {
    // The group has already exited.
  }
}

function environmentOf({ env, path }) {
  const directories = [path, join(root, 'node_modules/.bin'), process.env.PATH];
  return { ...process.env, ...env, PATH: directories.filter(Boolean).join(delimiter) };
}

/** Prints a log until its process has ended. With a pipe, a leftover server could keep the step from ending. */
function showLog(file, pid) {
  const tail = spawn('tail', ['-n', '+1', '-f', '-s', '0.1', `--pid=${pid}`, file], { stdio: ['ignore', 1, 2] });
  tail.on('error', (error) => console.error(`cannot show ${file}: ${error.message}`));
  return new Promise((resolve) => tail.on('close', resolve));
}

/** Finds the reports of test/support/violations.ts in a log or an error message. */
export function violationsIn(text) {
  return [...new Set(text.match(/(?<=SAFETY VIOLATION \()[a-z ]+(?=\))/g))];
}

const readLog = ({ logFile }) => (logFile === undefined ? '' : readFileSync(logFile, 'utf8'));

/** A stopped vitest writes no report, but its log marks each test that has failed. */
const logsFailedTest = (step) => step.isVitest === true && /^ × /m.test(stripVTControlCharacters(readLog(step)));

/** The command gets its own process group, so that the deadline and Ctrl-C also stop its children. */
function execute([file, ...args], step, deadlineMs) {
  return new Promise((resolve) => {
    const output = step.logFile === undefined ? 'inherit' : openSync(step.logFile, 'w');
    const env = environmentOf(step);
    const child = spawn(file, args, { cwd: root, env, stdio: ['ignore', output, output], detached: true });
    if (output !== 'inherit') closeSync(output);
    const shown = step.showsLog && child.pid !== undefined ? showLog(step.logFile, child.pid) : Promise.resolve();
    let wasStopped = false;
    let failedBeforeStop = false;
    let killTimer;
    const stop = (signal) => {
      if (!wasStopped) failedBeforeStop = logsFailedTest(step);
      wasStopped = true;
      signalGroup(child, signal);
      killTimer ??= setTimeout(() => signalGroup(child, 'SIGKILL'), KILL_GRACE_MS);
    };
    const deadlineTimer = setTimeout(stop, Math.max(0, deadlineMs - performance.now()), 'SIGTERM');
    for (const signal of STOP_SIGNALS) process.on(signal, stop);
    const finish = (status) => {
      clearTimeout(deadlineTimer);
      clearTimeout(killTimer);
      for (const signal of STOP_SIGNALS) process.off(signal, stop);
      resolve(shown.then(() => ({ succeeded: status === 0 && !wasStopped, wasStopped, failedBeforeStop })));
    };
    child.on('error', (error) => {
      console.error(`cannot run ${file}: ${error.message}`);
      finish(1);
    });
    child.on('exit', finish);
  });
}

function errorsOf({ name, message, assertionResults }) {
  const ofTests = assertionResults
    .filter(({ status }) => status === 'failed')
    .flatMap(({ fullName, failureMessages }) => [`${name}: ${fullName}`, ...failureMessages]);
  return message ? [name, message, ...ofTests] : ofTests;
}

/** Returns undefined if vitest ended before it had written the entire report. */
function readReport(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/** The first line of an error, and its innermost frame in a test file. A CI service may keep only the end of the output. */
function causeOf({ failureMessages: [error = ''] }) {
  const [message] = error.split('\n');
  const place = /[\w.-]+\.test\.ts:\d+/.exec(error)?.[0];
  return `\n    ${message.slice(0, CAUSE_LENGTH_MAX)}${place === undefined ? '' : ` (${place})`}`;
}

function countTests(reportFile, succeeded) {
  const report = readReport(reportFile);
  if (report === undefined) return { passed: 0, failed: 1 };
  const titlesOf = (matches, detailOf = () => '') =>
    report.testResults.flatMap(({ name, assertionResults }) =>
      assertionResults.filter(matches).map((test) => `${relative(root, name)}: ${test.fullName}${detailOf(test)}`),
    );
  return {
    passed: report.numPassedTests,
    // A file that cannot be loaded, or an error outside any test, fails the run without failing a test.
    failed: Math.max(Number(!succeeded), report.numFailedTests),
    skipped: report.numPendingTests + (report.numTodoTests ?? 0),
    failures: titlesOf(({ status }) => status === 'failed', causeOf),
    skips: titlesOf(({ status }) => ['skipped', 'pending', 'todo'].includes(status)),
    errors: report.testResults.flatMap(errorsOf).join('\n'),
    // vitest keeps the errors of earlier attempts on a test that passed in the end.
    retried: titlesOf(({ status, failureMessages }) => status === 'passed' && failureMessages.length > 0),
  };
}

/** `deadlineMs` is on the clock of `performance.now()`. */
export async function runStep(step, deadlineMs) {
  const startedMs = performance.now();
  const reportFile = resultFile(step, 'json');
  mkdirSync(resultsDir, { recursive: true });
  rmSync(reportFile, { force: true });
  // The verbose reporter prints each test as it ends, so the log of a stopped job shows how far it got.
  const style = step.logFile === undefined ? 'default' : 'verbose';
  const reporters = step.isVitest ? [`--reporter=${style}`, '--reporter=json', `--outputFile.json=${reportFile}`] : [];
  const { succeeded, ...stop } = await execute([...step.command, ...reporters], step, deadlineMs);
  const counts = step.isVitest
    ? countTests(reportFile, succeeded)
    : { passed: Number(succeeded), failed: Number(!succeeded) };
  const seconds = (performance.now() - startedMs) / 1000;
  const log = step.logFile === undefined ? (counts.errors ?? '') : readLog(step);
  const violations = violationsIn(log);
  // A reported violation fails the step whatever its exit code.
  const failed = Math.max(counts.failed, Number(violations.length > 0));
  const defaults = { skipped: 0, failures: [], skips: [], retried: [] };
  return { name: step.name, ...defaults, ...counts, ...stop, failed, log, violations, seconds };
}

/** Returns a function that tells whether a signal to stop has arrived since this call. */
export function watchForInterrupt() {
  let isInterrupted = false;
  for (const signal of STOP_SIGNALS) process.on(signal, () => (isInterrupted = true));
  return () => isInterrupted;
}
