// Decides which of the ledger's results count for HEAD, and prints them.
import { git, readLedger } from './ledger.mjs';

/** A stopped run, or a pass of only some tests, neither proves a job nor replaces its earlier result. */
const CONCLUSIVE = ['passed', 'failed', 'skipped'];

/** A commit that was rebased unchanged counts as part of HEAD. Returns undefined for a commit that git lacks. */
function positionOf(commit, since) {
  const counts = commit && git('rev-list', '--count', '--left-right', '--cherry-pick', `${commit}...HEAD`);
  if (!counts) return undefined;
  const [ahead, behind] = counts.split('\t').map(Number);
  return { ahead, behind, isRecent: git('merge-base', '--is-ancestor', since, commit) !== undefined };
}

/** Returns each job with its state, and with the entry that decides it, or else its last one. */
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
  return jobs.map((job) => {
    const entries = ledger.filter((entry) => entry.job === job.name);
    const deciding = entries.findLast(counts);
    const entry = deciding ?? entries.at(-1);
    return { job, state: deciding?.outcome ?? 'not run', entry, position: entry && locate(entry) };
  });
}

function distanceText(position) {
  if (position === undefined) return 'unknown';
  const sides = ['behind', 'ahead'].filter((side) => position[side] > 0);
  return sides.map((side) => `${position[side]} ${side}`).join(', ') || '0';
}

function cellsOf({ job, state, entry, position }) {
  if (entry === undefined) return [job.name, state];
  const { outcome, commit = 'none', dirty, passed, failed, skipped, seconds } = entry;
  const tests = `${passed}/${passed + failed + skipped}`;
  const code = `${commit.slice(0, 8)}${dirty ? '-dirty' : ''}`;
  return [job.name, state, outcome, code, distanceText(position), tests, String(skipped), String(seconds)];
}

/** Returns true if every job has passed. */
export function printStatus(statuses) {
  const heading = ['JOB', 'STATE', 'LAST RESULT', 'COMMIT', 'FROM HEAD', 'PASSED', 'SKIPPED', 'SECONDS'];
  const rows = [heading, ...statuses.map(cellsOf)];
  const widths = heading.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column])).join('  '));
  for (const line of lines) console.log(line.trimEnd());
  const count = (wanted) => statuses.filter(({ state }) => state === wanted).length;
  console.log(`Jobs: ${[...CONCLUSIVE, 'not run'].map((state) => `${count(state)} ${state}`).join(', ')}`);
  return count('passed') === statuses.length;
}
