// Reads a table whose indexes rely on the search path. The planner parses their SQL functions for every query on the table, and
// would fail with the path of our sessions.
import { literal } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';

/** The search_path that the indexes of the table $1 need, if any. The scan uses no index, so their functions only have to be parsed. */
const PATH = `select concat_ws(', ', 'pg_catalog',
    (select string_agg(nullif(substr(setting, 13), ''), ', ' order by setrole desc, setdatabase desc)
      from pg_db_role_setting join pg_database d on datname = current_database(), unnest(setconfig) setting
      where setdatabase in (0, d.oid) and (setrole = 0 or pg_get_userbyid(setrole) = session_user) and setting like 'search_path=%'),
    '"$user", public', string_agg(distinct pronamespace::regnamespace::text, ', '),
    (select string_agg(distinct extnamespace::regnamespace::text, ', ') from pg_extension)) as path
  from pg_depend part join pg_depend used using (classid, objid)
    left join pg_operator o on (o.tableoid, o.oid) = (used.refclassid, used.refobjid) join pg_proc p on p.oid = coalesce(oprcode::oid, used.refobjid)
  where part.refclassid = 'pg_class'::regclass and part.refobjid = $1::regclass and used.refclassid in (p.tableoid, o.tableoid)
    and classid in ('pg_class'::regclass, 'pg_statistic_ext'::regclass)
    and prolang = (select oid from pg_language where lanname = 'sql') and proconfig is null
  having count(*) > 0`;

/**
 * Runs `select`, inside or outside a transaction. A cursor lets it be planned with one path, and print its values with ours.
 * Its functions and operators must get their exact argument types, or an overload in the application's schemas could be chosen.
 */
export async function scanTable(query: Query, table: string, select: string): ReturnType<Query> {
  const [needed] = await query(PATH, [table]);
  if (needed === undefined) return query(select);
  await query(`select set_config('search_path', ${literal(String(needed['path']))}, true);
    DECLARE scan NO SCROLL CURSOR WITH HOLD FOR ${select}; SET LOCAL search_path = pg_catalog`);
  const rows = await query('FETCH ALL FROM scan');
  await query('CLOSE scan');
  return rows;
}
