// One sample of the sessions that are active or in a transaction: whose they are, what they run, what they wait for, and who blocks them.
import { type Parsed, parsedSql } from '../../../postgres/access/sql/statement-kinds.ts';
import type { Query } from '../../feature.ts';
import { lockChains } from '../../lock-chains.ts';
import { waitGroup } from '../charts.ts';
import { type ClientName, clientKey, type Details } from '../details.ts';
import type { Blocker, Series } from '../model.ts';
import { OWN_APPLICATIONS } from '../own-statements.ts';
import { added, grouped, sum, top } from '../series.ts';
import { AWAITS_STANDBY, queryKey, type Usage } from '../usage.ts';
import { sendable, storedText } from './stored-text.ts';

export interface SessionSample extends Partial<Usage> {
  /** By query key, as the clients sent them. */
  readonly rawTexts: ReadonlyMap<string, string>;
  readonly sessions: number;
  /** The transactions that blocked others. */
  readonly heads: ReadonlySet<string>;
}

interface Group extends ClientName {
  readonly id: string | null;
  /** The kind of wait, `Idle` inside a transaction, or `Paused` if that has lasted long. */
  readonly wait: string;
  readonly event: string | null;
  readonly sessions: number;
  /** How many have just logged in. */
  readonly young: number;
  /** How many have been idle in their transaction for over a second. */
  readonly long_paused: number;
  /** How many match `IS_CLIENT` and `IS_REQUEST`. */
  readonly clients: number;
  readonly requests: number;
  readonly is_own: boolean;
  readonly text: string;
}
type Queued = Pick<Blocker, 'pid' | 'application' | 'user' | 'database' | 'state' | 'query' | 'held_ms'> &
  Readonly<{ blocked_by: readonly number[] | null; transaction: string; parsed: Parsed }>;

const QUERY_ID_SINCE = 140_000;
const BLOCKER_CHARS = 300;
const PAUSE_CHARS = 200;
const IDLE_WAITS = new Set(['Idle', 'Paused']);
/** pg_blocking_pids briefly locks the whole lock table, so only the sessions that have waited longest are followed to their heads. */
const FOLLOWED_MAX = 16;
const IS_AUTOVACUUM = `backend_type = 'autovacuum worker'`;
const TEXT = `case when ${IS_AUTOVACUUM} then 'VACUUM' else ${sendable('query')} end`;

const IS_OWN_SESSION = `application_name ~ '${OWN_APPLICATIONS}'`;
/** Applications wait for advisory locks on purpose, and bulk loads wait to extend a table. */
const IS_CLIENT = `backend_type = 'client backend' and not ${IS_OWN_SESSION} and coalesce(wait_event, '') not in ('advisory', 'extend')`;
/** A session that sleeps takes a connection, but is not late. An old transaction is usually a job's or a report's, unless others hold it up. */
const IS_REQUEST = `${IS_CLIENT} and wait_event is distinct from 'PgSleep'
  and (coalesce(xact_start, query_start) > now() - interval '20s' or wait_event_type = 'Lock' or wait_event = 'SyncRep')`;

/** The columns `application` and `user` of a row of pg_stat_get_activity. */
export const CLIENT = `case when ${IS_AUTOVACUUM} then 'autovacuum' else coalesce(application_name, '') end as application,
  coalesce(pg_get_userbyid(usesysid), '') as user`;

/**
 * SQL that samples the active sessions, without Kornak's short checks and the pauses of a throttled vacuum.
 * It omits the text of a failed statement, which may have a value outside quotes.
 */
function activeSql(version: number): string {
  const id = version >= QUERY_ID_SINCE ? 'query_id::text' : 'null';
  return `
    select case when ${IS_AUTOVACUUM} then 'autovacuum' else ${id} end as id, datname as database,
      case when state <> 'active' then case when state_change < now() - interval '100ms' then 'Paused' else 'Idle' end
        when wait_event = 'SyncRep' then wait_event when wait_event = 'WALWrite' then 'IO' else coalesce(wait_event_type, 'CPU') end as wait,
      wait_event_type || ':' || wait_event as event, ${CLIENT},
      count(*)::int as sessions, count(*) filter (where backend_type = 'client backend' and backend_start > now() - interval '1s')::int as young,
      count(*) filter (where state <> 'active' and state_change < now() - interval '1s')::int as long_paused,
      count(*) filter (where ${IS_CLIENT})::int as clients,
      count(*) filter (where ${IS_REQUEST})::int as requests, bool_or(${IS_OWN_SESSION}) as is_own,
      min(case when state like '%(aborted)' then '' else ${TEXT} end collate "C") as text
    from pg_stat_get_activity(null) join pg_database d on d.oid = datid
    where (state = 'active' or state like 'idle in%') and backend_type <> 'walsender' and wait_event is distinct from 'VacuumDelay'
      and not (application_name like 'Kornak %' and (state <> 'active' or query_start > now() - interval '1s'))
    group by 1, 2, 3, 4, 5, 6`;
}

const CHAINS = lockChains(`select pid from stuck limit ${FOLLOWED_MAX}`, {
  next: 'select pid from stuck where pid = blocked_by[1]',
  rowsMax: 2 * FOLLOWED_MAX,
});

