// Shortens long lists for messages.

/** How many items a message names, unless it has a limit of its own. */
export const NAMED_MAX = 10;

/** The first few items, followed by one that counts the rest, such as "and 3 more gaps" if `what` is "gaps". */
export function firstFew(items: readonly string[], max = NAMED_MAX, what = ''): readonly string[] {
  const left = items.length - max;
  return left > 0 ? [...items.slice(0, max), `and ${left} more ${what}`.trimEnd()] : items;
}

/** Such as "a, b and 3 more". `total` is for a list that is already shortened. */
export function namesText(names: readonly string[], max = NAMED_MAX, total = names.length): string {
  const named = names.slice(0, max);
  return named.join(', ') + (total > named.length ? ` and ${total - named.length} more` : '');
}
