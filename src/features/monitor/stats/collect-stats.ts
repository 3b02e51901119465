// Answers a stats request on the local member. Every request has its own connections and one time limit.
import pLimit from 'p-limit';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { isTooManyConnections } from '../../../postgres/access/sql/sql-connection.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { DEFAULT_LIMIT, QUERY_SORTS, TABLE_SORTS } from '../choices.ts';
import { ARCHIVER, RECEIVER, REPLICATION, SLOTS, WAL_END } from '../../health/facts/postgres-facts.ts';
import { DATABASES_AT_ONCE } from '../../health/facts/user-databases.ts';
import type { StatsQuery } from '../requests.ts';
import { jsonRows, selectRow, selectRows } from '../../query.ts';
import { secretsIn, withoutStatementSecrets } from '../secrets.ts';
import { connectionStats, lockStats, relationNames } from './activity.ts';
import { QUERY_CHARS_MAX, statementStats } from './statements.ts';
import type { Stats, StatsData, StatsRequest } from './stats.ts';
import type { StatsView } from './stats.ts';
import { type DatabaseTables, databaseTables, topTables } from './tables.ts';

interface Server {
  readonly name: string;
  /** Uses what is left of the request's time, and at most `limitMs`. */
  readonly sql: <T>(work: (query: Query) => Promise<T>, database?: string, limitMs?: number) => Promise<T>;
  readonly leftMs: () => number;
}

interface ServerOptions {
  /** Connects as a WAL sender if even the superuser's reserved connections are taken. */
  readonly mayUseWalSender?: boolean;
}

const TIMEOUT_MS = 10_000;
/** For what a response can do without: the sizes of the databases, and the names of locked tables. */
const OPTIONAL_MS = 2_500;
/** Too short to read another database. */
const LAST_MS = 20;
/**
 * A statistics query must not queue behind a migration, or appear among the slow queries. An SQL_ASCII server would refuse to send
 * query text that is not valid UTF-8.
 */
const SESSION_SETTINGS = `select set_config('lock_timeout', '2s', false), set_config('pg_stat_statements.track', 'none', false),
  case when current_setting('server_encoding') = 'SQL_ASCII' then set_config('client_encoding', 'SQL_ASCII', false) end`;

const WAL = `
  select ${WAL_END}::text as lsn, directory_bytes, file_count,
    pg_size_bytes(current_setting('max_wal_size')) as max_wal_size_bytes,
    coalesce((select greatest(${WAL_END} - restart_lsn, 0) from pg_replication_slots
      where restart_lsn is not null order by restart_lsn limit 1), 0) as retained_by_slots_bytes,
    greatest(${WAL_END} - redo_lsn, 0) as since_checkpoint_bytes, checkpoint_time as last_checkpoint_at,
    ${jsonRows(ARCHIVER)} -> 0 as archiver
  from pg_control_checkpoint(),
    (select coalesce(sum(size), 0) as directory_bytes, count(*) as file_count from pg_ls_waldir()) files`;

const COLLECTORS: {
  readonly [View in StatsView]: (server: Server, request: StatsRequest) => Promise<StatsData[View]>;
} = {
  replication: ({ sql }) =>
    sql((query) => selectRow(query, `select ${jsonRows(RECEIVER)} -> 0 as receiver, ${jsonRows(REPLICATION)} as rows`)),
  wal: ({ sql }) => sql((query) => selectRow(query, WAL)),
  slots: ({ sql }) => sql(async (query) => ({ rows: await selectRows(query, SLOTS) })),
  connections: ({ sql }, request) => sql((query) => connectionStats(query, request)),
  queries: ({ sql, name }, request) => {
    const sort = QUERY_SORTS.find((each) => each === request.sort) ?? QUERY_SORTS[0];
    return sql((query) => statementStats(query, name, sort, request));
  },
  tables,
  locks,
};

/** Throws KornakError. */
export async function collectStats<View extends StatsView>(
  member: LocalMember,
  view: View,
  { limit = DEFAULT_LIMIT, sort, database, all = false }: StatsQuery,
): Promise<Stats<View>> {
  const server = serverOf(member);
  const request = { limit, sort, database, all };
  if (database !== undefined) await databasesOf(server, database);
  const data = withMaskedQueries(await COLLECTORS[view](server, request), secretsIn(member.config()));
  return { view, member: server.name, taken_at: new Date().toISOString(), ...data };
}

