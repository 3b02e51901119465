// How much the property tests do. `npm run check` makes short runs from a fixed seed, so its result is repeatable.
// The long tier sets KORNAK_TEST_LONG and makes longer runs, for which fast-check picks a seed and prints it on failure.
const IS_LONG = process.env['KORNAK_TEST_LONG'] !== undefined;
const LONG_FACTOR = 10;

/** The number of cases to try, given the number for a short run. */
export const cases = (short: number): number => (IS_LONG ? short * LONG_FACTOR : short);

/** Parameters for `fc.assert`. */
export const runs = (short = 100): { numRuns: number; seed?: number } =>
  IS_LONG ? { numRuns: cases(short) } : { numRuns: short, seed: 1 };
