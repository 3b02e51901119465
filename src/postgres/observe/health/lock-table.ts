import type { SessionFault } from '../../../core/model/health.ts';
import { type Lsn, lsnFromText } from '../../../core/model/lsn.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { childOf } from '../../access/processes/server-children.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

/**
 * Calls only functions, because pg_stat_activity joins shared catalogs, whose locks need room in the lock table. Predicate locks have
 * a table of their own.
 */
const HOLDER = `SELECT top.*, (SELECT application_name FROM pg_stat_get_activity(top.pid)) AS application
  FROM (SELECT coalesce(pid, 0) AS pid, count(*) AS locks, sum(count(*)) OVER () AS total
    FROM pg_lock_status() WHERE mode <> 'SIReadLock' GROUP BY 1 ORDER BY 2 DESC LIMIT 1) top`;

/** The size is a lower bound: the table also has room for background processes. */
const REPLAYED_LOCKS = `SELECT pg_last_wal_replay_lsn()::text AS lsn
  WHERE 2 * (SELECT count(*) FROM pg_lock_status() WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock')
    < current_setting('max_locks_per_transaction')::bigint
      * (current_setting('max_connections')::int + current_setting('max_prepared_transactions')::int)`;

/** A standby's replay position, unless the locks that it has replayed take half of its lock table. */
export async function lsnWithLockRoom(sql: Sql, deadline: Deadline): Promise<Lsn | undefined> {
  return lsnFromText((await sql.value(REPLAYED_LOCKS, 'lsn', deadline)) ?? '');
}

/** Says who has filled the lock table. It needs a connection that is already open, because a login takes locks. */
export async function lockHolder(sql: Sql, deadline: Deadline): Promise<Pick<SessionFault, 'why' | 'isInherited'>> {
  const [{ pid = 0, locks, total, application } = {}] = await sql.query(HOLDER, deadline);
  if (pid === 0)
    return { why: `prepared transactions hold ${Number(locks)} locks`, isInherited: 2 * Number(locks) > Number(total) };
  const { user, database } = childOf(Number(pid)) ?? {};
  const owner = Object.entries({ user, database, application })
    .flatMap(([what, name]) => (typeof name === 'string' && name !== '' ? [`${what} ${name}`] : []))
    .join(', ');
  return { why: `session ${Number(pid)}${owner && ` (${owner})`} holds ${Number(locks)} locks` };
}
