// Decides which recorded results count for HEAD, and prints them.
import { git, hasCodeOfHead, isAncestor, isInHistory, perCommit } from './checkout.mjs';
import { codeText, failureText, isFixedIn, isViolation, openViolations, violationText } from './failures.mjs';
import { byStart } from './last-passes.mjs';
import { releaseJobNames } from './long-jobs.mjs';
import { compactNames, printList } from './summary.mjs';
import { nameWithoutSet } from './version-sets.mjs';

/** A stopped run, or a pass of only some tests, neither proves a job nor replaces its earlier result. */
const CONCLUSIVE = ['passed', 'failed', 'skipped'];

export const hasPassed = ({ state }) => state === 'passed';

/**
 * Returns each job with its state, the entry that decides it or else its last one, and its failures with either set.
 * Results count if they are of HEAD's code, or of a commit in its history from `since` on.
 */
export function statusOf(jobs, history, since) {
  const isRecent = perCommit(
    (commit) => hasCodeOfHead(commit) || (since !== undefined && isInHistory(commit) && isAncestor(since, commit)),
  );
  const counts = (entry) => CONCLUSIVE.includes(entry.outcome) && !entry.dirty && isRecent(entry.commit);
  const failed = history.filter((entry) => entry.outcome === 'failed' && counts(entry));
  return jobs.map((job) => {
    const entries = history.filter((entry) => entry.job === job.name);
    const violations = entries.filter(isViolation);
    // After a violation, a pass proves nothing unless the code has the fix.
    const hasFixes = ({ commit }) => violations.every((violation) => isFixedIn(commit, violation));
    const deciding = entries.findLast((entry) => counts(entry) && (entry.outcome !== 'passed' || hasFixes(entry)));
    const failures = failed.filter((entry) => nameWithoutSet(entry.job) === nameWithoutSet(job.name));
    return { job, state: deciding?.outcome ?? 'not run', entry: deciding ?? entries.at(-1), failures };
  });
}

function cellsOf({ job, state, entry }) {
  const { outcome, passed, failed, skipped, seconds } = entry;
  const tests = passed === undefined ? '-' : `${passed}/${passed + failed + skipped}`;
  return [job.name, state, outcome, codeText(entry), tests, String(seconds)];
}

function printTable(statuses) {
  if (statuses.length === 0) return;
  const heading = ['JOB', 'STATE', 'LAST RESULT', 'COMMIT', 'PASSED', 'SECONDS'];
  const rows = [heading, ...statuses.map(cellsOf)];
  const widths = heading.map((_, column) => Math.max(...rows.map((row) => row[column].length)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column])).join('  '));
  for (const line of lines) console.log(line.trimEnd());
}

/** Returns true if every job has passed, and no violation blocks a release. */
function printResults(statuses) {
  printTable(statuses.filter(({ entry }) => entry !== undefined));
  const failures = new Set(statuses.flatMap((status) => status.failures));
  printList('Failed runs, including those of jobs that passed later', [...failures].map(failureText));
  const retried = statuses.flatMap(({ entry }) => entry?.retried ?? []);
  printList('Passed only on retry', retried);
  printList('Not passed', compactNames(statuses.filter((status) => !hasPassed(status)).map(({ job }) => job.name)));
  const violations = openViolations();
  printList('A release is blocked by', violations.map(violationText));
  return statuses.every(hasPassed) && violations.length === 0;
}

const shortHash = (commit) => git('rev-parse', '--short=8', `${commit}^{commit}`) ?? 'uncommitted code';

function countsText(statuses) {
  const count = (wanted) => statuses.filter(({ state }) => state === wanted).length;
  const rest = ['failed', 'skipped', 'not run'].filter(count).map((state) => `, ${count(state)} ${state}`);
  return `${count('passed')} of ${statuses.length} jobs passed${rest.join('')}`;
}

/** The time in which at least one of these runs was in progress. */
function minutesOf(entries) {
  let totalMs = 0;
  let endMs = 0;
  for (const { started, seconds } of entries.toSorted(byStart)) {
    const fromMs = Math.max(endMs, Date.parse(started));
    endMs = Math.max(endMs, Date.parse(started) + seconds * 1000);
    totalMs += endMs - fromMs;
  }
  return totalMs / 60_000;
}

/** Returns true if every job has passed, and no violation blocks a release. */
export function printStatus(statuses, since) {
  const isComplete = printResults(statuses);
  const checked = releaseJobNames();
  const others = statuses.filter(({ job }) => !checked.has(job.name));
  const period = since === undefined ? `On ${shortHash('HEAD')}` : `Since ${shortHash(since)}`;
  console.log(`${period}: ${countsText(statuses)}`);
  if (others.length > 0 && others.length < statuses.length)
    console.log(`Outside the release check: ${countsText(others)}`);
  return isComplete;
}

/** Returns true if the release check has passed. Its minutes add up all the calls that it took. */
export function printReleaseStatus(statuses) {
  const isComplete = printResults(statuses);
  const minutes = minutesOf(statuses.filter(({ state }) => state !== 'not run').map(({ entry }) => entry));
  const verdict = `The release check has ${isComplete ? 'passed' : 'NOT passed'} on ${shortHash('HEAD')}`;
  console.log(`${verdict}: ${countsText(statuses)}, in ${minutes.toFixed(1)} minutes`);
  return isComplete;
}
