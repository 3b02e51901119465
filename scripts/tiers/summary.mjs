// Prints the summary at the end of a test tier.

function printList(heading, items) {
  if (items.length > 0) console.log([`${heading}:`, ...items].join('\n  '));
}

export const labelOf = ({ failed, skipped }) => (failed > 0 ? 'FAILED ' : skipped > 0 ? 'SKIPPED' : 'ok     ');

/**
 * Prints one line per step, the tests that need attention, and any further `lists` (heading to items).
 * The last line is always `N passed, N failed`. Returns the number of failures.
 */
export function printSummary(outcomes, lists = {}) {
  const width = Math.max(0, ...outcomes.map(({ name }) => name.length));
  console.log('');
  for (const { name, passed, failed, skipped, wasStopped, seconds } of outcomes) {
    const notes = `${skipped > 0 ? `, ${skipped} skipped` : ''}${wasStopped ? ', stopped before it finished' : ''}`;
    const counts = `${passed} of ${passed + failed} in ${seconds.toFixed(1)} s${notes}`;
    console.log(`${labelOf({ failed, skipped })} ${name.padEnd(width)}  ${counts}`);
  }
  const all = (key) => outcomes.flatMap((outcome) => outcome[key]);
  printList('Failed', all('failures'));
  printList('Passed only on retry', all('retried'));
  for (const [heading, items] of Object.entries(lists)) printList(heading, items);
  const sum = (key) => all(key).reduce((total, count) => total + count, 0);
  console.log(`${sum('passed')} passed, ${sum('failed')} failed`);
  return sum('failed');
}
