// Names the commands in a client's request. In text that PostgreSQL has not parsed, a badly quoted value looks like a name, so only
// words from a fixed list may be shown of it.

const COMMAND =
  /^[( ]*(select|insert|update|delete|merge|with|values|table|abort|alter|analy[sz]e|begin|call|checkpoint|close|cluster|comment|commit|copy|create|deallocate|declare|discard|do|drop|end|execute|explain|fetch|grant|import|listen|load|lock|move|notify|prepare|reassign|refresh|reindex|release|repack|reset|revoke|rollback|savepoint|security label|set|show|start transaction|truncate|unlisten|vacuum)\b/i;
const QUERY = /^[( ]*(select|insert|update|delete|merge|with|values|table)\b/i;
const OBJECT =
  /^(?:alter|create|drop|refresh|lock) (?:(?:or replace|unique|temp|temporary|unlogged) )*(database|domain|extension|foreign table|function|index|materialized view|policy|procedure|publication|role|schema|sequence|server|statistics|subscription|system|tablespace|table|trigger|type|user mapping|user|view)\b/i;
/** Without quoted names, which may contain a semicolon. */
const STATEMENT = /(?:"[^"]*"?|[^;"])+/g;

/** Which statements of a request PostgreSQL is known to have parsed, including the lookup of their names. */
export const PARSED = ['all', 'first', 'none'] as const;
export type Parsed = (typeof PARSED)[number];

/** False for a utility statement, which has no plan. */
export function isQuery(text: string): boolean {
  return QUERY.test(text);
}

/** Keeps the parsed queries, and of every other statement only its command, such as `ALTER TABLE`. `text` is from `withoutLiterals`. */
export function parsedPart(text: string, parsed: Parsed): string {
  const count = { all: Infinity, first: 1, none: 0 }[parsed];
  return (text.match(STATEMENT) ?? [])
    .map((statement) => statement.trim())
    .map((statement, index) => (index < count && isQuery(statement) ? statement : commandTag(statement)))
    .filter(Boolean)
    .join('; ');
}

function commandTag(statement: string): string {
  return [COMMAND, OBJECT]
    .flatMap((pattern) => pattern.exec(statement)?.[1] ?? [])
    .join(' ')
    .toUpperCase();
}

/**
 * SQL for `Parsed`, from the row of pg_stat_activity with this alias. A statement gets its query ID when it has been parsed, and only a
 * running one waits for a row. PostgreSQL parses each statement of a request just before it runs, and does not show which one that is.
 */
export function parsedSql(alias: string): string {
  return `case when ${alias}.state = 'idle in transaction' then 'all'
    when to_jsonb(${alias}) ->> 'query_id' is not null
      or ${alias}.wait_event in ('transactionid', 'tuple', 'advisory', 'SyncRep', 'PgSleep') then 'first' else 'none' end`;
}
