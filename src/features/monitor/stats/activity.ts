// Sessions and their locks.
import { parsedSql } from '../../../postgres/access/sql/statement-kinds.ts';
import type { Query } from '../../feature.ts';
import { seconds } from '../../health/facts/postgres-facts.ts';
import { lockChains } from '../../lock-chains.ts';
import { jsonRows, selectRow } from '../../query.ts';
import type { StatsData, StatsRequest } from './stats.ts';

const CLIENTS = `pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()`;

/** Working sessions come first, those with the oldest transaction before the others. */
const SESSIONS = `
  select pid, datname as database, usename as user, application_name as application, host(client_addr) as client_addr,
    state, wait_event_type || ':' || wait_event as wait_event,
    ${seconds('clock_timestamp() - xact_start')} as transaction_seconds,
    ${seconds('clock_timestamp() - state_change')} as state_seconds, query
  from ${CLIENTS} and ($2::text is null or datname = $2)
  order by xact_start nulls last, state_change limit $1`;

const CONNECTIONS = `
  select current_setting('max_connections')::int as max_connections, count(*) as total,
    count(*) filter (where state = 'active') as active,
    count(*) filter (where state = 'idle') as idle,
    count(*) filter (where state like 'idle in transaction%') as idle_in_transaction,
    count(*) filter (where wait_event_type = 'Lock') as waiting_for_lock,
    ${jsonRows(SESSIONS)} as rows
  from ${CLIENTS}`;

export function connectionStats(query: Query, { limit, database }: StatsRequest): Promise<StatsData['connections']> {
  return selectRow(query, CONNECTIONS, [limit, database ?? null]);
}

const WAITERS = `select pid from pg_stat_activity where wait_event_type = 'Lock' and ($2::text is null or datname = $2)`;

const LOCKS = `
  with waiting as materialized (${lockChains(WAITERS)}),
  involved as (select pid from waiting union select unnest(blocked_by) from waiting)
  select (select count(*) from waiting) as waiting_count, ${jsonRows(`
    select i.pid, coalesce(w.blocked_by, '{}') as blocked_by, a.datname as database, a.usename as user,
      case when i.pid = 0 then 'prepared transaction' else coalesce(a.state, a.backend_type) end as state,
      l.mode, l.locktype || coalesce(' ' || l.transactionid, '') as target, l.relation::bigint,
      ${seconds('clock_timestamp() - a.xact_start')} as transaction_seconds, a.query, ${parsedSql('a')} as parsed
    from involved i left join waiting w using (pid) left join pg_stat_activity a using (pid)
      left join pg_locks l on l.pid = i.pid and not l.granted
    order by w.pid is not null, a.xact_start, i.pid limit $1`)} as rows`;

export type LocksWithRelations = Omit<StatsData['locks'], 'rows'> & {
  readonly rows: readonly (StatsData['locks']['rows'][number] & { readonly relation: number | null })[];
};

export function lockStats(query: Query, { limit, database }: StatsRequest): Promise<LocksWithRelations> {
  return selectRow(query, LOCKS, [limit, database ?? null]);
}

/** Qualified names by OID. Only a session in the relation's own database can look them up. */
export async function relationNames(query: Query, oids: readonly number[]): Promise<ReadonlyMap<number, string>> {
  const rows = await query(
    `select c.oid::text, format('%I.%I', nspname, relname) as name
     from pg_class c join pg_namespace n on n.oid = relnamespace where c.oid = any('{${oids.join(',')}}'::oid[])`,
  );
  return new Map(rows.map(({ oid, name }) => [Number(oid), String(name)]));
}
