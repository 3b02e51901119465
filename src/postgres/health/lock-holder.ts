import type { Deadline } from '../../system/deadline.ts';
import { childOf } from '../control/server-children.ts';
import type { Sql } from '../sql/sql-connection.ts';

/** Calls only functions, because pg_stat_activity joins shared catalogs, whose locks need room in the lock table. */
const HOLDER = `SELECT top.pid, locks, (SELECT application_name FROM pg_stat_get_activity(top.pid)) AS application
  FROM (SELECT coalesce(pid, 0) AS pid, count(*) AS locks FROM pg_lock_status() GROUP BY 1 ORDER BY 2 DESC LIMIT 1) top`;

/** Says who has filled the lock table. It needs a connection that is already open, because a login takes locks. */
export async function lockHolderText(sql: Sql, deadline: Deadline): Promise<string> {
  const [{ pid = 0, locks, application } = {}] = await sql.query(HOLDER, deadline);
  if (pid === 0) return `prepared transactions hold ${Number(locks)} locks`;
  const { user, database } = childOf(Number(pid)) ?? {};
  const owner = Object.entries({ user, database, application })
    .flatMap(([what, name]) => (typeof name === 'string' && name !== '' ? [`${what} ${name}`] : []))
    .join(', ');
  return `session ${Number(pid)}${owner && ` (${owner})`} holds ${Number(locks)} locks`;
}
