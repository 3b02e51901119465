const LISTED_MAX = 5;
const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const;

/** Rounds down to the largest unit that fits at least twice. */
export function durationText(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['s', 1000];
  return `${Math.max(0, Math.floor(ms / size))} ${unit}`;
}

/** One summary for several problems. Undefined if there are none. */
export function listText(problems: readonly string[]): string | undefined {
  const more = problems.length > LISTED_MAX ? [`and ${problems.length - LISTED_MAX} more`] : [];
  return problems.length === 0 ? undefined : [...problems.slice(0, LISTED_MAX), ...more].join('; ');
}
