// Runs ANALYZE in one database, and gives way as autovacuum does. PostgreSQL cancels only autovacuum's own workers for a waiting
// session, so a second connection watches the locks.
import { isStatementError } from '../../../postgres/access/sql/sql-connection.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { deadlineIn, pause } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import type { BackgroundWork } from '../../background-work.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { inDatabase } from '../../health/facts/user-databases.ts';
import { selectRows } from '../../query.ts';

export interface Table {
  readonly oid: number;
  /** Quoted for SQL. */
  readonly name: string;
}

export interface Work {
  readonly database: string;
  /** Each table is removed when its turn begins. */
  readonly queue: Table[];
  readonly mayContinue: () => boolean;
  readonly onFailure: (reason: string) => void;
}

export type Server = Pick<LocalMember, 'sql' | 'breaker'>;

const APPLICATION = 'Kornak analyze';
const LIST_MS = 30_000;
const SESSION_MS = 1_800_000;
/** A session starts no table after this time, so each has most of the session's time, and the backend's caches stay small. */
const LAST_START_MS = 30_000;
const WATCH_EVERY_MS = 250;
const WATCH_MS = 2_000;
const BETWEEN_TABLES_MS = 50;

/** A promotion writes the history file of its timeline. The first timeline has none. */
const PROMOTED_AT = `(select modification
  from pg_stat_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', true))`;

/** The changed rows at which autovacuum analyzes a table, by the settings that `valueOf` gives. */
function analyzeThreshold(valueOf: (name: string) => string): string {
  const [base, share] = ['threshold', 'scale_factor'].map((name) => valueOf(`'autovacuum_analyze_${name}'`));
  return `${base}::float8 + ${share}::float8 * greatest(reltuples, 0)`;
}

function ownSetting(name: string): string {
  return `(select option_value from pg_options_to_table(reloptions) where option_name = ${name})`;
}

/** The number of changed rows is unknown, so any threshold above the server's may be meant to keep autovacuum away. */
const ADMITS_AUTOVACUUM = `(reloptions is null or coalesce(${ownSetting(`'autovacuum_enabled'`)}::bool, true)
  and ${analyzeThreshold((name) => `coalesce(${ownSetting(name)}, current_setting(${name}))`)}
    <= ${analyzeThreshold((name) => `current_setting(${name})`)})`;

/**
 * From PostgreSQL 15, a former primary keeps the counters of its last term, so their time counts. Statistics of an empty table would
 * mislead the planner once it fills. Of the catalogs, only large ones matter. Nothing here locks a table.
 */
const DUE = `
  with tables as materialized (
    select oid, relpages, reltuples from pg_class
    where relkind in ('r', 'm') and relpersistence <> 't' and current_setting('autovacuum')::bool and current_setting('track_counts')::bool
      and (oid >= 16384 or relpages > 1000 and oid <> 'pg_statistic'::regclass)
      and ${ADMITS_AUTOVACUUM}
      and greatest(pg_stat_get_last_analyze_time(oid), pg_stat_get_last_autoanalyze_time(oid), '-infinity')
        <= coalesce(${PROMOTED_AT}, '-infinity'))
  select oid::bigint, oid::regclass::text as name from tables, pg_stat_file(pg_relation_filepath(oid), true) where size > 0
  order by reltuples > 0, pg_stat_get_mod_since_analyze(oid) desc, size desc, oid`;

const SETTINGS = `
  select set_config(name, value, false) from json_each_text($1) settings (name, value)
  where current_setting(name, true) is not null`;

const SESSION = {
  application_name: APPLICATION,
  // ANALYZE runs the functions in index expressions, as the table's owner.
  search_path: 'pg_catalog, pg_temp',
  // It must not keep its lock while it waits for a standby.
  synchronous_commit: 'local',
  // Reads at most 2,000 pages a second.
  vacuum_cost_delay: 10,
  vacuum_cost_limit: 200,
  vacuum_cost_page_miss: 10,
  // Without prefetching, a client waits for at most one of its reads.
  maintenance_io_concurrency: 0,
  // From PostgreSQL 14, the statement ends if this process dies.
  client_connection_check_interval: 1000,
  log_min_duration_statement: -1,
};

