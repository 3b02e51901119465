// The statement behind the advice. It reads catalogs and counters, and locks no table.
import { jsonRows } from '../../query.ts';

const ROWS_MAX = 200;
const TABLE_BYTES_MIN = 8 * 2 ** 20;
const INDEX_BYTES_MIN = 2 ** 20;
/** A scan that a LIMIT ends early needs no index. */
const ROWS_PER_SCAN_MIN = 10_000;
const LAST_SCAN_SINCE = 160_000;

const PAGE = `current_setting('block_size')::bigint`;
const IS_USERS = `c.oid >= 16384 and c.relpersistence <> 't'`;

/** A crash, a new data directory and, before PostgreSQL 15, the start of a standby reset the background writer's counters too. */
const OBSERVED = `
  select case when current_setting('track_counts')::bool then greatest(0, floor(extract(epoch from now()
    - greatest(pg_stat_get_db_stat_reset_time(oid), pg_stat_get_bgwriter_stat_reset_time())))) else 0 end
  from pg_database where datname = current_database()`;

function scanned(version: number): string {
  return `
    select oid::regclass::text as table, relpages * ${PAGE} as bytes, scans, rows_read
    from pg_class c, pg_stat_get_numscans(oid) scans, pg_stat_get_tuples_returned(oid) rows_read
    where relkind in ('r', 'm') and ${IS_USERS} and relpages * ${PAGE} >= ${TABLE_BYTES_MIN}
      and scans > 0 and rows_read >= ${ROWS_PER_SCAN_MIN}.0 * scans
      ${version >= LAST_SCAN_SINCE ? `and pg_stat_get_lastscan(oid) > now() - interval '1 day'` : ''}
    order by rows_read desc limit ${ROWS_MAX}`;
}

/** The index of a partition can be dropped only with its root. An unlogged index has no file on a replica, and gets no advice. */
const INDEX_TREES = `
  select case when relispartition then pg_partition_root(c.oid)::oid else c.oid end as indexrelid,
    sum(relpages) * ${PAGE} as bytes, sum(pg_stat_get_numscans(c.oid)) as scans,
    min(c.oid) filter (where relkind = 'i') as first_leaf,
    bool_or(indisunique or indisexclusion or indisreplident or indisclustered or relpersistence = 'u' or indrelid in (
      select objid from pg_depend where classid = 'pg_class'::regclass and refclassid = 'pg_extension'::regclass)) as is_needed
  from pg_class c join pg_index on indexrelid = c.oid
  where ${IS_USERS} and relnamespace <> 'pg_toast'::regnamespace group by 1`;

/** An operator class implies its access method. Stored expressions include their position in the statement that created them. */
const DEFINITION = `indrelid, concat_ws('/', indnkeyatts, indkey, indclass, indcollation, indoption, reloptions,
  regexp_replace(concat(indexprs, '/', indpred), ':(location|list_start|list_end) -?[0-9]+', '', 'g')) collate "C"`;

/** The index of a foreign key may be unused for months, until a row of the referenced table is deleted. */
const INDEXES = `
  select indexrelid::bigint as oid, indexrelid::regclass::text as index, indrelid::regclass::text as table, bytes,
    relkind = 'I' as is_partitioned, has_expressions, nullif(kept, indexrelid)::regclass::text as duplicate_of,
    case when all_scans = 0 then pg_relation_filepath(first_leaf) end as unused_file
  from (
    select trees.*, indrelid, indkey[0] as first_column, relkind, indexprs is not null as has_expressions,
      sum(scans) over same as all_scans,
      first_value(indexrelid) over (same order by is_needed desc, scans desc, indexrelid) as kept
    from (${INDEX_TREES}) trees join pg_index using (indexrelid) join pg_class c on c.oid = indexrelid
    where indisvalid window same as (partition by ${DEFINITION})) indexes
  where not is_needed and (kept <> indexrelid or all_scans = 0 and bytes >= ${INDEX_BYTES_MIN}
    and not exists (select from pg_constraint where conrelid = indrelid and contype = 'f' and first_column = any(conkey)))
  order by bytes desc, indexrelid limit ${ROWS_MAX}`;

/** With its header, line pointer, null bitmap and average padding. Null unless every column has statistics. */
const ROW_BYTES = `
  select case when count(*) = count(stawidth) then 32 + count(*) / 8
    + sum((1 - stanullfrac) * (stawidth + case attalign when 'd' then 3.5 when 'i' then 1.5 else 0 end)) end as row_bytes
  from pg_attribute a left join pg_statistic on (starelid, staattnum, stainherit) = (attrelid, attnum, false)
  where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated <> 'v'`;

const FILL = `coalesce((select option_value from pg_options_to_table(c.reloptions) where option_name = 'fillfactor')::float, 100) / 100`;

/** Compares the size with what the live rows need, because vacuum clears the count of dead rows. A page of TOAST holds four chunks. */
const SPARSE = `
  with large as materialized (
    select c.oid, c.reltuples, c.relpages, ${FILL} as fill, (c.relpages::bigint + coalesce(t.relpages, 0)) * ${PAGE} as bytes,
      coalesce(case when t.reltuples < 0 then t.relpages else least(t.relpages, t.reltuples / 4) end, 0) as toast_pages
    from pg_class c left join pg_class t on t.oid = c.reltoastrelid
    where c.relkind in ('r', 'm') and ${IS_USERS} and c.reltuples >= 0 and c.relam = (select oid from pg_am where amname = 'heap')
      and (c.relpages::bigint + coalesce(t.relpages, 0)) * ${PAGE} >= ${TABLE_BYTES_MIN})
  select oid::regclass::text as table, bytes, reltuples::bigint as live_rows, needed_bytes
  from large c, lateral (${ROW_BYTES}) width, lateral (
    select ceil(toast_pages + least(relpages, reltuples / greatest(1, floor((${PAGE} - 24) * fill / row_bytes)))) * ${PAGE} as needed_bytes) need
  where row_bytes is not null and 2 * needed_bytes < bytes order by bytes - needed_bytes desc limit ${ROWS_MAX}`;

/** `version` is the server's `server_version_num`. */
export function usageSql(version: number): string {
  return `select current_database() as database, (${OBSERVED}) as observed_seconds,
    ${jsonRows(scanned(version))} as scanned, ${jsonRows(INDEXES)} as indexes, ${jsonRows(SPARSE)} as sparse`;
}
