import type { Query } from '../../feature.ts';
import type { TABLE_SORTS } from '../choices.ts';
import { jsonRows, selectRow } from '../../query.ts';
import type { TableRow } from './stats.ts';

export type TableSort = (typeof TABLE_SORTS)[number];

/** The counter is unreliable on a standby, and on a primary until it has vacuumed or analyzed the table. */
const IS_ESTIMATE = `c.reltuples > 0 and (pg_is_in_recovery()
  or pg_stat_get_live_tuples(c.oid) + pg_stat_get_dead_tuples(c.oid) + pg_stat_get_tuples_deleted(c.oid) = 0
  or c.reltuples > pg_stat_get_tuples_inserted(c.oid) and pg_stat_get_vacuum_count(c.oid) + pg_stat_get_autovacuum_count(c.oid)
    + pg_stat_get_analyze_count(c.oid) + pg_stat_get_autoanalyze_count(c.oid) = 0)`;
const LIVE_ROWS = `case when ${IS_ESTIMATE} then c.reltuples::bigint else pg_stat_get_live_tuples(c.oid) end`;

/** For each order: the SQL that ranks the rows of one database, and the same value in a result row. */
const RANKS: Readonly<Record<TableSort, { readonly sql: string; readonly of: (row: TableRow) => number }>> = {
  dead: { sql: 'pg_stat_get_dead_tuples(c.oid)', of: (row) => row.dead_rows },
  live: { sql: LIVE_ROWS, of: (row) => row.live_rows },
  scans: { sql: 'pg_stat_get_numscans(c.oid)', of: (row) => row.seq_scans },
  writes: {
    sql: 'pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid)',
    of: (row) => row.inserted + row.updated + row.deleted,
  },
  // An estimate in pages. The page counts are 0 until the first vacuum, so the number of rows counts too.
  size: {
    sql: `greatest(c.relpages::bigint + coalesce((select relpages from pg_class where oid = c.reltoastrelid), 0),
      (pg_stat_get_live_tuples(c.oid) + pg_stat_get_dead_tuples(c.oid) + pg_stat_get_live_tuples(c.reltoastrelid) * 25) / 100.0)`,
    of: (row) => row.total_bytes ?? 0,
  },
  name: { sql: '0::int', of: () => 0 },
};

/** Measuring a table takes a lock and several system calls. To sort by size, only this many likely candidates are measured. */
const SIZE_CANDIDATES = 500;

const USER_TABLES = `pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'm', 'p') and nspname not in ('pg_catalog', 'information_schema')`;

/** Uses the functions behind pg_stat_user_tables, because that view computes every column of every table before it sorts. */
function tablesSql(rank: string): string {
  return `
    with chosen as materialized (
      select c.oid, c.reltoastrelid, c.reltuples, nspname, relname from ${USER_TABLES} order by ${rank} desc, nspname, relname limit $1),
    locked as materialized (
      select coalesce(i.indrelid, l.relation) as oid from pg_locks l left join pg_index i on i.indexrelid = l.relation
      where l.mode = 'AccessExclusiveLock' and l.relation is not null
        and l.database = (select oid from pg_database where datname = current_database()))
    select (select count(*) from ${USER_TABLES}) as table_count, ${jsonRows(`
      select current_database() as database, nspname as schema, relname as table,
        case when oid not in (select oid from locked) and reltoastrelid not in (select oid from locked)
          then pg_total_relation_size(oid) end as total_bytes,
        case when ${IS_ESTIMATE} then 'estimate'
          when pg_stat_get_live_tuples(oid) + pg_stat_get_tuples_inserted(oid) + pg_stat_get_analyze_count(oid) > 0 then 'counter'
          when oid in (select oid from locked) then 'unknown'
          when reltuples <= 0 and pg_relation_size(oid) > 0 then 'unknown' else 'counter' end as live_rows_source,
        ${LIVE_ROWS} as live_rows, pg_stat_get_dead_tuples(oid) as dead_rows,
        pg_stat_get_tuples_inserted(oid) as inserted, pg_stat_get_tuples_updated(oid) as updated,
        pg_stat_get_tuples_deleted(oid) as deleted, pg_stat_get_numscans(oid) as seq_scans,
        (select coalesce(sum(pg_stat_get_numscans(indexrelid)), 0) from pg_index where indrelid = c.oid) as index_scans,
        greatest(pg_stat_get_last_vacuum_time(oid), pg_stat_get_last_autovacuum_time(oid)) as last_vacuum_at,
        greatest(pg_stat_get_last_analyze_time(oid), pg_stat_get_last_autoanalyze_time(oid)) as last_analyze_at
      from chosen c`)} as rows`;
}

export interface DatabaseTables {
  readonly table_count: number;
  readonly rows: readonly TableRow[];
}

/** The candidates of one database, unsorted. */
export function databaseTables(query: Query, sort: TableSort, limit: number): Promise<DatabaseTables> {
  return selectRow(query, tablesSql(RANKS[sort].sql), [sort === 'size' ? Math.max(limit, SIZE_CANDIDATES) : limit]);
}

export function topTables(rows: readonly TableRow[], sort: TableSort, limit: number): readonly TableRow[] {
  const { of } = RANKS[sort];
  const nameOf = ({ database, schema, table }: TableRow): string => [database, schema, table].join('\0');
  return rows.toSorted((a, b) => of(b) - of(a) || (nameOf(a) < nameOf(b) ? -1 : 1)).slice(0, limit);
}