const OWN_SESSION = `pg_stat_activity where application_name = '${APPLICATION}' and usename = session_user`;

/**
 * A concurrent index build waits for the transaction instead of the table. A statement that drops, renames or copies the database locks
 * it, and then waits up to 5 s for its sessions to leave. Clients are also blocked if this session has, or would take, the last free connection.
 */
const BLOCKED = `
  with own as materialized (select pid, datid from ${OWN_SESSION}),
  locks as materialized (select * from pg_locks where not granted or locktype = 'object' or pid in (select pid from own))
  select from own join locks held using (pid) join locks wanted on not wanted.granted and wanted.pid <> own.pid
    and ((wanted.database, wanted.relation) = (held.database, held.relation) or wanted.virtualxid = held.virtualxid)
  union all
  select from own join locks on classid = 'pg_database'::regclass and objid = datid and mode in ('ShareLock', 'AccessExclusiveLock')
  union all
  select from pg_stat_activity where backend_type = 'client backend' and pid not in (select pid from own)
  having count(*) + 1 >= current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
    - coalesce(current_setting('reserved_connections', true)::int, 0)
  limit 1`;

/** The tables that have not been analyzed since this server became the primary or lost its counters, the most urgent first. */
export function dueTables(server: Pick<Server, 'sql'>, database: string): Promise<readonly Table[]> {
  const options = { database, timeoutMs: LIST_MS, task: 'the search for tables to analyze' };
  return inDatabase(server, options, (query) => selectRows<Table>(query, DUE));
}

export function analysisOf(database: string, table: Table): BackgroundWork {
  return { task: 'ANALYZE', database, table };
}

/** Analyzes some tables of the queue in one session. It returns early to give way. `dueTables` shows which ones were skipped. */
export async function analyzeSome(server: Server, work: Work): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  const ask = (text: string) => server.sql({ timeoutMs: WATCH_MS, reusesConnection: true }, (query) => query(text));
  const mayRun = async (): Promise<boolean> =>
    !signal.aborted && work.mayContinue() && (await ask(BLOCKED)).length === 0;
  const watch = async (): Promise<boolean> => {
    do await rest(WATCH_EVERY_MS, signal);
    while (await mayRun());
    return false;
  };
  const options = { database: work.database, timeoutMs: SESSION_MS, signal };
  let isComplete = false;
  try {
    if (!(await mayRun())) return;
    isComplete = await Promise.race([
      watch(),
      inDatabase(server, options, (query) => analyze(query, server, work, signal)),
    ]);
  } finally {
    ended.abort();
    // A cancel request would be lost if it arrived just before the statement.
    if (!isComplete) await ask(`select pg_terminate_backend(pid) from ${OWN_SESSION}`);
  }
}

async function analyze(query: Query, { breaker }: Server, work: Work, signal: AbortSignal): Promise<true> {
  const { database, queue, onFailure } = work;
  await query(SETTINGS, [JSON.stringify(SESSION)]);
  const lastStartMs = performance.now() + LAST_START_MS;
  while (!signal.aborted && performance.now() < lastStartMs) {
    const table = queue.shift();
    if (table === undefined) break;
    try {
      await breaker.run(analysisOf(database, table), () => query(`ANALYZE (SKIP_LOCKED) ${table.name}`));
    } catch (error) {
      if (!(error instanceof SqlFailure) || !isStatementError(error)) throw error;
      // The message could quote a row.
      onFailure(`${table.name} failed with SQLSTATE ${error.code}`);
      // After a PANIC, the next table would be blamed for the end of this session.
      break;
    }
    await rest(BETWEEN_TABLES_MS, signal);
  }
  return true;
}

export function rest(ms: number, signal: AbortSignal): Promise<void> {
  return pause(ms, deadlineIn(PROCESS_CLOCK, ms, signal));
}
