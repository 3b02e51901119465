// What applications do to a server: its connections, lock waits and open transactions, and how far vacuum is behind. The query reads
// shared memory, two small catalogs and a directory. It returns no query text, because these facts end up in notifications.
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import {
  CHECKSUM_QUERY,
  recordChecksumFailures,
  type RecordPlace,
} from '../../../postgres/observe/health/checksum-failures.ts';
import type { Query } from '../../feature.ts';
import { lockChains } from '../../lock-chains.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { fromDisk } from './from-disk.ts';
import { seconds } from './postgres-facts.ts';
import { Sightings } from './sightings.ts';

const CONNECTION_FACTS = z.object({
  /** `max_connections` without the reserved ones. */
  limit: z.number(),
  used: z.number(),
  idle: z.number(),
  idle_in_transaction: z.number(),
  waiting_for_lock: z.number(),
  top_user: z.string().nullable(),
});
export type ConnectionFacts = Shape<typeof CONNECTION_FACTS>;

const CONNECTION_LIMIT = z.object({
  kind: z.enum(['role', 'database']),
  name: z.string(),
  used: z.number(),
  limit: z.number(),
});

export const SESSION_FACTS = z
  .object({
    pid: z.number(),
    user: z.string().nullable(),
    database: z.string().nullable(),
    application: z.string().nullable(),
    /** For a background process, its type. */
    state: z.string(),
    transaction_seconds: z.number().nullable(),
    state_seconds: z.number().nullable(),
  })
  .meta({ id: 'SessionFacts' });
export type SessionFacts = Shape<typeof SESSION_FACTS>;

const LOCK_QUEUE = z.object({
  waiting: z.number(),
  /** How long the statement of a typical waiter has run. */
  wait_seconds: z.number(),
  /** The session at the head of the queue. Null if it has just ended, or is a prepared transaction. */
  blocker: SESSION_FACTS.nullable(),
  is_blocker_prepared: z.boolean(),
  /** How long this process has seen a queue behind that session. */
  seen_seconds: z.number(),
});
export type LockQueue = Shape<typeof LOCK_QUEUE>;

const LOCK_TABLE = z.object({
  /** The number of locked objects, and how many PostgreSQL guarantees room for. */
  used: z.number(),
  limit: z.number(),
  /** The session with the most locks. Null if that is a prepared transaction, or has just ended. */
  holder: SESSION_FACTS.nullable(),
  held: z.number(),
  held_advisory: z.number(),
});

const PREPARED_FACTS = z.object({
  gid: z.string(),
  owner: z.string().nullable(),
  database: z.string(),
  seconds: z.number(),
  /** The number of all prepared transactions. */
  total: z.number(),
});

const DATABASE_AGE = z.object({ database: z.string(), age: z.number() });
export type DatabaseAge = Shape<typeof DATABASE_AGE>;

const VACUUM_HOLDER = z.object({
  kind: z.enum(['session', 'standby', 'prepared transaction', 'replication slot']),
  /** For a session, its pid. */
  name: z.string(),
  age: z.number(),
});
export type VacuumHolder = Shape<typeof VACUUM_HOLDER>;

const CHECKSUM_FAILURES = z.object({
  /** Null for the shared catalogs. */
  database: z.string().nullable(),
  count: z.number(),
  seconds_ago: z.number(),
});

export const WORKLOAD_FACTS = z.object({
  /** The commits that wait for a standby, and the start of the oldest statement. Null unless that one is stuck. */
  blocked_commits: z.object({ count: z.number(), seconds: z.number(), since: z.string() }).nullish(),
  /** The commits that wait, and for how long this process has seen the synchronous standbys confirm nothing. */
  unconfirmed_commits: z.object({ count: z.number(), seconds: z.number() }).nullish(),
  connections: CONNECTION_FACTS,
  /** The CONNECTION LIMIT of a role or a database that is closest to being reached. */
  fullest_limit: CONNECTION_LIMIT.nullable(),
  /** One for each blocker, the longest first. */
  lock_queues: z.array(LOCK_QUEUE),
  /** The first of those with waits of a second or more, with the waiters of them all. 0.13.0 requires it. */
  lock_queue: LOCK_QUEUE.nullish(),
  /** Null while it is less than half full. */
  lock_table: LOCK_TABLE.nullish(),
  /** Both leave out vacuum, index builds, backups and dumps. */
  oldest_transaction: SESSION_FACTS.nullable(),
  longest_idle_transaction: SESSION_FACTS.nullable(),
  oldest_prepared: PREPARED_FACTS.nullable(),
  oldest_xid: DATABASE_AGE,
  oldest_multixact: DATABASE_AGE,
  /** Large multixacts use up this space long before their IDs are old. */
  multixact_members_percent: z.number(),
  /** The owner of the oldest transaction ID that vacuum must keep. */
  vacuum_holder: VACUUM_HOLDER.nullable(),
  /** Those that have not been repaired, most recent first. */
  checksum_failures: z.array(CHECKSUM_FAILURES),
});
export type WorkloadFacts = Shape<typeof WORKLOAD_FACTS>;

