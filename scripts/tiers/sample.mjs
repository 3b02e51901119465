// Selects the cases that a long job runs, if its table takes too long to run for each release.
import { readFileSync } from 'node:fs';

/**
 * Returns one case in `every`. The minor version decides which, so `every` releases in a row run them all, and a failed job meets
 * the same cases again. KORNAK_TEST_ALL_CASES selects all.
 */
export function sampleOf(cases, every, shift = 0) {
  if (process.env.KORNAK_TEST_ALL_CASES !== undefined) return cases;
  const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const turn = (Number(version.split('.')[1]) + shift) % every;
  return cases.filter((_, index) => index % every === turn);
}
