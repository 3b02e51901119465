// Finds lookup functions that Kornak 0.3 or older created under a database's default role or default privileges.
import type { LocalMember } from '../../../feature.ts';
import { AUTH_USER, DATABASES_SQL } from '../auth-sql.ts';

/** Whoever can replace the function decides which passwords PgBouncer accepts. Whoever can call an old one reads every verifier. */
export const UNSAFE_SQL = `SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace, pg_roles r
  WHERE nspname = '${AUTH_USER}' AND proname = 'lookup' AND NOT rolsuper AND rolname <> '${AUTH_USER}'
    AND (r.oid IN (proowner, nspowner) OR prosrc NOT LIKE '%session_user%'
      AND has_schema_privilege(r.oid, n.oid, 'USAGE') AND has_function_privilege(r.oid, p.oid, 'EXECUTE'))
  LIMIT 1`;

/** Yields the databases that have one. It connects to each, unless PgBouncer's role does not exist. */
export async function* unsafeLookups(
  member: Pick<LocalMember, 'sql'>,
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
): AsyncGenerator<string> {
  const databases = await member.sql(options, (query) =>
    query(`SELECT datname FROM (${DATABASES_SQL}) d WHERE to_regrole('${AUTH_USER}') IS NOT NULL`),
  );
  for (const database of databases.map(({ datname }) => String(datname))) {
    options.signal?.throwIfAborted();
    if ((await member.sql({ ...options, database }, (query) => query(UNSAFE_SQL))).length > 0) yield database;
  }
}