export function firstRow(select: string): string {
  return `(select to_json(r) from (${select} limit 1) r)`;
}

const CONNECTIONS = `
  select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0) as limit,
    count(*) as used,
    count(*) filter (where state = 'idle') as idle,
    count(*) filter (where state like 'idle in transaction%') as idle_in_transaction,
    count(*) filter (where wait_event_type = 'Lock') as waiting_for_lock,
    mode() within group (order by usename) as top_user
  from activity where backend_type = 'client backend'`;

/** A small limit is meant to be reached, as by a job that must not run twice. */
const CONNECTION_LIMIT_MIN = 10;

const FULLEST_LIMIT = `
  select kind, name, count(*) as used, allowed as limit from (
    select 'role' as kind, rolname as name, rolconnlimit as allowed from pg_authid where not rolsuper
    union all select 'database', datname, datconnlimit from pg_database) limits
  join (select unnest(array['role', 'database']) as kind, unnest(array[usename, datname]) as name
    from activity where backend_type = 'client backend') clients using (kind, name)
  where allowed >= ${CONNECTION_LIMIT_MIN} group by kind, name, allowed order by count(*)::float / allowed desc`;

export const SESSIONS = `
  select pid, usename as user, datname as database, nullif(application_name, '') as application,
    coalesce(state, backend_type) as state,
    ${seconds('now() - xact_start')} as transaction_seconds, ${seconds('now() - state_change')} as state_seconds
  from activity`;

export const TRANSACTIONS = `${SESSIONS}
  where backend_type = 'client backend' and xact_start is not null
    and application_name !~ '^(pg_dump|pg_restore|pg_amcheck|pgBackRest|Kornak )'
    and pid not in (select p.pid from unnest(array['VACUUM', 'CREATE INDEX']) command, pg_stat_get_progress_info(command) p)`;

/** PostgreSQL shows when a statement began, but not when its wait did. So the same commit must still wait a moment later. */
const BLOCKED_CONFIRM_MS = 750;

function blockedCommits(activity: string): string {
  return firstRow(`
    select count(*), min(query_start) as since, ${seconds('now() - min(query_start)')} as seconds
    from ${activity} where wait_event = 'SyncRep' having min(query_start) < now() - interval '10 seconds'`);
}

/** A client that cancels its commit after a short time leaves no old statement, so the position of the standbys is watched too. */
const WAITING_COMMITS = `
  select count(*), concat((
    select case current_setting('synchronous_commit') when 'remote_apply' then replay_lsn else flush_lsn end
    from pg_stat_get_wal_senders() where sync_state in ('sync', 'quorum') order by 1 desc nulls last
    offset greatest(substring(current_setting('synchronous_standby_names'), '^[^"(0-9]*([0-9]+) *[(]')::int, 1) - 1 limit 1)) as confirmed
  from activity where wait_event = 'SyncRep' having count(*) > 0`;

/**
 * A short wait counts for the locks that are held until a transaction ends, because clients with a timeout never wait long. An old
 * transaction takes the others for a moment, as when it extends a table. Applications wait for advisory locks on purpose.
 */
const WAITERS = `
  select pid, query_start from activity
  where backend_type = 'client backend' and wait_event_type = 'Lock' and wait_event <> 'advisory'
    and (wait_event in ('relation', 'transactionid', 'tuple', 'object') or query_start < now() - interval '1 second')`;

const LOCK_TARGET =
  'locktype, database, relation, page, tuple, virtualxid, transactionid::text, classid, objid, objsubid';
const FOLLOWED_LOCKS_MAX = 32;

