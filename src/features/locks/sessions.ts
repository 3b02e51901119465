// The queries about client sessions. They read pg_stat_get_activity, because the view's joins cost more than the rest.
import { PROBE_NAME } from '../../config/features/probe.ts';
import type { Query } from '../feature.ts';
import { lockChains } from '../lock-chains.ts';

/** An application that connects for each request may have no session at this moment, so the caller remembers a sighting. */
const ACTIVE_CLIENT = `SELECT 1 FROM pg_stat_get_activity(NULL)
  WHERE backend_type = 'client backend' AND client_addr IS NOT NULL AND pg_get_userbyid(usesysid) <> '${PROBE_NAME}'
    AND application_name NOT LIKE 'Kornak %' AND (state <> 'idle' OR state_change > now() - interval '10 s') LIMIT 1`;

/**
 * A session in any other state is left to TCP's limits. A working statement would hold its locks with a live client too, and
 * the host may be back before it ends. Ending a commit would make its rows visible before a standby has them.
 */
const IS_STUCK = "(wait_event_type = 'Lock' OR wait_event IN ('ClientRead', 'ClientWrite'))";

/**
 * The host's sessions that wait for a lock end together with the blockers, because each would be the next one. They come
 * first, so that none gets its lock and begins to commit.
 *
 * pg_blocking_pids stops the lock manager for a moment, so it gets one waiter for each of the host's contended locks.
 */
const SESSIONS_OF_HOST = `WITH sessions AS (SELECT * FROM pg_stat_get_activity(NULL)),
  own AS (SELECT * FROM sessions WHERE backend_type = 'client backend' AND client_addr = $1::inet),
  locks AS (SELECT pid, mode, granted,
      (locktype, database, relation, page, tuple, virtualxid, transactionid, classid, objid, objsubid)::text AS target
    FROM pg_locks WHERE NOT fastpath AND EXISTS (SELECT FROM sessions WHERE wait_event_type = 'Lock')),
  waiters AS (SELECT max(pid) AS pid FROM locks
    WHERE NOT granted AND target IN (SELECT target FROM locks JOIN own USING (pid))
    GROUP BY target, mode ORDER BY random() LIMIT 64)
  SELECT pid, wait_event_type = 'Lock' AS waits, query_start > now() - interval '500 ms' AS has_sent,
    ${IS_STUCK} AND pid IN (SELECT unnest(blocked_by) FROM (${lockChains('SELECT pid FROM waiters')}) chains) AS blocks
  FROM own ORDER BY waits DESC NULLS LAST`;

/** A wait event is not part of the statistics snapshot, so this reads each one again just before the signal. */
const END_SESSIONS = `SELECT chosen FROM unnest($2::int[]) chosen WHERE (
  SELECT CASE WHEN ${IS_STUCK} THEN pg_terminate_backend(pid) END
  FROM pg_stat_get_activity(chosen) WHERE backend_type = 'client backend' AND client_addr = $1::inet)`;

export interface Sweep {
  /** How many client sessions the host had. */
  readonly found: number;
  readonly endedPids: readonly number[];
}

export async function hasActiveClients(query: Query): Promise<boolean> {
  return (await query(ACTIVE_CLIENT)).length > 0;
}

/** Ends the stuck sessions from `address` that block others. It ends none if a statement has just arrived from there. */
export async function endBlockingSessions(query: Query, address: string): Promise<Sweep> {
  const sessions = await query(SESSIONS_OF_HOST, [address]);
  const any = (column: string): boolean => sessions.some((row) => row[column] === true);
  if (any('has_sent') || !any('blocks')) return { found: sessions.length, endedPids: [] };
  const pids = sessions.filter(({ blocks, waits }) => blocks === true || waits === true).map(({ pid }) => pid);
  const ended = await query(END_SESSIONS, [address, pids]);
  return { found: sessions.length, endedPids: ended.map(({ chosen }) => Number(chosen)) };
}
