// Lists and signals the sessions of the local server. The statements have no parameters, so that a WAL sender can run them.
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { FeatureEvent, LocalMember, Query } from '../../feature.ts';
import { seconds } from '../../health/facts/postgres-facts.ts';
import { lockChains } from '../../lock-chains.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { secretsIn } from '../secrets.ts';
import { databasesOf, relationNamer, serverOf, withMaskedQueries } from '../stats/collect-stats.ts';
import { plain } from '../text.ts';
import type { PoolClients } from './pool-clients.ts';
import {
  blockingTree,
  chosenSessions,
  type ServerSession,
  type SessionAction,
  type SessionFilter,
  type SessionList,
  type SignalRequest,
  type SignalResult,
} from './sessions.ts';
import { checkedSession, sessionText } from './signal.ts';

const TRACED_MAX = 1_000;
const OLDEST_WAITERS = `select pid from pg_stat_activity where wait_event_type = 'Lock' order by state_change limit ${TRACED_MAX}`;
const STOP_MS = 3_000;
const POLL_MS = 50;
const WAITS_FOR_STANDBY = `wait_event is not distinct from 'SyncRep'`;

function utc(column: string): string {
  return `to_char(${column} at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')`;
}

const SESSIONS = `
  with traced as materialized (${lockChains(OLDEST_WAITERS)}),
  awaited as materialized (
    select distinct on (pid) pid, json_build_object('mode', mode, 'relation', relation::bigint,
      'target', locktype || coalesce(' ' || transactionid, '')) as lock
    from pg_locks where not granted and exists (select from traced))
  select pid, ${utc('backend_start')} as started_at, ${utc('query_start')} as query_started_at,
    ${utc('xact_start')} as transaction_started_at, backend_type,
    datname as database, usename as user, application_name as application, host(client_addr) as client_addr, state,
    wait_event_type || ':' || wait_event as wait_event, lock, array(select distinct unnest(blocked_by) order by 1) as blocked_by,
    ${WAITS_FOR_STANDBY} as waits_for_standby,
    (usename = session_user and application_name like 'Kornak %') is true as is_kornak,
    ${seconds('clock_timestamp() - backend_start')} as session_seconds,
    ${seconds('clock_timestamp() - xact_start')} as transaction_seconds,
    ${seconds('clock_timestamp() - state_change')} as state_seconds, left(query, 4000) as query
  from pg_stat_activity left join traced using (pid) left join awaited using (pid) where pid <> pg_backend_pid()
  union all
  select 0, null, null, null, 'prepared transaction', null, null, null, null, 'prepared transaction', null, null, '{}', false, false,
    null, ${seconds('clock_timestamp() - min(prepared)')}, null,
    left(string_agg(format('%L in %I', gid, database), ', ' order by prepared), 4000)
  from pg_prepared_xacts having count(*) > 0
  order by transaction_seconds desc nulls last, state_seconds desc`;

function readSessions(query: Query): Promise<{ readonly max: number; readonly sessions: readonly ServerSession[] }> {
  return selectRow(query, `select current_setting('max_connections')::int as max, ${jsonRows(SESSIONS)} as sessions`);
}

/** Throws KornakError. */
export async function listSessions(
  member: LocalMember,
  filter: SessionFilter,
  pool?: PoolClients,
): Promise<Omit<SessionList, 'crowded_proxies'>> {
  const server = serverOf(member, { mayUseWalSender: true });
  if (filter.database !== undefined) await databasesOf(server, filter.database);
  const { max, sessions } = await server.sql(readSessions);
  const { rows: chosen, omitted_count: omitted } = chosenSessions(blockingTree(sessions), filter);
  const rows = (await pool?.annotate(chosen, async () => (await server.sql(readSessions)).sessions)) ?? chosen;
  const targetOf = await relationNamer(
    server,
    rows.flatMap(({ database, lock }) => (lock === null ? [] : [{ database, ...lock }])),
  );
  const clients = sessions.filter(({ backend_type: type }) => type === 'client backend');
  const list = {
    member: server.name,
    taken_at: new Date().toISOString(),
    max_connections: max,
    total: clients.length,
    active: clients.filter(({ state }) => state === 'active').length,
    idle_in_transaction: clients.filter(({ state }) => state?.startsWith('idle in transaction')).length,
    waiting_for_lock: clients.filter(({ lock }) => lock !== null).length,
    omitted_count: omitted,
    rows: rows.map((row) => ({ ...row, lock: row.lock && { ...row.lock, target: targetOf({ ...row, ...row.lock }) } })),
  };
  return withMaskedQueries(list, secretsIn(member.config()));
}

interface Signal extends SignalRequest {
  readonly action: SessionAction;
  readonly pid: number;
  readonly caller: string;
  readonly transaction?: string | undefined;
}

/** Throws KornakError. The event has no query text, because it is stored in etcd and logged. */
export function signalSession(
  member: LocalMember,
  signal: Signal,
  publish: (event: FeatureEvent) => void,
): Promise<SignalResult> {
  const { sql, name } = serverOf(member, { mayUseWalSender: true });
  const {
    action,
    pid,
    caller,
    transaction,
    started_at: startedAt,
    allow_unreplicated: allowsUnreplicated = false,
  } = signal;
  const unknownOutcome = (error: unknown): never => {
    throw new KornakError(MONITOR_ERRORS.signalUnconfirmed({ pid, member: name, detail: reasonOf(error) }));
  };
  return sql(async (query) => {
    const session = checkedSession((await readSessions(query)).sessions, {
      ...signal,
      member: name,
      transaction_started_at: transaction,
    });
    const sameQuery = `state = 'active' and ${utc('query_start')} = ${literal(session.query_started_at ?? '')}`;
    const target = `pg_stat_activity where pid = ${pid} and ${utc('backend_start')} = ${literal(startedAt)}
      and ${action === 'cancel' ? sameQuery : 'true'}`;
    const sameTransaction =
      action === 'end' && transaction !== undefined
        ? `(${utc('xact_start')} <> ${literal(transaction)}) is not true`
        : 'true';
    // The statement that sends the signal repeats the checks.
    const [sent] = await query(
      `select pg_${action === 'cancel' ? 'cancel' : 'terminate'}_backend(pid) as is_sent, ${WAITS_FOR_STANDBY} as waited
       from ${target} and (${sameTransaction}) and (${allowsUnreplicated} or not (${WAITS_FOR_STANDBY}))`,
    ).catch(unknownOutcome);
    if (sent?.['is_sent'] !== true) throw new KornakError(MONITOR_ERRORS.sessionChanged({ pid, member: name }));
    publish({
      kind: action === 'cancel' ? 'session.cancelled' : 'session.ended',
      text: plain(`${action === 'cancel' ? 'cancelling the query of' : 'ending'} ${sessionText(session)}`),
      evidence: { requested_by: caller, started_at: startedAt, waited_for_standby: sent['waited'] === true },
    });
    return { has_stopped: await disappears(query, target).catch(unknownOutcome) };
  });
}

async function disappears(query: Query, target: string): Promise<boolean> {
  const endMs = performance.now() + STOP_MS;
  while ((await query(`select pid from ${target}`)).length > 0) {
    if (performance.now() > endMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}
