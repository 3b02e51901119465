// Reads every duration on the command line.
import { MINUTE_MS, DAY_MS } from '../core/basics/magnitudes.ts';
import { durationMsFromText } from '../core/settings/quantity.ts';

const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, MINUTE_MS],
  [/^(h|hrs?|hours?)$/, 60 * MINUTE_MS],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
];
const AMOUNT = /(\d+(?:\.\d+)?|an? )\s*([a-z]+)(?:\s+and\s+|[\s,]*)/gy;

/** Accepts what a setting does, including a plain number of seconds, and what `amountsMs` does. */
export function parseTypedDuration(typed: string): number | undefined {
  return durationMsFromText(typed) ?? amountsMs(typed);
}

/** Amounts with units, such as `5m`, `1h30m` or `an hour and 5 minutes`. */
export function amountsMs(typed: string): number | undefined {
  const amounts = typed.trim().toLowerCase();
  const found = [...amounts.matchAll(AMOUNT)];
  const totalMs = found.reduce((sum, [, count = '', unit = '']) => {
    const unitMs = UNITS.find(([name]) => name.test(unit))?.[1] ?? Number.NaN;
    return sum + (count.startsWith('a') ? 1 : Number(count)) * unitMs;
  }, 0);
  const isComplete = amounts !== '' && found.map(([all]) => all).join('') === amounts;
  return isComplete && totalMs < 36_500 * DAY_MS ? Math.round(totalMs) : undefined;
}
