// pg_stat_statements: its state on one server, and the statements that it has recorded.
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Query } from '../../feature.ts';
import type { QUERY_SORTS } from '../choices.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { IS_OWN } from '../../history/own-statements.ts';
import type { StatementsState, StatsData, StatsRequest } from './stats.ts';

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
const QUERY_CHARS_MAX = 4_000;

export async function statementStats(
  query: Query,
  member: string,
  sort: (typeof QUERY_SORTS)[number],
  { limit, database, all }: StatsRequest,
): Promise<StatsData['queries']> {
  const state = await statementsState(query);
  if (!state.is_loaded || state.schema === null)
    throw new KornakError(MONITOR_ERRORS.statementsOff({ member, detail: whyOff(state) }));
  const time = (kind: string): string =>
    `round(${kind}${state.has_exec_columns ? '_exec' : ''}_time::numeric, 3) as ${kind}_ms`;
  const select = `
    select queryid::text as query_id, datname as database, rolname as user, calls,
      ${time('total')}, ${time('mean')}, ${time('max')}, rows,
      round(100.0 * shared_blks_hit / nullif(shared_blks_hit + shared_blks_read, 0), 1) as cache_hit_percent,
      left(query, ${QUERY_CHARS_MAX}) as query
    from recorded where not is_hidden order by ${ORDERS[sort]} desc limit $1`;
  const counted = `
    with recorded as materialized (
      select s.*, datname, rolname, not $3 and ${IS_OWN} as is_hidden
      from ${state.schema}.pg_stat_statements s left join pg_database d on d.oid = dbid left join pg_roles r on r.oid = userid
      where $2::text is null or datname = $2)
    select (select count(*) from recorded where is_hidden) as own_count, ${jsonRows(select)} as rows`;
  return selectRow(query, counted, [limit, database ?? null, all]);
}

function whyOff({ is_loaded: isLoaded, preload }: StatementsState): string {
  if (isLoaded) return 'the extension has not been created';
  return preloads(preload) ? 'PostgreSQL must be restarted to load it' : 'it is not in shared_preload_libraries';
}

export function preloads(list: string): boolean {
  return list.split(',').some((name) => /(?:^|[\s"/])pg_stat_statements(?:\.so)?["\s]*$/.test(name));
}