/** The time limit starts with this call. */
export function serverOf(member: LocalMember, { mayUseWalSender = false }: ServerOptions = {}): Server {
  const { name } = member.config();
  const endMs = performance.now() + TIMEOUT_MS;
  const leftMs = (): number => Math.ceil(endMs - performance.now());
  const sql: Server['sql'] = async (work, database, limitMs = Infinity) => {
    const attempt = async (asWalSender: boolean) => {
      const timeoutMs = Math.min(leftMs(), limitMs);
      if (timeoutMs <= 0) throw new Error(`the request took longer than ${TIMEOUT_MS / 1000} s`);
      return member.sql({ timeoutMs, asWalSender, ...(database !== undefined && { database }) }, async (query) => {
        await query(SESSION_SETTINGS);
        return work(query);
      });
    };
    try {
      return await attempt(false).catch((error: unknown) => {
        if (mayUseWalSender && isTooManyConnections(error)) return attempt(true);
        throw error;
      });
    } catch (error) {
      if (error instanceof KornakError) throw error;
      throw new KornakError(MONITOR_ERRORS.queryFailed({ member: name, detail: reasonOf(error) }), { cause: error });
    }
  };
  return { name, sql, leftMs };
}

/** A long text is shortened last, because its end may mention the password that is at its start. */
export function withMaskedQueries<Data extends object>(data: Data, secrets: readonly string[]): Data {
  if (!('rows' in data)) return data;
  const rows = (data.rows as readonly { readonly query?: string | null }[]).map((row) =>
    typeof row.query === 'string'
      ? { ...row, query: withoutStatementSecrets(row.query, secrets).slice(0, QUERY_CHARS_MAX) }
      : row,
  );
  return { ...data, rows };
}

/** All databases that are not templates, or only `wanted`. Throws if `wanted` does not exist. */
export async function databasesOf({ sql }: Server, wanted: string | undefined): Promise<readonly string[]> {
  const all = await sql((query) =>
    selectRows<{ name: string; is_template: boolean }>(
      query,
      'select datname as name, datistemplate as is_template from pg_database where datallowconn order by 1',
    ),
  );
  const names = all.filter((row) => !row.is_template).map(({ name }) => name);
  if (wanted === undefined) return names;
  if (all.some(({ name }) => name === wanted)) return [wanted];
  throw new KornakError(MONITOR_ERRORS.noSuchDatabase({ database: wanted, databases: names.join(', ') }));
}

/** If measuring the databases takes too long, the number of blocks that each has accessed stands in for its size. */
async function largestDatabasesFirst({ sql }: Server): Promise<readonly string[]> {
  const by = (size: string) => (query: Query) =>
    query(`select datname from pg_database where datallowconn and not datistemplate order by ${size}(oid) desc, 1`);
  const rows = await sql(by('pg_database_size'), undefined, OPTIONAL_MS).catch(() =>
    sql(by('pg_stat_get_db_blocks_fetched')),
  );
  return rows.map(({ datname }) => String(datname)).filter((name) => name !== PROBE_NAME);
}

async function tables(
  server: Server,
  { limit, database: wanted, ...request }: StatsRequest,
): Promise<StatsData['tables']> {
  const sort = TABLE_SORTS.find((each) => each === request.sort) ?? TABLE_SORTS[0];
  let found: DatabaseTables = { table_count: 0, rows: [] };
  const skipped: StatsData['tables']['skipped'][number][] = [];
  const databases = wanted === undefined ? await largestDatabasesFirst(server) : [wanted];
  await pLimit(DATABASES_AT_ONCE).map(databases, async (database) => {
    try {
      const { table_count: count, rows } = await server.sql((query) => databaseTables(query, sort, limit), database);
      found = { table_count: found.table_count + count, rows: topTables([...found.rows, ...rows], sort, limit) };
    } catch (error) {
      if (skipped.length === databases.length - 1) throw error;
      skipped.push({
        database,
        reason: reasonOf(error instanceof Error ? error.cause : error),
        is_out_of_time: server.leftMs() < LAST_MS,
      });
    }
  });
  return { ...found, database_count: databases.length, skipped };
}

async function locks(server: Server, request: StatsRequest): Promise<StatsData['locks']> {
  const { waiting_count: count, rows } = await server.sql((query) => lockStats(query, request));
  const targetOf = await relationNamer(server, rows);
  const named = rows.map(({ relation, ...row }) =>
    relation === null ? row : { ...row, target: targetOf({ ...row, relation }) },
  );
  return { waiting_count: count, rows: named };
}

interface LockTarget {
  readonly database: string | null;
  readonly target: string | null;
  readonly relation: number | null;
}

/** Returns a function that adds the relation's name to one of these targets, or its OID if the name cannot be read. */
export async function relationNamer(
  { sql }: Server,
  targets: readonly LockTarget[],
): Promise<(lock: LockTarget) => string> {
  const names = new Map<string | null, ReadonlyMap<number, string> | undefined>();
  for (const { database, relation } of targets) {
    if (database === null || relation === null || names.has(database)) continue;
    const oids = targets.flatMap((row) => (row.database === database ? (row.relation ?? []) : []));
    names.set(database, await sql((query) => relationNames(query, oids), database, OPTIONAL_MS).catch(() => undefined));
  }
  return ({ database, target, relation }) =>
    relation === null ? (target ?? '') : `${target} ${names.get(database)?.get(relation) ?? relation}`;
}
