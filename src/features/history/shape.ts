// Recognizes the variants of one statement. PostgreSQL gives each number of rows in VALUES a query ID of its own, and before
// version 18 each length of a list too.
import { createHash } from 'node:crypto';

/** The marker for the rest of a list, as in PostgreSQL 18. */
const MORE = ' /*, ... */';
/** How much of a text is read. A longer one loses its end, and is then a variant only of others that are cut there too. */
export const SHAPE_CHARS = 100_000;

const VALUE = String.raw`(?:- ?)?(?:\$\d+|\?|null\b|true\b|false\b)(?: ?:: ?[\w."]+(?: \w+){0,3})?`;
const ITEM = String.raw`(?:${VALUE}|\( ?${VALUE}(?: ?, ?${VALUE})* ?\))`;
const ROW = String.raw`\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)`;
const LISTS = [
  new RegExp(String.raw`((?:\bin ?\(|\barray ?\[) ?${ITEM})(?: ?, ?${ITEM})+`, 'gi'),
  new RegExp(String.raw`(\bvalues ?${ROW})(?: ?, ?${ROW})+`, 'gi'),
];
/** The same condition again and again, which is how some ORMs look up a list of keys. */
const ALTERNATIVES = /(\([^()]*\))(?:or\1)+/gi;
const QUOTED_OR_COMMENT = /("[^"]*"|(?:'[^']*')+)|--[^\n\r]*|\/\*[^]*?(?:\*\/|$)/g;
const NAME_OR_VALUE = /("[^"]*")|(?:'[^']*')+|\$\d+|\b\d[\d.]*/g;

/** Keeps only the first item of each list of values. `text` has single spaces, and `$1` or `?` for each value. */
export function withShortLists(text: string, rest = MORE): string {
  return LISTS.reduce((result, list) => result.replaceAll(list, `$1${rest}`), text);
}

/** A hash that is the same for statements that differ only in values, comments, spaces and the lengths of lists. */
export function shapeOf(sql: string): string {
  const text = sql
    .replaceAll(QUOTED_OR_COMMENT, '$1 ')
    .replaceAll(NAME_OR_VALUE, '$1?')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/ ?([^\w ]) ?/g, '$1')
    .replaceAll(/^ |[ ;]$/g, '');
  const shape = withShortLists(text, '').replaceAll(ALTERNATIVES, '$1');
  return createHash('sha256').update(shape).digest('base64url').slice(0, 11);
}

const CHARS_PER_TURN = 200_000;

/** Adds `shape` to each row. It lets other work run in between, because the feature host also drives the proxies. */
export async function withShapes<Row>(
  rows: readonly Row[],
  textOf: (row: Row) => string,
): Promise<(Row & { readonly shape: string })[]> {
  const shaped: (Row & { readonly shape: string })[] = [];
  let chars = 0;
  for (const row of rows) {
    shaped.push({ ...row, shape: shapeOf(textOf(row)) });
    chars += textOf(row).length;
    if (chars < CHARS_PER_TURN) continue;
    chars = 0;
    await new Promise((resolve) => setImmediate(resolve));
  }
  return shaped;
}
