/** Maximum number of findings of one kind that are listed individually. */
export const NAMED_MAX = 10;

/** The first few lines, followed by one that counts the rest. */
export function firstFew(lines: readonly string[], more: (count: number) => string): readonly string[] {
  const left = lines.length - NAMED_MAX;
  return left > 0 ? [...lines.slice(0, NAMED_MAX), more(left)] : lines;
}
