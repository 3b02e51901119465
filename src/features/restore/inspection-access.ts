// Lets the cluster's users log in to an inspected copy as they do on the primary now, with the member's TLS settings.
// The copy's own roles are from the past, and would admit a user who has been dropped or whose password has leaked.
import { resolve } from 'node:path';
import { z } from 'zod';
import { reasonOf } from '../../core/basics/thrown.ts';
import { literal } from '../../core/model/sql-quote.ts';
import type { Instance } from '../copies/instance.ts';
import type { Parameters } from '../copies/server-settings.ts';
import { jsonRows } from '../query.ts';
import { UNOBSERVED } from './copy/roles.ts';
import { remotePrimary } from './primary-sql.ts';

export interface CurrentLogins {
  /** Statements for the promoted copy. They contain password verifiers. */
  readonly statements: readonly string[];
  /** False if the primary could not be asked. */
  readonly admitsUsers: boolean;
}

const SQL_MS = 10_000;
const IS_OTHER_LOGIN = 'a.rolcanlogin AND a.rolname <> session_user';

/** Identifies the row `o` across a rename, such as that of a dropped owner. It matches nothing in another cluster. */
const ID = `(SELECT system_identifier FROM pg_control_system()) || '/' || o.oid`;

/** What the role `a` has through itself and its direct and indirect memberships. Each right is spelled by name and by ID. */
const RIGHTS = `WITH RECURSIVE reached(oid) AS (SELECT a.oid UNION SELECT roleid FROM pg_auth_members JOIN reached ON member = reached.oid)
  SELECT kind || ' name ' || o.rolname AS by_name, kind || ' id ' || ${ID} AS by_id FROM reached JOIN pg_authid o USING (oid),
    LATERAL (VALUES ('member', true), ('inherits', pg_has_role(a.oid, o.oid, 'USAGE')), ('superuser', o.rolsuper),
      ('replication', o.rolreplication), ('bypassrls', o.rolbypassrls)) r(kind, applies) WHERE applies`;

const LOGINS = `SELECT rolname AS name, rolpassword AS verifier, rolvaliduntil AS valid_until, rolsuper AS is_superuser,
    ARRAY(SELECT unnest(ARRAY[by_name, by_id]) FROM (${RIGHTS}) r) AS rights
  FROM pg_authid a WHERE rolcanlogin AND (rolsuper OR rolconnlimit <> 0)`;
const DATABASES = `SELECT datname AS name, ${ID} AS id, ARRAY(SELECT rolname FROM pg_authid a
  WHERE rolcanlogin AND datallowconn AND datconnlimit NOT IN (0, -2) AND has_database_privilege(a.oid, o.oid, 'CONNECT')) AS users
  FROM pg_database o`;
/** A replica may be hours behind. */
const ACCESS = `SELECT ${jsonRows(LOGINS)}::text AS logins, ${jsonRows(DATABASES)}::text AS databases WHERE NOT pg_is_in_recovery()`;

/** The command for a key's passphrase is left out, because it may contain a secret, and these settings go on a command line. */
const TLS = `SELECT json_object_agg(name, setting)::text AS tls FROM pg_settings
  WHERE name ~ '^ssl' AND name !~ 'passphrase' AND context = 'sighup'`;

/** If the primary does not answer, only the superuser keeps its login. */
export async function readCurrentLogins(local: Instance): Promise<CurrentLogins> {
  const { context, member, signal } = local;
  try {
    const primary = remotePrimary(local, context.cluster().view) ?? member;
    const [row] = await primary.sql({ timeoutMs: SQL_MS, signal }, (query) => query(ACCESS));
    if (row === undefined) throw new Error('the cluster has no primary');
    const statements = [...loginStatements(String(row['logins'])), ...connectStatements(String(row['databases']))];
    return { statements, admitsUsers: true };
  } catch (error) {
    signal.throwIfAborted();
    context.log.log(
      'WARNING',
      `the copy admits only the superuser, because the primary's users cannot be read: ${reasonOf(error)}`,
    );
    return { statements: loginStatements('[]'), admitsUsers: false };
  }
}

/** Undefined if the copy gets no TLS. Setup's rules then admit nobody over TCP. */
export async function readMemberTls({ context, member, dataDir, signal }: Instance): Promise<Parameters | undefined> {
  try {
    const [row = {}] = await member.sql({ timeoutMs: SQL_MS, signal }, (query) => query(TLS));
    const settings = z.record(z.string(), z.string()).parse(JSON.parse(String(row['tls'])));
    return settings['ssl'] === 'on' ? withAbsolutePaths(settings, dataDir) : undefined;
  } catch (error) {
    signal.throwIfAborted();
    context.log.log(
      'WARNING',
      `the copy gets no TLS, because the member's settings cannot be read: ${reasonOf(error)}`,
    );
    return undefined;
  }
}

/** PostgreSQL reads these paths relative to its data directory. */
function withAbsolutePaths(settings: Parameters, dataDir: string): Parameters {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      /_(file|dir)$/.test(name) && value !== '' ? resolve(dataDir, value) : value,
    ]),
  );
}

/** A login stays enabled only if the primary has it, with at least the same attributes and memberships. */
function loginStatements(loginsJson: string): readonly string[] {
  const logins = `json_to_recordset(${literal(loginsJson)})
    AS l(name text, verifier text, valid_until timestamptz, is_superuser boolean, rights text[])`;
  const lostRights = `SELECT FROM (${RIGHTS}) r WHERE NOT l.rights && ARRAY[by_name, by_id]`;
  return [
    ...UNOBSERVED,
    `UPDATE pg_authid a SET rolcanlogin = false WHERE ${IS_OTHER_LOGIN}
      AND NOT EXISTS (SELECT FROM ${logins} WHERE l.name = a.rolname AND (l.is_superuser OR NOT EXISTS (${lostRights})))`,
    `UPDATE pg_authid a SET rolpassword = l.verifier, rolvaliduntil = l.valid_until FROM ${logins}
      WHERE ${IS_OTHER_LOGIN} AND l.name = a.rolname`,
  ];
}

/**
 * Where a login could connect to a database that the primary refuses it, CONNECT is left only to those that both admit. A database that
 * the primary does not have, under its name or a new one, admits only superusers.
 */
function connectStatements(databasesJson: string): readonly string[] {
  return [
    `WITH live AS MATERIALIZED (SELECT * FROM json_to_recordset(${literal(databasesJson)}) AS d(name text, id text, users text[])),
      visitors AS (SELECT o.oid AS database, a.oid AS login, a.rolsuper OR coalesce(a.rolname = ANY (users), false) AS is_admitted
        FROM pg_database o
        LEFT JOIN LATERAL (SELECT users FROM live WHERE name = datname OR id = ${ID} ORDER BY name <> datname LIMIT 1) d ON true
        JOIN pg_authid a ON a.rolcanlogin AND has_database_privilege(a.oid, o.oid, 'CONNECT'))
    UPDATE pg_database SET datacl = ARRAY(SELECT makeaclitem(login, datdba, 'CONNECT', false) FROM visitors WHERE database = oid AND is_admitted)
      WHERE datallowconn AND oid IN (SELECT database FROM visitors WHERE NOT is_admitted)`,
  ];
}
