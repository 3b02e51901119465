const LISTED_MAX = 5;

/** One summary for several problems. Undefined if there are none. */
export function listText(problems: readonly string[]): string | undefined {
  const more = problems.length > LISTED_MAX ? [`and ${problems.length - LISTED_MAX} more`] : [];
  return problems.length === 0 ? undefined : [...problems.slice(0, LISTED_MAX), ...more].join('; ');
}
