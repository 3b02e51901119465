// Decides which of the ledger's results count for HEAD, and prints them.
import { codeText, failureText, isFixedIn, isViolation, openViolations, violationText } from './failures.mjs';
import { git, readLedger } from './ledger.mjs';
import { printList } from './summary.mjs';
import { nameWithoutSet } from './version-sets.mjs';

/** A stopped run, or a pass of only some tests, neither proves a job nor replaces its earlier result. */
const CONCLUSIVE = ['passed', 'failed', 'skipped'];

/** A commit that was rebased unchanged counts as part of HEAD. Returns undefined for a commit that git lacks. */
function positionOf(commit, since) {
  const counts = commit && git('rev-list', '--count', '--left-right', '--cherry-pick', `${commit}...HEAD`);
  if (!counts) return undefined;
  const [ahead, behind] = counts.split('\t').map(Number);
  return { ahead, behind, isRecent: git('merge-base', '--is-ancestor', since, commit) !== undefined };
}

/** Returns each job with its state, the entry that decides it or else its last one, and its failures with either set. */
export function statusOf(jobs, { since = 'HEAD', allowDirty = false }) {
  const ledger = readLedger();
  const positions = new Map();
  const locate = ({ commit }) => {
    if (!positions.has(commit)) positions.set(commit, positionOf(commit, since));
    return positions.get(commit);
  };
  const counts = (entry) =>
    CONCLUSIVE.includes(entry.outcome) &&
    locate(entry)?.isRecent &&
    (allowDirty || (!entry.dirty && locate(entry).ahead === 0));
  const failed = ledger.filter((entry) => entry.outcome === 'failed' && counts(entry));
  return jobs.map((job) => {
    const entries = ledger.filter((entry) => entry.job === job.name);
    const violations = entries.filter(isViolation);
    // After a violation, a pass proves nothing unless the code has the fix.
    const hasFixes = ({ commit }) => violations.every((violation) => isFixedIn(commit, violation));
    const deciding = entries.findLast((entry) => counts(entry) && (entry.outcome !== 'passed' || hasFixes(entry)));
    const failures = failed.filter((entry) => nameWithoutSet(entry.job) === nameWithoutSet(job.name));
    const entry = deciding ?? entries.at(-1);
    return { job, state: deciding?.outcome ?? 'not run', entry, position: entry && locate(entry), failures };
  });
}

function distanceText(position) {
  if (position === undefined) return 'unknown';
  const sides = ['behind', 'ahead'].filter((side) => position[side] > 0);
  return sides.map((side) => `${position[side]} ${side}`).join(', ') || '0';
}

function cellsOf({ job, state, entry, position }) {
  if (entry === undefined) return [job.name, state];
  const { outcome, passed, failed, skipped, seconds } = entry;
  const tests = `${passed}/${passed + failed + skipped}`;
  return [job.name, state, outcome, codeText(entry), distanceText(position), tests, String(skipped), String(seconds)];
}

/** Returns true if every job has passed, and no violation blocks a release. */
export function printStatus(statuses) {
  const heading = ['JOB', 'STATE', 'LAST RESULT', 'COMMIT', 'FROM HEAD', 'PASSED', 'SKIPPED', 'SECONDS'];
  const rows = [heading, ...statuses.map(cellsOf)];
  const widths = heading.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column])).join('  '));
  for (const line of lines) console.log(line.trimEnd());
  const failures = new Set(statuses.flatMap((status) => status.failures));
  printList('Failed runs, including those of jobs that passed later', [...failures].map(failureText));
  const retried = statuses.flatMap(({ entry }) => entry?.retried ?? []);
  printList('Passed only on retry', retried);
  const violations = openViolations();
  printList('A release is blocked by', violations.map(violationText));
  const count = (wanted) => statuses.filter(({ state }) => state === wanted).length;
  console.log(`Jobs: ${[...CONCLUSIVE, 'not run'].map((state) => `${count(state)} ${state}`).join(', ')}`);
  return count('passed') === statuses.length && violations.length === 0;
}
