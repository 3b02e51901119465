// Rebuilds one index of a closed primary, and describes one that cannot be rebuilt.
import type { Affected, Query } from './affected.ts';
import { assertRoom } from './reindex.ts';
import { assertWalRoom } from './wal-room.ts';

/** Half of what `kornak.session_memory_limit` allows this session, or null. */
const WITHIN_LIMIT = `substring(pg_read_file('/proc/self/limits', 0, 4096, true) FROM 'Max data size +([0-9]+)')::bigint / 2`;

/** No application competes for memory, workers or temporary files. */
const MORE_RESOURCES = `SELECT set_config('max_parallel_maintenance_workers', current_setting('max_parallel_workers'), false),
  set_config('temp_file_limit', '-1', false),
  set_config('maintenance_work_mem', greatest(pg_size_bytes(current_setting('maintenance_work_mem')),
    least(pg_size_bytes(current_setting('shared_buffers')) / 2, pg_size_bytes('8GB'), ${WITHIN_LIMIT})) / 1024 || 'kB', false)`;

/**
 * Sets the search path that a session of the table's owner gets, because before PostgreSQL 17 an index's functions may rely on it.
 * They run as that owner. The database's owner chooses the database's path, so it counts only if that role has those rights anyway.
 */
const OWNERS_PATH = `SELECT set_config('search_path', coalesce(
  (SELECT substr(setting, length('search_path=') + 1) FROM pg_class c, pg_database d, pg_db_role_setting, unnest(setconfig) setting
    WHERE c.oid = $1::regclass AND datname = current_database() AND starts_with(setting, 'search_path=')
      AND setrole IN (0, relowner) AND setdatabase IN (0, d.oid) AND (setrole <> 0 OR setdatabase = 0 OR pg_has_role(datdba, relowner, 'USAGE'))
    ORDER BY setrole DESC, setdatabase DESC LIMIT 1),
  (SELECT path FROM pg_class c, pg_database, coalesce(
      (SELECT setting FROM pg_file_settings WHERE lower(name) = 'search_path' ORDER BY seqno DESC LIMIT 1), '"$user", public') path
    WHERE c.oid = $1::regclass AND datname = current_database() AND pg_has_role(datdba, relowner, 'USAGE')),
  'pg_catalog, public'), true)`;

/** A partition's index can be dropped only with its parent, a constraint's only with the constraint, and neither under a foreign key. */
const REMOVAL = `SELECT concat_ws('; ', string_agg(format('ALTER TABLE %s DROP CONSTRAINT %s', conrelid::regclass, quote_ident(conname)), '; ' ORDER BY contype <> 'f')
      FILTER (WHERE conname IS NOT NULL), CASE WHEN bool_or(contype <> 'f') IS NOT TRUE THEN format('DROP INDEX %s', root) END) AS removal,
    concat_ws('; ', CASE WHEN bool_or(contype <> 'f') IS NOT TRUE THEN regexp_replace(pg_get_indexdef(root), ' ON ONLY ', ' ON ') END,
      string_agg(format('ALTER TABLE %s ADD CONSTRAINT %s %s', conrelid::regclass, quote_ident(conname), pg_get_constraintdef(k.oid)), '; ' ORDER BY contype = 'f')
      FILTER (WHERE conname IS NOT NULL)) AS definition
  FROM coalesce(pg_partition_root($1::regclass), $1::regclass) root LEFT JOIN pg_constraint k ON conindid = root AND conparentid = 0 GROUP BY root`;

export async function rebuildIndex(query: Query, { name }: Affected): Promise<void> {
  const room = await assertRoom(query, name);
  await assertWalRoom(query, [room]);
  await query(MORE_RESOURCES);
  await query('BEGIN');
  await query(OWNERS_PATH, [name]);
  await query(`REINDEX INDEX ${name}`);
  await query('COMMIT');
}

/** The statements that remove the index, and those that create it again. */
export async function removalAdvice(query: Query, { name, kind }: Affected): Promise<string> {
  const [row] = await query(REMOVAL, [name]);
  const { removal, definition } = row as { removal: string; definition: string };
  const lost = kind === 'index' ? 'this index' : 'this index and the constraint that it enforces';
  return `To open without ${lost}, run as the superuser in that database: BEGIN READ WRITE; ${removal}; COMMIT; Its definition: ${definition};`;
}
