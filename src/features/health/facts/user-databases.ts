// Visits the applications' databases to read their catalogs.
import { PROBE_NAME } from '../../../config/features/probe.ts';
import type { LocalMember, Query, SqlOptions } from '../../feature.ts';

/** Fewer than the connections that PostgreSQL reserves for superusers, of which the agent needs one. */
export const DATABASES_AT_ONCE = 2;
const LIST_MS = 5_000;

/** A connection to a template would keep CREATE DATABASE waiting. An interrupted DROP DATABASE leaves the connection limit -2. */
const DATABASES = `
  select datname from pg_database
  where datallowconn and not datistemplate and datconnlimit <> -2 and datname <> '${PROBE_NAME}' and datname !~ '^kornak_(import|dump_restore)_'
  order by pg_stat_get_db_blocks_fetched(oid) desc, 1`;

/** An SQL_ASCII server would refuse to send a name that is not valid UTF-8. */
const SETTINGS = `select set_config('lock_timeout', '100', false), set_config('pg_stat_statements.track', 'none', false),
  case when current_setting('server_encoding') = 'SQL_ASCII' then set_config('client_encoding', 'SQL_ASCII', false) end`;

/** The busiest first. */
export async function userDatabases(member: Pick<LocalMember, 'sql'>): Promise<readonly string[]> {
  const rows = await member.sql({ timeoutMs: LIST_MS }, (query) => query(DATABASES));
  return rows.map(({ datname }) => String(datname));
}

/** Like `member.sql`, in a session that does not queue behind a migration or appear in pg_stat_statements. */
export function inDatabase<T>(
  member: Pick<LocalMember, 'sql'>,
  options: SqlOptions & { readonly database: string },
  work: (query: Query) => Promise<T>,
): Promise<T> {
  return member.sql(options, async (query) => {
    await query(SETTINGS);
    return work(query);
  });
}
