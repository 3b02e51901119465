// pg_stat_statements: its state on one server, and the statements that it has recorded.
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { withoutLiterals } from '../../../postgres/access/sql/without-literals.ts';
import type { Query } from '../../feature.ts';
import type { QUERY_SORTS } from '../choices.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { IS_OWN } from '../../history/own-statements.ts';
import { grouped, rounded, sum, top } from '../../history/series.ts';
import { SHAPE_CHARS, withShapes, withShortLists } from '../../history/shape.ts';
import type { QueryRow, StatementsState, StatsData, StatsRequest } from './stats.ts';

const STATE = `
  with entry as (
    select setting, sourcefile from pg_file_settings where lower(name) = 'shared_preload_libraries' order by seqno desc limit 1)
  select exists (select from pg_available_extensions where name = 'pg_stat_statements') as is_available,
    exists (select from pg_settings where name = 'pg_stat_statements.max') as is_loaded,
    (select extnamespace::regnamespace::text from pg_extension where extname = 'pg_stat_statements') as schema,
    coalesce((select setting from entry), '') as preload,
    exists (select from entry where sourcefile like '%/postgresql.auto.conf') as is_set_by_alter_system,
    exists (select from pg_extension where extname = 'pg_stat_statements'
      and string_to_array(extversion, '.')::int[] >= '{1,8}') as has_exec_columns`;

export function statementsState(query: Query): Promise<StatementsState> {
  return selectRow(query, STATE);
}

export async function createStatementsExtension(query: Query): Promise<void> {
  // The session's search_path names no schema for new objects, and `public` may have been dropped.
  const [{ schema } = {}] = await query(`select coalesce(to_regnamespace('public')::text, 'pg_catalog') as schema`);
  await query(`create extension if not exists pg_stat_statements schema ${String(schema)}`);
}

const ORDERS = { mean: 'mean_ms', total: 'total_ms', calls: 'calls', rows: 'rows' } as const;
export const QUERY_CHARS_MAX = 4_000;
/** How much is read of all longer texts together, to find their variants. */
const LONG_TEXTS_CHARS = 8_000_000;

type Entry = Omit<QueryRow, 'mean_ms' | 'cache_hit_percent' | 'variants'> & Readonly<{ hit: number; read: number }>;

/** The variants of a statement are added up before the rows are chosen. */
export async function statementStats(
  query: Query,
  member: string,
  sort: (typeof QUERY_SORTS)[number],
  { limit, database, all }: StatsRequest,
): Promise<StatsData['queries']> {
  const state = await statementsState(query);
  if (!state.is_loaded || state.schema === null)
    throw new KornakError(MONITOR_ERRORS.statementsOff({ member, detail: whyOff(state) }));
  const time = (kind: string): string => `${kind}${state.has_exec_columns ? '_exec' : ''}_time as ${kind}_ms`;
  // Long texts get an equal part of the limit each.
  const select = `
    select queryid::text as query_id, datname as database, rolname as user, calls, ${time('total')}, ${time('max')}, rows,
      shared_blks_hit as hit, shared_blks_read as read, left(query, (select chars from room)) as query
    from recorded where not is_hidden`;
  const counted = `
    with recorded as materialized (
      select s.*, datname, rolname, not $2 and ${IS_OWN} as is_hidden
      from ${state.schema}.pg_stat_statements s left join pg_database d on d.oid = dbid left join pg_roles r on r.oid = userid
      where $1::text is null or datname = $1),
    room as (select least(${SHAPE_CHARS}, greatest(${QUERY_CHARS_MAX}, ${LONG_TEXTS_CHARS} / (count(*) + 1)))::int as chars
      from recorded where octet_length(query) > ${QUERY_CHARS_MAX})
    select (select count(*) from recorded where is_hidden) as own_count, ${jsonRows(select)} as rows`;
  const found = await selectRow<{ own_count: number; rows: readonly Entry[] }>(query, counted, [database ?? null, all]);
  const variants = grouped(await withShapes(found.rows, (row) => row.query ?? String(row.query_id)), (row) =>
    JSON.stringify([row.shape, row.database, row.user]),
  );
  const rows = top([...variants.values()].map(sumOf), (row) => row[ORDERS[sort]], limit);
  return { own_count: found.own_count, rows: rows.map(withShortText) };
}

function sumOf(entries: readonly [Entry, ...Entry[]]): QueryRow {
  const totalOf = (field: 'calls' | 'total_ms' | 'rows' | 'hit' | 'read'): number =>
    sum(entries.map((entry) => entry[field]));
  const busiest = entries.reduce((a, b) => (b.total_ms > a.total_ms ? b : a));
  const calls = totalOf('calls');
  const ms = totalOf('total_ms');
  const hit = totalOf('hit');
  const read = totalOf('read');
  return {
    query_id: busiest.query_id,
    database: busiest.database,
    user: busiest.user,
    calls,
    total_ms: rounded(ms),
    mean_ms: calls === 0 ? 0 : rounded(ms / calls),
    max_ms: rounded(entries.reduce((longest, entry) => Math.max(longest, entry.max_ms), 0)),
    rows: totalOf('rows'),
    cache_hit_percent: hit + read === 0 ? null : Math.round((1_000 * hit) / (hit + read)) / 10,
    query: busiest.query,
    variants: entries.length,
  };
}

function withShortText(row: QueryRow): QueryRow {
  return row.query === null || row.variants === 1 ? row : { ...row, query: withShortLists(withoutLiterals(row.query)) };
}

function whyOff({ is_loaded: isLoaded, preload }: StatementsState): string {
  if (isLoaded) return 'the extension has not been created';
  return preloads(preload) ? 'PostgreSQL must be restarted to load it' : 'it is not in shared_preload_libraries';
}

export function preloads(list: string): boolean {
  return list.split(',').some((name) => /(?:^|[\s"/])pg_stat_statements(?:\.so)?["\s]*$/.test(name));
}
