// The database into which a dump is loaded before anything gets its final name.
import { randomBytes } from 'node:crypto';
import { identifier } from '../../postgres/bootstrap/create-roles.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import { literal } from '../../postgres/sql/sql-connection.ts';
import { isOver } from '../../system/deadline.ts';
import type { Query } from '../feature.ts';
import { AUTH_FUNCTION_SQL, AUTH_USER } from '../routing/pgbouncer/auth-sql.ts';
import type { DumpedDatabase } from './status.ts';
import type { Context, Tools } from './tools.ts';

const PREFIX = 'kornak_dump_restore_';
const CLEAN_UP_MS = 60_000;
const SCRATCHES = `SELECT datname, oid IN (SELECT subdbid FROM pg_subscription) AS subscribes
  FROM pg_database WHERE datname ~ '^${PREFIX}[0-9a-f]{8}$'`;
const SUBSCRIPTIONS = `SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
  WHERE datname = current_database()`;

export function newScratchName(): string {
  return PREFIX + randomBytes(4).toString('hex');
}

export async function createScratch(query: Query, scratch: string, dumped: DumpedDatabase | undefined): Promise<void> {
  const options = Object.entries(dumped?.options ?? {}).map(
    ([name, text]) => `${identifier(name.toLowerCase())} ${literal(text)}`,
  );
  const owner = dumped === undefined ? [] : [`OWNER ${identifier(dumped.owner)}`];
  await query(`CREATE DATABASE ${scratch} ${['TEMPLATE template0', ...owner, ...options].join(' ')}`);
}

/**
 * An SQL file's subscriptions name the replication slots of the original. Dropping one in the usual way would drop that slot on the
 * publisher, and keeping one prevents DROP DATABASE.
 */
export async function dropSubscriptions(query: Query): Promise<void> {
  // Event triggers of the dumped database must not fire.
  await query('SET session_replication_role = replica');
  for (const { subname } of await query(SUBSCRIPTIONS)) {
    const name = identifier(String(subname));
    await query(`ALTER SUBSCRIPTION ${name} DISABLE`);
    await query(`ALTER SUBSCRIPTION ${name} SET (slot_name = NONE)`);
    await query(`DROP SUBSCRIPTION ${name}`);
  }
}

/** Neither template0 nor a dump has PgBouncer's lookup function. */
export async function admitPgbouncer(query: Query): Promise<void> {
  await query('SET session_replication_role = replica');
  if ((await query('SELECT FROM pg_roles WHERE rolname = $1', [AUTH_USER])).length > 0) await query(AUTH_FUNCTION_SQL);
}

/**
 * Includes what an interrupted restore left. After a cancellation, another restore may have begun, so only `own` is dropped,
 * and only the local server can still be reached. If that is a replica, the next restore cleans up.
 */
export async function dropScratches({ member, log }: Context, tools: Tools, own: string): Promise<void> {
  const sql: Tools['sql'] = (database, work) =>
    member !== undefined && isOver(tools.deadline)
      ? member.sql({ timeoutMs: CLEAN_UP_MS, ...(database !== undefined && { database }) }, work)
      : tools.sql(database, work);
  try {
    for (const { datname, subscribes } of await sql(undefined, (query) => query(SCRATCHES))) {
      const name = String(datname);
      if (name !== own && isOver(tools.deadline)) continue;
      await sql(undefined, (query) =>
        query('SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1', [name]),
      );
      if (subscribes === true) await sql(name, dropSubscriptions);
      await sql(undefined, (query) => query(`DROP DATABASE ${name}`));
    }
  } catch (error) {
    log.log('WARNING', `could not drop the scratch database: ${reasonOf(error)}`);
  }
}
