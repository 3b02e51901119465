// Tells the user about the search paths that functions get. Each text starts in lower case, and has no full stop. Pure.
import { groupedBy, ifAny } from '../lists.ts';
import type { FixedPath, Guess } from './path-guesses.ts';
import { resetStatement } from './search-path.ts';

/** More functions with one name belong to tenants, and the first one stands for all. */
const NAMESAKES_MAX = 10;

/** Like `ifAny`, but it leaves out no function's name. */
export function aboutFunctions<T extends FixedPath>(
  functions: readonly T[],
  describe: (list: string) => string,
  textOf: (each: T) => string = ({ name }) => name,
): readonly string[] {
  const items = [...groupedBy(functions, ({ bareName }) => bareName).values()].flatMap((namesakes) =>
    namesakes.length <= NAMESAKES_MAX
      ? namesakes.map(textOf)
      : namesakes.slice(0, 1).map((first) => `${textOf(first)} and ${namesakes.length - 1} more of that name`),
  );
  return items.length === 0 ? [] : [describe(items.join(', '))];
}

export function lastingNotes(lasting: readonly FixedPath[]): readonly string[] {
  const [first] = lasting;
  if (first === undefined) return [];
  const others = lasting.length > 1 ? ', and likewise for the others' : '';
  return aboutFunctions(
    lasting,
    (list) =>
      `these functions get a fixed search_path, because PostgreSQL also runs them without the session's: ${list}; ` +
      `queries that call them may be slower; once a function qualifies all of its names, run: ${resetStatement(first)}${others}`,
  );
}

export function guessNotes(guesses: readonly Guess[]): readonly string[] {
  return aboutFunctions(
    guesses,
    (list) =>
      `the search_path of these functions is a guess, so their results may differ from the original's: ${list}; ` +
      'check the generated columns, indexes and materialized views that use them',
    ({ name, path, ambiguous, callers }) => {
      const names = ambiguous.map((each) => `"${each.replace(/\($/, '')}"`);
      const reasons = [
        ...ifAny(names, (list) => `several schemas have ${list}`),
        ...ifAny(callers, (list) => `it is also called under the path of ${list}`),
      ];
      return `${name} (the guess is ${path}, but ${reasons.join(', and ')})`;
    },
  );
}
