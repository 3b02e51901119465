// Reduces a statement to what may be stored. Texts from pg_stat_statements need this too: it keeps comments and utility statements
// as they were sent, and so it does any query whose entry was evicted while it ran.
import { isQuery, type Parsed, parsedPart } from '../../../postgres/access/sql/statement-kinds.ts';
import { withoutLiterals } from '../../../postgres/access/sql/without-literals.ts';
import { withShortLists } from '../shape.ts';

/** The marker that replaces the middle of a long text. */
const CUT = ' ... ';

/** A long text loses its middle, because generated queries start with many columns and differ at their end. */
export function storedText(sql: string, charsMax: number, parsed: Parsed): string {
  const text = withShortLists(parsedPart(withoutLiterals(sql), parsed));
  return text.length <= charsMax ? text : `${text.slice(0, charsMax / 2)}${CUT}${text.slice(-charsMax / 2)}`;
}

/** Whether a stored text has all of one query, and nothing else. */
export function isCompleteQuery(text: string): boolean {
  return isQuery(text) && !/(?<!\/\*,) \.\.\. |…|;/.test(text);
}

/** SQL for a column with other databases' text. Unless ours is UTF-8, PostgreSQL would convert it, and fail on invalid bytes. */
export function sendable(column: string): string {
  return `case when getdatabaseencoding() = 'UTF8' then ${column} else regexp_replace(${column}, '[^[:ascii:]]', '?', 'g') end`;
}
