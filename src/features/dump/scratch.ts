// The database into which a dump is loaded before anything gets its final name.
import { randomBytes } from 'node:crypto';
import { reasonOf } from '../../core/basics/thrown.ts';
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { isOver } from '../../system/deadline.ts';
import type { Query } from '../feature.ts';
import { dropSubscriptions } from '../import/staging/staging.ts';
import { dropLoader } from './interrupted.ts';
import { type Released, releaseNames } from './returned-roles.ts';
import { STAND_IN } from './roles.ts';
import type { Context, Tools } from './tools.ts';

const PREFIX = 'kornak_dump_restore_';
const CLEAN_UP_MS = 60_000;
const SCRATCHES = `SELECT datname, oid IN (SELECT subdbid FROM pg_subscription) AS subscribes
  FROM pg_database WHERE datname ~ '^${PREFIX}[0-9a-f]{8}$'`;
/** Kornak 0.11 also gave such a name to a role that filled materialized views. */
const LOADERS = `SELECT rolname FROM pg_roles WHERE rolname ~ '^${PREFIX}[0-9a-f]{8}$'`;
const STAND_INS = `SELECT oid::regrole::text AS name FROM pg_roles r WHERE NOT rolcanlogin AND shobj_description(oid, 'pg_authid') = $1
  AND NOT EXISTS (SELECT FROM pg_shdepend WHERE refobjid = r.oid AND dbid <> 0)`;

export function newScratchName(): string {
  return PREFIX + randomBytes(4).toString('hex');
}

/** Only superusers can connect until the connection limit is lifted. */
export async function createScratch(
  query: Query,
  scratch: string,
  owner: string | undefined,
  locale: Readonly<Record<string, string>> = {},
): Promise<void> {
  const options = [
    ...(owner === undefined ? [] : [`OWNER ${identifier(owner)}`]),
    ...Object.entries(locale).map(([name, text]) => `${identifier(name.toLowerCase())} ${literal(text)}`),
  ];
  await query(`CREATE DATABASE ${scratch} TEMPLATE template0 CONNECTION LIMIT 0 ${options.join(' ')}`);
  await query(`REVOKE ALL ON DATABASE ${scratch} FROM PUBLIC`);
}

/**
 * Includes what an interrupted restore left. After a cancellation, another restore may have begun, so only `own` is dropped,
 * and only the local server can still be reached. If that is a replica, the next restore cleans up. `created` are this restore's roles.
 */
export async function dropScratches(
  { member, log }: Context,
  tools: Tools,
  own: string,
  created: readonly string[] = [],
): Promise<Released> {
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
      if (subscribes === true) await sql(name, (query) => dropSubscriptions(query, name));
      await sql(undefined, (query) => query(`DROP DATABASE ${name}`));
    }
    return await sql<Released>(undefined, async (query) => {
      for (const { rolname } of await query(LOADERS))
        if (rolname === own || !isOver(tools.deadline)) await dropLoader(query, String(rolname));
      for (const { name } of await query(STAND_INS, [STAND_IN])) await query(`DROP ROLE ${String(name)}`);
      // A scratch database that is left belongs to another restore, which needs the names.
      return (await query(SCRATCHES)).length > 0 ? new Map<string, null>() : releaseNames(query, created);
    });
  } catch (error) {
    log.log('WARNING', `could not drop the scratch database or its roles: ${reasonOf(error)}`);
    return new Map<string, null>();
  }
}
