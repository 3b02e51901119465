// Carries PgBouncer's lookup functions over an upgrade. They are hidden from pg_dump, on which pg_upgrade relies.
import { logFailure } from '../../host/problem-of.ts';
import { AUTH_FUNCTION_SQL, AUTH_USER, LOOKUP_SQL } from '../../routing/pgbouncer/auth-sql.ts';
import { HAS_OLD_LOOKUP, UNHIDE_OLD_LOOKUP_SQL } from '../../routing/pgbouncer/old-lookup/sql.ts';
import { inEachDatabase } from '../check/facts.ts';
import type { UpgradingMember } from '../journal.ts';
import type { PgUpgrade } from './pg-upgrade.ts';

const SQL_MS = 30_000;
/** A user can create a function of that name, and must not get the real one for it. */
const IS_OURS = `EXISTS (SELECT FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_roles o ON o.oid = proowner
  WHERE pronamespace = pg_catalog.to_regnamespace('${AUTH_USER}') AND proname = 'lookup' AND o.rolsuper)`;

/** The databases that have the current function. pg_upgrade cannot keep it, because it is in pg_catalog. */
export async function databasesWithLookup(local: UpgradingMember): Promise<readonly string[]> {
  const rows = await inEachDatabase(local, `SELECT WHERE pg_catalog.to_regproc('${AUTH_USER}_lookup') IS NOT NULL`);
  return rows.map(({ database }) => database);
}

/** The new server must be running privately, so that the first pooled login finds the function. */
export async function recreateLookups({ workshop, next }: PgUpgrade, databases: readonly string[]): Promise<void> {
  for (const database of databases) await workshop.sql(next, database, (query) => query(LOOKUP_SQL));
}

/** The function of Kornak 0.7 and older is visible for the time of an upgrade. */
export async function setLookupHidden(local: UpgradingMember, isHidden: boolean): Promise<void> {
  const { member, signal } = local;
  // The users' event triggers must not record or refuse these statements.
  const script = `SET session_replication_role = replica; ${isHidden ? AUTH_FUNCTION_SQL : UNHIDE_OLD_LOOKUP_SQL}`;
  for (const { database } of await inEachDatabase(local, `SELECT WHERE ${HAS_OLD_LOOKUP} AND ${IS_OURS}`))
    await member.sql({ timeoutMs: SQL_MS, signal, database }, (query) => query(script));
}

/** After a rollback, whose own cause is the error to report. Logins work either way. */
export function hideLookupAgain(local: UpgradingMember): Promise<void> {
  return setLookupHidden(local, true).catch((error: unknown) => logFailure(local.context.log, 'upgrade', error));
}
