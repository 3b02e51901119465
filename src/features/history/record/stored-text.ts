// Reduces a statement to what may be stored. Texts from pg_stat_statements need this too: it keeps comments and utility statements
// as they were sent, and so it does any query whose entry was evicted while it ran.
import { withoutLiterals } from '../../../postgres/access/sql/without-literals.ts';
import { withShortLists } from '../shape.ts';

const QUERY = /^[( ]*(select|insert|update|delete|merge|with|values|table)\b/i;
const COMMAND =
  /^(abort|alter|analy[sz]e|begin|call|checkpoint|close|cluster|comment|commit|copy|create|deallocate|declare|discard|do|drop|end|execute|explain|fetch|grant|import|listen|load|lock|move|notify|prepare|reassign|refresh|reindex|release|repack|reset|revoke|rollback|savepoint|security label|set|show|start transaction|truncate|unlisten|vacuum)\b/i;
const OBJECT =
  /^(?:alter|create|drop|refresh|lock) (?:(?:or replace|unique|temp|temporary|unlogged) )*(database|domain|extension|foreign table|function|index|materialized view|policy|procedure|publication|role|schema|sequence|server|statistics|subscription|system|tablespace|table|trigger|type|user mapping|user|view)\b/i;
/** Without quoted names, which may contain a semicolon. */
const STATEMENT = /(?:"[^"]*"?|[^;"])+/g;

/** The marker that replaces the middle of a long text. */
const CUT = ' ... ';

/** A long text loses its middle, because generated queries start with many columns and differ at their end. */
export function storedText(sql: string, charsMax: number): string {
  const text = (withoutLiterals(sql).match(STATEMENT) ?? [])
    .map((statement) => statement.replaceAll(/\s+/g, ' ').trim())
    .map((statement) => (QUERY.test(statement) ? withShortLists(statement) : commandTag(statement)))
    .filter(Boolean)
    .join('; ');
  return text.length <= charsMax ? text : `${text.slice(0, charsMax / 2)}${CUT}${text.slice(-charsMax / 2)}`;
}

/** False for a utility statement, which has no plan. */
export function isQuery(text: string): boolean {
  return QUERY.test(text);
}

/** Whether a stored text has all of one query, and nothing else. */
export function isCompleteQuery(text: string): boolean {
  return QUERY.test(text) && !/(?<!\/\*,) \.\.\. |…|;/.test(text);
}

function commandTag(statement: string): string {
  return [COMMAND, OBJECT]
    .flatMap((pattern) => pattern.exec(statement)?.[1] ?? [])
    .join(' ')
    .toUpperCase();
}

/** SQL for a column with other databases' text. Unless ours is UTF-8, PostgreSQL would convert it, and fail on invalid bytes. */
export function sendable(column: string): string {
  return `case when getdatabaseencoding() = 'UTF8' then ${column} else regexp_replace(${column}, '[^[:ascii:]]', '?', 'g') end`;
}
