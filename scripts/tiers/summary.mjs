// Prints the summary at the end of a test tier.
import { nameWithoutSet } from './version-sets.mjs';

export function printList(heading, items) {
  if (items.length > 0) console.log([`${heading}:`, ...items].join('\n  '));
}

/** Lists jobs with one line for each folder, such as `sync/ crashes, quorum`. The sets of programs are left out. */
export function compactNames(jobNames) {
  const names = jobNames.map(nameWithoutSet).toSorted();
  const folders = new Map();
  for (const name of new Set(names)) {
    const folder = name.slice(0, name.indexOf('/') + 1);
    const note = names.indexOf(name) === names.lastIndexOf(name) ? '' : ' (both sets)';
    folders.set(folder, [...(folders.get(folder) ?? []), name.slice(folder.length) + note]);
  }
  return [...folders].map(([folder, jobs]) => `${folder} ${jobs.join(', ')}`.trim());
}

const SKIP_HINT = `To run the skipped tests, work as root, and install their programs with ".ci/install" (for the long tier,
".ci/install --release"). See "Programs" in docs/develop/testing.md.`;

export const labelOf = ({ failed, skipped }) => (failed > 0 ? 'FAILED ' : skipped > 0 ? 'SKIPPED' : 'ok     ');

/**
 * Prints one line per step, the tests that need attention, and any further `lists` (heading to items).
 * The last line is `N passed, N failed`, with `, N skipped` if any were, unless `isPlainTotal`.
 * Returns the number of failures.
 */
export function printSummary(outcomes, { lists = {}, isPlainTotal = false } = {}) {
  const width = Math.max(0, ...outcomes.map(({ name }) => name.length));
  console.log('');
  for (const { name, passed, failed, skipped, wasStopped, seconds } of outcomes) {
    const notes = `${skipped > 0 ? `, ${skipped} skipped` : ''}${wasStopped ? ', stopped before it finished' : ''}`;
    const counts = `${passed} of ${passed + failed} in ${seconds.toFixed(1)} s${notes}`;
    console.log(`${labelOf({ failed, skipped })} ${name.padEnd(width)}  ${counts}`);
  }
  const all = (key) => outcomes.flatMap((outcome) => outcome[key]);
  printList('Failed', all('failures'));
  printList('Safety violations, which block a release', all('violations'));
  printList('Passed only on retry', all('retried'));
  for (const [heading, items] of Object.entries(lists)) printList(heading, items);
  const sum = (key) => all(key).reduce((total, count) => total + count, 0);
  printList(`Skipped (${sum('skipped')})`, all('skips'));
  if (sum('skipped') > 0) console.log(SKIP_HINT);
  const skips = sum('skipped') > 0 && !isPlainTotal ? `, ${sum('skipped')} skipped` : '';
  console.log(`${sum('passed')} passed, ${sum('failed')} failed${skips}`);
  return sum('failed');
}
