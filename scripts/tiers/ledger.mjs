// The record of test results: one line of JSON for each run of a job. All worktrees of a clone share it.
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { git, hasCodeOfHead, isDirty } from './checkout.mjs';
import { resultsDir, root } from './step.mjs';

const VERSION = 1;

const ledgerFile = () => resolve(root, git('rev-parse', '--git-common-dir') ?? resultsDir, 'kornak-test-results.jsonl');

/** Where a failed run's log is kept. It outlives later runs, and the worktree. */
export const keptLogOf = ({ id }) => join(dirname(ledgerFile()), 'kornak-test-failures', `${id}.log`);

/** Call this before the job starts, because the checkout can change while it runs. */
export function startOfRun() {
  return {
    started: new Date().toISOString(),
    commit: git('rev-parse', 'HEAD'),
    dirty: isDirty(),
  };
}

/** Marks a run as dirty if the code has changed since its start. */
export function endOfRun(start) {
  return { ...start, dirty: start.dirty || isDirty() || !hasCodeOfHead(start.commit) };
}

function outcomeOf({ passed, failed, skipped, isPartial, isUnfinished, failedBeforeStop, violations }) {
  if (violations.length > 0 || failedBeforeStop) return 'failed';
  if (isUnfinished) return 'stopped';
  if (failed > 0) return 'failed';
  if (isPartial) return 'partial';
  return skipped > 0 || passed === 0 ? 'skipped' : 'passed';
}

/** `isPartial` means that only some of the job's tests were selected. */
export function record(start, result) {
  const { name: job, passed, failed, skipped, isPartial: partial = false } = result;
  const counts = { passed, failed, skipped, seconds: Math.round(result.seconds) };
  const outcome = outcomeOf(result);
  const failure = outcome === 'failed' ? { id: randomUUID().slice(0, 8), violations: result.violations } : undefined;
  const retried = result.retried?.length > 0 ? result.retried : undefined;
  const entry = { version: VERSION, job, ...start, partial, outcome, ...counts, retried, ...failure };
  const file = ledgerFile();
  try {
    mkdirSync(dirname(file), { recursive: true });
    // The newline comes first, so that a line that a full disk cut short does not damage the next one.
    appendFileSync(file, `\n${JSON.stringify(entry)}`);
    if (failure === undefined) return;
    mkdirSync(dirname(keptLogOf(failure)), { recursive: true });
    writeFileSync(keptLogOf(failure), result.log);
  } catch (error) {
    console.error(`warning: cannot record the result of ${job}: ${error.message}`);
  }
}

/** Returns the entries, oldest first. */
export function readLedger() {
  const file = ledgerFile();
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.flatMap((line, index) => {
    try {
      return line === '' ? [] : [JSON.parse(line)].filter(({ version }) => version === VERSION);
    } catch {
      console.error(`warning: ignoring the damaged line ${index + 1} of ${file}`);
      return [];
    }
  });
}
