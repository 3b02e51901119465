// Reads the roles and databases that a change of access depends on.
import type { LocalMember } from '../../feature.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';

export type RunSql = LocalMember['sql'];

export interface Role {
  readonly oid: string;
  readonly name: string;
  /** Keywords of CREATE ROLE, such as LOGIN and SUPERUSER. */
  readonly attributes: readonly string[];
  readonly memberOf: readonly string[];
  /** The roles of `memberOf` on which it has the ADMIN option. From PostgreSQL 16, those include the roles that it has created. */
  readonly adminOf: readonly string[];
  readonly comment: string | null;
  /** A secret: the stored SCRAM verifier or MD5 hash. */
  readonly verifier: string | null;
  /** The role's connection limit and expiry, as clauses of ALTER ROLE. */
  readonly limits: string;
  /** Databases on which it has a privilege of its own. */
  readonly grantedOn: readonly string[];
  /** Databases that it owns, or in which it owns objects or has privileges on them. */
  readonly neededIn: readonly string[];
  /** Databases of `neededIn` where the role is named by something that `reassignSteps` does not move, such as a policy or a function grant. */
  readonly namedIn: readonly string[];
}

/** The part of the catalog whose cost does not grow with the number of tables. */
export interface Memberships {
  readonly majorVersion: number;
  readonly roles: readonly Pick<Role, 'name' | 'attributes' | 'memberOf'>[];
  readonly databases: readonly { readonly name: string; readonly owner: string }[];
}

export interface Catalog extends Memberships {
  readonly roles: readonly Role[];
}

/** What can be seen only from inside a database. */
export interface DatabaseContents {
  readonly schemas: readonly string[];
  /** Roles that get privileges on the tables that the database's owner creates. */
  readonly defaultGrantees: readonly string[];
}

export const SQL_TIMEOUT_MS = 20_000;

/** From this version, CREATEROLE gives control only over the roles that a user has created. */
export const LIMITED_CREATEROLE_SINCE = 16;

const MEMBERSHIP_COLUMNS = `r.rolname::text AS name,
    array_remove(ARRAY[CASE WHEN rolcanlogin THEN 'LOGIN' END, CASE WHEN rolsuper THEN 'SUPERUSER' END,
      CASE WHEN rolreplication THEN 'REPLICATION' END, CASE WHEN rolcreatedb THEN 'CREATEDB' END,
      CASE WHEN rolcreaterole THEN 'CREATEROLE' END, CASE WHEN rolbypassrls THEN 'BYPASSRLS' END], NULL) AS attributes,
    ARRAY(SELECT DISTINCT pg_get_userbyid(roleid)::text FROM pg_auth_members WHERE member = r.oid ORDER BY 1) AS "memberOf"`;

const ROLE_COLUMNS = `${MEMBERSHIP_COLUMNS}, r.oid::text, r.rolpassword AS verifier, shobj_description(r.oid, 'pg_authid') AS comment,
    concat('CONNECTION LIMIT ', rolconnlimit, ' VALID UNTIL ' || quote_literal(rolvaliduntil)) AS limits,
    ARRAY(SELECT DISTINCT pg_get_userbyid(roleid)::text FROM pg_auth_members WHERE member = r.oid AND admin_option ORDER BY 1) AS "adminOf",
    coalesce(granted.names, '{}') AS "grantedOn", coalesce(needed.names, '{}') AS "neededIn", coalesce(named.names, '{}') AS "namedIn"`;

/** Joins the databases of each role, from rows of a role and a database. A subquery for each role would read all databases again. */
function databasesByRole(alias: string, pairs: string): string {
  return `LEFT JOIN (SELECT roleid, array_agg(DISTINCT datname::text ORDER BY datname::text) AS names
    FROM (${pairs}) pairs (roleid, datname) GROUP BY roleid) ${alias} ON ${alias}.roleid = r.oid`;
}

const DEPENDENCIES = `SELECT refobjid, datname FROM pg_shdepend s JOIN pg_database d ON d.oid = s.dbid WHERE refclassid = 'pg_authid'::regclass`;

const ROLE_JOINS = [
  databasesByRole('granted', 'SELECT grantee, datname FROM pg_database, aclexplode(datacl)'),
  databasesByRole('needed', `SELECT datdba, datname FROM pg_database UNION ${DEPENDENCIES}`),
  databasesByRole(
    'named',
    `${DEPENDENCIES} AND (s.deptype = 'r' OR s.classid = 'pg_user_mapping'::regclass
      OR s.deptype = 'a' AND (s.objsubid <> 0 OR s.classid NOT IN ('pg_class'::regclass, 'pg_namespace'::regclass)))`,
  ),
].join('\n');

const VERSION = `SELECT current_setting('server_version_num')::int / 10000 AS major`;

const DATABASES = `SELECT datname::text AS name, pg_get_userbyid(datdba)::text AS owner FROM pg_database ORDER BY 1`;

const CONTENTS = `
  SELECT ARRAY(SELECT nspname::text FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname NOT IN ('information_schema', '${AUTH_USER}') ORDER BY 1) AS schemas,
    ARRAY(SELECT DISTINCT rolname::text FROM pg_default_acl, aclexplode(defaclacl) a, pg_roles r, pg_database
      WHERE r.oid = a.grantee AND datname = current_database() AND defaclrole = datdba AND defaclobjtype = 'r') AS "defaultGrantees"`;

export function roleNamed<T extends Pick<Role, 'name'>>(
  { roles }: { readonly roles: readonly T[] },
  name: string,
): T | undefined {
  return roles.find((role) => role.name === name);
}

export function ownerOf({ databases }: Catalog, database: string | undefined): string | undefined {
  return databases.find(({ name }) => name === database)?.owner;
}

export function membersOf({ roles }: Catalog, name: string): readonly Role[] {
  return roles.filter(({ memberOf }) => memberOf.includes(name));
}

/** The name itself, and every role that it is a member of, directly or through others. */
export function reachedBy(catalog: Memberships, name: string): ReadonlySet<string> {
  const names = new Set([name]);
  for (const each of names) for (const group of roleNamed(catalog, each)?.memberOf ?? []) names.add(group);
  return names;
}

export function readCatalog(sql: RunSql): Promise<Catalog> {
  return readRoles(sql, ROLE_COLUMNS, SQL_TIMEOUT_MS, ROLE_JOINS) as Promise<Catalog>;
}

export function readMemberships(sql: RunSql, timeoutMs: number): Promise<Memberships> {
  return readRoles(sql, MEMBERSHIP_COLUMNS, timeoutMs);
}

function readRoles(sql: RunSql, columns: string, timeoutMs: number, joins = ''): Promise<Memberships> {
  const roles = `SELECT ${columns} FROM pg_authid r ${joins} WHERE r.rolname !~ '^pg_' ORDER BY name`;
  return sql({ timeoutMs }, async (query) => ({
    majorVersion: Number((await query(VERSION))[0]?.['major']),
    roles: (await query(roles)) as unknown as Memberships['roles'],
    databases: (await query(DATABASES)) as unknown as Catalog['databases'],
  }));
}

export function readContents(sql: RunSql, database: string): Promise<DatabaseContents> {
  return sql(
    { timeoutMs: SQL_TIMEOUT_MS, database },
    async (query) => (await query(CONTENTS))[0] as unknown as DatabaseContents,
  );
}