/** Those who wait for the same lock have the same blocker. The newest stands for them, because it will be the last to time out. */
const AWAITED_LOCKS = `
  select count(*) as waiting, sum(count(*)) over () as total, (array_agg(pid order by query_start desc))[1] as pid,
    percentile_disc(0.5) within group (order by query_start) as since
  from waiters join pg_lock_status() using (pid) where not granted and exists (select from waiters)
  group by ${LOCK_TARGET}, mode order by sum(now() - query_start) desc limit ${FOLLOWED_LOCKS_MAX}`;

const CHAIN = lockChains('select awaited.pid', {
  next: `select pid from unnest(blocked_by) b (pid) left join activity a using (pid)
    order by a.wait_event_type is not distinct from 'Lock', a.xact_start nulls first limit 1`,
  rowsMax: 9,
});

/**
 * Each blocker has its own queue, so that the waiters for a busy row neither hide those behind an old transaction nor add to them.
 * A sole blocker also gets the waiters for the locks that were not followed.
 */
const LOCK_QUEUES = `
  with followed as materialized (
    select waiting, total, since, (select nullif((array_agg(pid))[count(*)], awaited.pid) from (${CHAIN}) chain) as head
    from (${AWAITED_LOCKS}) awaited)
  select case when count(*) over () = 1 then max(total) else sum(waiting) end as waiting,
    ${seconds('now() - (array_agg(since order by waiting desc))[1]')} as wait_seconds,
    ${firstRow(`${SESSIONS} where pid = head`)} as blocker, head is not distinct from 0 as is_blocker_prepared
  from followed group by head order by 1 desc, 2 desc`;

/** Each process that can take locks adds its share to the table. The 1 is the autovacuum launcher. */
const LOCK_LIMIT = `
  select current_setting('max_locks_per_transaction')::int * (sum(current_setting(name)::int) + 1
    + coalesce(current_setting('autovacuum_worker_slots', true), current_setting('autovacuum_max_workers'))::int) as size
  from unnest(array['max_connections', 'max_prepared_transactions', 'max_worker_processes', 'max_wal_senders']) name`;

/** The table has room for two holders for each object. Fast-path and predicate locks are kept elsewhere. */
const LOCK_TABLE_SQL = `
  with locks as materialized (select * from pg_lock_status() where not fastpath and mode <> 'SIReadLock'),
  objects as (select count(distinct virtualtransaction) as holders from locks
    group by ${LOCK_TARGET}),
  top as (select pid, count(*) as held, count(*) filter (where locktype = 'advisory') as advisory
    from locks group by pid order by held desc limit 1)
  select (select greatest(count(*), sum(holders)::bigint / 2) from objects) as used, size as limit,
    ${firstRow(`${SESSIONS} where pid = top.pid`)} as holder, held, advisory as held_advisory
  from (${LOCK_LIMIT}) room, top where (select count(*) from locks) >= size / 2`;

const PREPARED = `
  select gid, owner, database, ${seconds('now() - prepared')} as seconds, count(*) over () as total
  from pg_prepared_xacts order by prepared`;

/** Every snapshot is as old as the oldest running transaction, so among equals the owner of the transaction ID comes first. */
const VACUUM_HOLDER_SQL = `
  select kind, name, age(id) as age from (
    select 'prepared transaction' as kind, gid as name, transaction as id, 0 as rank from pg_prepared_xact()
    union all select 'session', pid::text, backend_xid, 0 from activity
    union all select 'session', pid::text, backend_xmin, 1 from activity
      where backend_type <> 'walsender' and pid not in (select pid from pg_stat_get_progress_info('VACUUM'))
    union all select 'standby', application_name, backend_xmin, 2 from activity where backend_type = 'walsender'
    union all select 'replication slot', slot_name::text, unnest(array[s.xmin, catalog_xmin]), 2 from pg_get_replication_slots() s) holders
  where id is not null order by age desc, rank`;

/** An interrupted DROP DATABASE leaves the connection limit -2. Vacuum ignores such a database. */
function oldestDatabase(age: string): string {
  return firstRow(
    `select datname as database, ${age} as age from pg_database where datconnlimit <> -2 order by 2 desc, 1`,
  );
}

/** Up to PostgreSQL 18, there is room for 2^32 members. A file has 32 pages, and 20 bytes hold four members. */
const MULTIXACT_MEMBERS = `
  select 100 * count(*) * 32 * (current_setting('block_size')::int / 20 * 4) / ${2 ** 32}
  from pg_ls_dir('pg_multixact/members') where current_setting('server_version_num')::int < 190000`;

