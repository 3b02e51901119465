// Who can log in to a server, and with which roles and databases. One statement reads it, also on a copy that is still in recovery.
import { z } from 'zod';
import { jsonRows } from '../../query.ts';

/** The attributes that a role can lose, with their columns in pg_authid. */
export const ATTRIBUTES = {
  LOGIN: 'rolcanlogin',
  SUPERUSER: 'rolsuper',
  CREATEROLE: 'rolcreaterole',
  CREATEDB: 'rolcreatedb',
  REPLICATION: 'rolreplication',
  BYPASSRLS: 'rolbypassrls',
  INHERIT: 'rolinherit',
} as const;

const ROLE = z.object({
  oid: z.string(),
  name: z.string(),
  comment: z.string().nullable(),
  verifier: z.string().nullable(),
  /** In seconds since 1970, or "Infinity". */
  validUntil: z.string().nullable(),
  connectionLimit: z.number(),
  attributes: z.array(z.keyof(z.object(ATTRIBUTES))),
});
/** INHERIT and SET exist from PostgreSQL 16 on, where each grantor also has a membership of its own. */
const MEMBERSHIP = z.object({
  role: z.string(),
  member: z.string(),
  grantor: z.string(),
  options: z.object({ ADMIN: z.boolean(), INHERIT: z.boolean().nullable(), SET: z.boolean().nullable() }),
});
const DATABASE = z.object({
  oid: z.string(),
  name: z.string(),
  owner: z.string(),
  /** Of CONNECT. The role is null for PUBLIC. */
  grants: z.array(z.object({ role: z.string().nullable(), grantor: z.string() })),
  /** The roles that have CONNECT, and that can log in or have a password. */
  users: z.array(z.string()),
});
const STATE = z.object({
  major: z.number(),
  roles: z.array(ROLE),
  memberships: z.array(MEMBERSHIP),
  databases: z.array(DATABASE),
});

export type Role = z.output<typeof ROLE>;
export type Membership = z.output<typeof MEMBERSHIP>;
export type Database = z.output<typeof DATABASE>;
export type RoleState = z.output<typeof STATE>;

const HELD = Object.entries(ATTRIBUTES).map(([name, column]) => `CASE WHEN ${column} THEN '${name}' END`);
const ROLES = `SELECT oid::text, rolname AS name, shobj_description(oid, 'pg_authid') AS comment, rolpassword AS verifier,
    extract(epoch FROM rolvaliduntil)::float8::text AS "validUntil", rolconnlimit AS "connectionLimit",
    array_remove(ARRAY[${HELD.join(', ')}], NULL) AS attributes
  FROM pg_authid ORDER BY rolname`;
const MEMBERSHIPS = `SELECT pg_get_userbyid(roleid) AS role, pg_get_userbyid(member) AS member, pg_get_userbyid(grantor) AS grantor,
    json_build_object('ADMIN', admin_option, 'INHERIT', to_jsonb(m) -> 'inherit_option', 'SET', to_jsonb(m) -> 'set_option') AS options
  FROM pg_auth_members m ORDER BY 2, 1`;
const GRANTS = `SELECT pg_get_userbyid(nullif(grantee, 0)) AS role, pg_get_userbyid(grantor) AS grantor
  FROM aclexplode(coalesce(datacl, acldefault('d', datdba))) WHERE privilege_type = 'CONNECT'`;
/** A connection limit of -2 marks a database whose DROP has begun. */
const DATABASES = `SELECT oid::text, datname AS name, pg_get_userbyid(datdba) AS owner, ${jsonRows(GRANTS)} AS grants,
    ARRAY(SELECT rolname FROM pg_authid a
      WHERE (rolcanlogin OR rolpassword IS NOT NULL) AND has_database_privilege(a.oid, d.oid, 'CONNECT') ORDER BY 1) AS users
  FROM pg_database d WHERE datconnlimit <> -2 ORDER BY datname`;

export const ROLE_STATE = `SELECT pg_last_wal_replay_lsn()::text AS lsn, pg_is_in_recovery() AS replica,
  json_build_object('major', current_setting('server_version_num')::int / 10000,
    'roles', ${jsonRows(ROLES)}, 'memberships', ${jsonRows(MEMBERSHIPS)}, 'databases', ${jsonRows(DATABASES)})::text AS state`;

export function roleStateOf(row: Readonly<Record<string, unknown>>): RoleState {
  return STATE.parse(JSON.parse(String(row['state'])));
}

export function canLogIn({ attributes }: Role): boolean {
  return attributes.includes('LOGIN');
}
