// One sample of the active sessions: what they run, what they wait for, and who blocks them.
import type { Query } from '../../feature.ts';
import { waitGroup } from '../charts.ts';
import type { Blocker, Series } from '../model.ts';
import { added, grouped, sum } from '../series.ts';
import { AWAITS_STANDBY, queryKey, type Usage } from '../usage.ts';
import { sendable, storedText } from './stored-text.ts';

export interface SessionSample extends Partial<Usage> {
  /** By query key, as the clients sent them. */
  readonly rawTexts: ReadonlyMap<string, string>;
  readonly active: number;
}

type Group = Readonly<{ id: string | null; database: string; wait: string; sessions: number; text: string }>;
type Queued = Pick<Blocker, 'pid' | 'application' | 'user' | 'database' | 'state' | 'query'> &
  Readonly<{ blocked_by: readonly number[] | null }>;

const QUERY_ID_SINCE = 140_000;
const BLOCKER_CHARS = 300;
/** pg_blocking_pids briefly locks the whole lock table, so only the sessions that have waited longest are followed to their heads. */
const FOLLOWED_MAX = 16;
const IS_AUTOVACUUM = `backend_type = 'autovacuum worker'`;
const TEXT = `case when ${IS_AUTOVACUUM} then 'VACUUM' else ${sendable('query')} end`;

/** It leaves out Kornak's short checks, and the pauses of a throttled vacuum. */
function activeSql(version: number): string {
  const id = version >= QUERY_ID_SINCE ? 'query_id::text' : 'null';
  return `
    select case when ${IS_AUTOVACUUM} then 'autovacuum' else ${id} end as id, datname as database,
      case when wait_event = 'SyncRep' then wait_event when wait_event = 'WALWrite' then 'IO' else coalesce(wait_event_type, 'CPU') end as wait,
      count(*)::int as sessions, min(${TEXT} collate "C") as text
    from pg_stat_get_activity(null) join pg_database d on d.oid = datid
    where state = 'active' and backend_type <> 'walsender' and wait_event is distinct from 'VacuumDelay'
      and not (application_name like 'Kornak %' and query_start > now() - interval '1s')
    group by 1, 2, 3`;
}

const QUEUES = `
  with recursive stuck as materialized (
    select pid from pg_stat_get_activity(null) where wait_event_type = 'Lock' order by query_start),
  chain as (
    select pid, pg_blocking_pids(pid) as blocked_by from (select pid from stuck limit ${FOLLOWED_MAX}) oldest
    union select stuck.pid, pg_blocking_pids(stuck.pid) from chain join stuck on stuck.pid = blocked_by[1]),
  waiting as materialized (select distinct on (pid) * from (select * from chain limit ${2 * FOLLOWED_MAX}) followed)
  select pid, coalesce(blocked_by, case when wait_event_type = 'Lock' then '{}'::int[] end) as blocked_by,
    coalesce(nullif(application_name, ''), nullif(backend_type, 'client backend'), '') as application,
    coalesce(usename, '') as user, coalesce(datname, '') as database,
    case when wait_event = 'SyncRep' then '${AWAITS_STANDBY}' else coalesce(state, '') end as state, coalesce(${TEXT}, '') as query
  from pg_stat_activity left join waiting using (pid)
  where blocked_by is not null or pid in (select unnest(blocked_by) from waiting) order by query_start`;

/** Commits wait for the slowest of the synchronous standbys, or for the fastest of a quorum. */
const AWAITED_STANDBY = `
  select application_name as name from pg_stat_get_wal_senders() s, pg_stat_get_activity(s.pid)
  where sync_state in ('sync', 'quorum')
  order by flush_lsn < pg_current_wal_flush_lsn() desc, case when sync_state = 'sync' then flush_lsn end, flush_lsn desc limit 1`;

const PREPARED: Queued = {
  pid: 0,
  application: 'prepared transaction',
  user: '',
  database: '',
  state: 'prepared',
  query: 'PREPARE TRANSACTION',
  blocked_by: null,
};

/** Each active session counts for `weightMs`. */
export async function sampleSessions(query: Query, version: number, weightMs: number): Promise<SessionSample> {
  const groups = (await query(activeSql(version))) as readonly Group[];
  const waitsOf = ({ wait, sessions }: Group): Series => ({ [waitGroup(wait)]: sessions * weightMs });
  const waits = added(groups.map(waitsOf));
  const { Lock: lockMs = 0, SyncRep: standbyMs = 0 } = waits;
  const named = groups.flatMap((it) => (it.id === null ? [] : [{ ...it, key: queryKey(it.id, it.database) }]));
  const queued = lockMs === 0 ? [] : ((await query(QUEUES)) as readonly Queued[]);
  const standbys = standbyMs === 0 ? [] : await query(AWAITED_STANDBY);
  return {
    active: sum(groups.map(({ sessions }) => sessions)),
    waits,
    standbys: Object.fromEntries(standbys.map(({ name }) => [String(name), standbyMs])),
    queries: named.map((group) => ({ key: group.key, calls: 0, ms: 0, rows: 0, waits: waitsOf(group) })),
    rawTexts: new Map(named.map(({ key, text }) => [key, text])),
    blockers: blockersOf(queued, lockMs / weightMs, weightMs),
  };
}

/** Shares all `waiting` sessions among the heads of the queues that were followed. */
function blockersOf(sessions: readonly Queued[], waiting: number, weightMs: number): readonly Blocker[] {
  const byPid = new Map([PREPARED, ...sessions].map((session) => [session.pid, session]));
  const followed = sessions.filter((session) => (session.blocked_by?.length ?? 0) > 0);
  return [...grouped(followed, (session) => headOf(session, byPid))].flatMap(([head, queue]) => {
    if (head === undefined) return [];
    const { blocked_by: _, ...session } = head;
    const count = followed.length < FOLLOWED_MAX ? queue.length : (waiting * queue.length) / followed.length;
    return {
      ...session,
      query: storedText(head.query, BLOCKER_CHARS),
      waiting_query: storedText(queue[0].query, BLOCKER_CHARS),
      first_seen_ms: Date.now(),
      max_waiting: Math.ceil(count),
      wait_ms: Math.round(count * weightMs),
    };
  });
}

/** Undefined in a deadlock, and if the wait has just ended. */
function headOf(waiter: Queued, byPid: ReadonlyMap<number, Queued>): Queued | undefined {
  const ahead = new Set(waiter.blocked_by);
  for (const pid of ahead) {
    const session = byPid.get(pid);
    if (session?.blocked_by === null) return session;
    for (const next of session?.blocked_by ?? []) ahead.add(next);
  }
  return undefined;
}