const WORKLOAD = `
  with activity as materialized (
    select pid, usename, datname, application_name, backend_type, state, wait_event_type, wait_event,
      xact_start, query_start, state_change, backend_xid, backend_xmin
    from pg_stat_activity where pid <> pg_backend_pid()),
  waiters as (${WAITERS}),
  transactions as (${TRANSACTIONS})
  select ${firstRow(CONNECTIONS)} as connections,
    ${firstRow(FULLEST_LIMIT)} as fullest_limit,
    ${jsonRows(LOCK_QUEUES)} as lock_queues,
    ${firstRow(WAITING_COMMITS)} as commits,
    ${firstRow(LOCK_TABLE_SQL)} as lock_table,
    ${blockedCommits('activity')} as blocked_commits,
    ${firstRow('select * from transactions order by transaction_seconds desc')} as oldest_transaction,
    ${firstRow(`select * from transactions where state like 'idle in transaction%' order by state_seconds desc`)} as longest_idle_transaction,
    ${firstRow(PREPARED)} as oldest_prepared,
    ${oldestDatabase('age(datfrozenxid)')} as oldest_xid,
    ${oldestDatabase('mxid_age(datminmxid)')} as oldest_multixact,
    (${MULTIXACT_MEMBERS}) as multixact_members_percent,
    ${firstRow(VACUUM_HOLDER_SQL)} as vacuum_holder,
    (${CHECKSUM_QUERY}) as checksums`;

const DAMAGED_DATABASES_MAX = 10;

const queueSightings = new Sightings();
const commitSightings = new Sightings();

interface Waits {
  readonly lock_queues: readonly Omit<LockQueue, 'seen_seconds'>[];
  readonly commits: { readonly count: number; readonly confirmed: string } | null;
}

function blockerKey({ blocker }: Pick<LockQueue, 'blocker'>): string {
  return String(blocker?.pid);
}

function timedWaits(
  { lock_queues: found, commits }: Waits,
  server: object,
): Pick<WorkloadFacts, 'lock_queue' | 'lock_queues' | 'unconfirmed_commits'> {
  const queueAge = queueSightings.note(server, found.map(blockerKey));
  const positionAge = commitSightings.note(server, commits === null ? [] : [commits.confirmed]);
  const queues = found.map((queue) => ({ ...queue, seen_seconds: Math.round(queueAge(blockerKey(queue))) }));
  const slow = queues.filter(({ wait_seconds: waited }) => waited >= 1);
  return {
    lock_queues: queues,
    lock_queue:
      slow[0] === undefined ? null : { ...slow[0], waiting: slow.reduce((sum, { waiting }) => sum + waiting, 0) },
    unconfirmed_commits: commits && { count: commits.count, seconds: positionAge(commits.confirmed) },
  };
}

/** `place` must be the same object for all readings of one server. `onError` gets problems with the member's record of checksum failures. */
export async function workloadFacts(
  query: Query,
  place: RecordPlace,
  onError: (error: unknown) => void,
): Promise<WorkloadFacts> {
  type Row = Omit<WorkloadFacts, 'checksum_failures' | 'lock_queue' | 'lock_queues'> &
    Waits & { readonly checksums: string };
  const { checksums, commits, ...facts } = await selectRow<Row>(query, WORKLOAD);
  const waits = timedWaits({ ...facts, commits }, place);
  const damaged = await fromDisk(`checksums ${place.stateDir}`, () =>
    recordChecksumFailures(place, checksums, onError),
  );
  // An empty list would end the alert.
  if (damaged === undefined) throw new Error(`could not read the record of checksum failures in ${place.stateDir}`);
  const failures = damaged
    .toSorted((a, b) => b.failed - a.failed)
    .slice(0, DAMAGED_DATABASES_MAX)
    .map(({ name, count, failed }) => ({
      database: name,
      count,
      seconds_ago: Math.max(0, Date.now() / 1000 - failed),
    }));
  return confirmBlockedCommits(query, { ...facts, ...waits, checksum_failures: failures });
}

async function confirmBlockedCommits(query: Query, facts: WorkloadFacts): Promise<WorkloadFacts> {
  if (!facts.blocked_commits) return facts;
  await sleep(BLOCKED_CONFIRM_MS);
  const { later } = await selectRow<{ later: WorkloadFacts['blocked_commits'] }>(
    query,
    `select ${blockedCommits('pg_stat_activity')} as later`,
  );
  return { ...facts, blocked_commits: later?.since === facts.blocked_commits.since ? later : null };
}
