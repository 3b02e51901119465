// PgBouncer's lookup function is hidden from pg_dump, on which pg_upgrade relies. It is visible for the time of an upgrade.
import { logFailure } from '../../host/problem-of.ts';
import { AUTH_FUNCTION_SQL, HAS_LOOKUP, UNHIDE_LOOKUP_SQL } from '../../routing/pgbouncer/auth-sql.ts';
import { inEachDatabase } from '../check/facts.ts';
import type { Site } from '../journal.ts';

const SQL_MS = 30_000;

export async function setLookupHidden(site: Site, isHidden: boolean): Promise<void> {
  const { member, signal } = site;
  // The users' event triggers must not record or refuse these statements.
  const script = `SET session_replication_role = replica; ${isHidden ? AUTH_FUNCTION_SQL : UNHIDE_LOOKUP_SQL}`;
  for (const { database } of await inEachDatabase(site, `SELECT WHERE ${HAS_LOOKUP}`))
    await member.sql({ timeoutMs: SQL_MS, signal, database }, (query) => query(script));
}

/** After a rollback, whose own cause is the error to report. Logins work either way. */
export function hideLookupAgain(site: Site): Promise<void> {
  return setLookupHidden(site, true).catch((error: unknown) => logFailure(site.context.log, 'upgrade', error));
}
