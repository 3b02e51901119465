import { ownVersion } from '../../src/client/own-version.ts';

/**
 * Returns one case in `every`, for a table that takes too long to run for each release. The minor version decides which, so
 * `every` releases in a row run them all, and a failed job meets the same cases again. KORNAK_TEST_ALL_CASES selects all.
 */
export function sampleOf<Case>(cases: readonly Case[], every: number, shift = 0): readonly Case[] {
  if (process.env['KORNAK_TEST_ALL_CASES'] !== undefined) return cases;
  const turn = (Number(ownVersion().split('.')[1]) + shift) % every;
  return cases.filter((_, index) => index % every === turn);
}