const QUEUES = `
  with stuck as materialized (
    select pid from pg_stat_get_activity(null) where wait_event_type = 'Lock' order by query_start),
  waiting as materialized (select distinct on (pid) * from (${CHAINS}) followed)
  select pid, coalesce(blocked_by, case when wait_event_type = 'Lock' then '{}'::int[] end) as blocked_by,
    coalesce(nullif(application_name, ''), nullif(backend_type, 'client backend'), '') as application,
    coalesce(usename, '') as user, coalesce(datname, '') as database,
    case when wait_event = 'SyncRep' then '${AWAITS_STANDBY}' else coalesce(state, '') end as state, coalesce(${TEXT}, '') as query,
    ${parsedSql('a')} as parsed,
    coalesce(round(1000 * date_part('epoch', now() - least(xact_start, state_change))), 0) as held_ms,
    concat(pid, ' ', date_part('epoch', xact_start)) as transaction
  from pg_stat_activity a left join waiting using (pid)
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
  transaction: '',
  parsed: 'none',
};

/** Each session counts for `weightMs`. `lastHeads` are those of the sample before. */
export async function sampleSessions(
  query: Query,
  version: number,
  weightMs: number,
  lastHeads: ReadonlySet<string>,
): Promise<SessionSample> {
  const all = (await query(activeSql(version))) as unknown as readonly Group[];
  const groups = all.filter(({ wait }) => !IDLE_WAITS.has(wait));
  const waitsOf = ({ wait, sessions }: Group): Series => ({ [waitGroup(wait)]: sessions * weightMs });
  const waits = added(groups.map(waitsOf));
  const { Lock: lockMs = 0, SyncRep: standbyMs = 0 } = waits;
  const named = groups.flatMap((it) => (it.id === null ? [] : [{ ...it, key: queryKey(it.id, it.database) }]));
  const queued = lockMs === 0 ? [] : ((await query(QUEUES)) as readonly Queued[]);
  const standbys = standbyMs === 0 ? [] : await query(AWAITED_STANDBY);
  return {
    sessions: sum(all.map(({ sessions }) => sessions)),
    details: detailsOf(all, weightMs),
    waits,
    standbys: Object.fromEntries(standbys.map(({ name }) => [String(name), standbyMs])),
    queries: named.map((group) => ({
      key: group.key,
      calls: 0,
      ms: 0,
      rows: 0,
      waits: waitsOf(group),
      ...(group.is_own && { own_ms: group.sessions * weightMs }),
    })),
    rawTexts: new Map(named.map(({ key, text }) => [key, text])),
    // A transaction that is seen as a blocker only once may have spent its time in the same queue.
    blockers: blockersOf(
      queued.map((it) => (lastHeads.has(it.transaction) ? it : { ...it, held_ms: 0 })),
      lockMs / weightMs,
      weightMs,
    ),
    heads: new Set(queued.filter((it) => it.blocked_by === null).map((it) => it.transaction)),
  };
}

function detailsOf(groups: readonly Group[], weightMs: number): Details {
  const timeBy = (some: readonly Group[], nameOf: (group: Group) => string): Series =>
    added(some.map((group) => ({ [nameOf(group)]: group.sessions * weightMs })));
  const active = groups.filter(({ wait }) => !IDLE_WAITS.has(wait));
  const idle = groups.filter(({ wait }) => IDLE_WAITS.has(wait));
  const paused = idle.filter(({ wait }) => wait === 'Paused');
  const requestMs = (some: readonly Group[]): number => sum(some.map(({ requests }) => requests)) * weightMs;
  const waiting = active.filter(({ event }) => event !== null);
  const sleeping = active.filter(({ event }) => event === 'Timeout:PgSleep');
  return {
    active: timeBy(active, (group) => clientKey(group)),
    asleep: timeBy(sleeping, (group) => clientKey(group)),
    idle: timeBy(idle, (group) => clientKey(group)),
    events: timeBy(waiting, ({ event }) => event ?? ''),
    logins: added(groups.filter(({ young }) => young > 0).map((group) => ({ [clientKey(group)]: group.young }))),
    pauses: timeBy(
      top(paused, ({ sessions }) => sessions, 2),
      (group) => clientKey(group, storedText(group.text, PAUSE_CHARS, 'all')),
    ),
    counts: {
      paused_ms: sum(paused.map(({ sessions }) => sessions)) * weightMs,
      long_paused_ms: sum(paused.map((group) => group.long_paused)) * weightMs,
      client_ms: sum(groups.map(({ clients }) => clients)) * weightMs,
      request_ms: requestMs(groups),
      blocked_ms: requestMs(active.filter(({ wait }) => wait === 'Lock')),
    },
  };
}

/** Shares all `waiting` sessions among the heads of the queues that were followed. */
function blockersOf(sessions: readonly Queued[], waiting: number, weightMs: number): readonly Blocker[] {
  const byPid = new Map([PREPARED, ...sessions].map((session) => [session.pid, session]));
  const followed = sessions.filter((session) => (session.blocked_by?.length ?? 0) > 0);
  return [...grouped(followed, (session) => headOf(session, byPid))].flatMap(([head, queue]) => {
    if (head === undefined) return [];
    const { blocked_by: _, transaction: __, parsed, ...session } = head;
    const count = followed.length < FOLLOWED_MAX ? queue.length : (waiting * queue.length) / followed.length;
    return {
      ...session,
      query: storedText(head.query, BLOCKER_CHARS, parsed),
      waiting_query: storedText(queue[0].query, BLOCKER_CHARS, queue[0].parsed),
      is_parsed: true,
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
