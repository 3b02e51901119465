// Finds what a user has in a database under its own name, and writes the statements that take it away.
import { oneLine } from '../../../core/basics/one-line.ts';
import { oneLineSql } from '../../../core/model/one-line-sql.ts';
import { selectRow } from '../../query.ts';
import { type Role, type RunSql, SQL_TIMEOUT_MS } from './catalog.ts';
import { KIND } from './reassign.ts';

/** A condition on pg_shdepend: a role that an object of this database refers to. */
export const REFERS_HERE = `refclassid = 'pg_authid'::regclass AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())`;

/** A FROM list with one row for each privilege in this database. `object` and `columns` are spelled as GRANT wants them. */
export const ALL_PRIVILEGES = `(SELECT 'SCHEMA ' || oid::regnamespace, '', nspowner, nspacl FROM pg_namespace
    UNION ALL SELECT oid::regclass::text, '', relowner, relacl FROM pg_class
    UNION ALL SELECT oid::regclass::text, format(' (%I)', attname), relowner, attacl FROM pg_attribute JOIN pg_class ON oid = attrelid
      WHERE attacl IS NOT NULL AND NOT attisdropped
    UNION ALL SELECT 'ROUTINE ' || oid::regprocedure, '', proowner, proacl FROM pg_proc WHERE proacl IS NOT NULL
    UNION ALL SELECT 'TYPE ' || oid::regtype, '', typowner, typacl FROM pg_type
    UNION ALL SELECT 'LARGE OBJECT ' || oid, '', lomowner, lomacl FROM pg_largeobject_metadata
    UNION ALL SELECT format('LANGUAGE %I', lanname), '', lanowner, lanacl FROM pg_language
    UNION ALL SELECT format('FOREIGN SERVER %I', srvname), '', srvowner, srvacl FROM pg_foreign_server
    UNION ALL SELECT format('FOREIGN DATA WRAPPER %I', fdwname), '', fdwowner, fdwacl FROM pg_foreign_data_wrapper
  ) o(object, columns, owner, acl), aclexplode(acl)`;

const STATEMENTS_MAX = 20;

/** Only the role that made a grant can revoke it, and the superuser counts as the object's owner. */
const HOLDINGS = `WITH me AS (SELECT $1::oid::regrole AS me),
  lasting AS (SELECT deptype, classid FROM me, pg_shdepend, pg_identify_object(classid, objid, 0)
    WHERE ${REFERS_HERE} AND refobjid = me AND coalesce(schema, '') !~ '^pg_temp'),
  removals(statement) AS (
    SELECT format(CASE grantor WHEN owner THEN '%2$s' ELSE 'SET ROLE %s; %s; RESET ROLE' END, grantor::regrole,
        format('REVOKE %s ON %s FROM %s%s', string_agg(privilege_type || columns, ', '), object, me, CASE WHEN bool_or(is_grantable) THEN ' CASCADE' END))
      FROM me, ${ALL_PRIVILEGES} WHERE grantee = me AND owner <> me GROUP BY me, object, owner, grantor
    UNION SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s%s REVOKE ALL ON %s FROM %s', defaclrole::regrole,
        ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, ${KIND}, me)
      FROM me, pg_default_acl, aclexplode(defaclacl) WHERE grantee = me AND defaclrole <> me
    UNION SELECT format(CASE others WHEN '' THEN 'DROP POLICY %I ON %s' ELSE 'ALTER POLICY %I ON %s TO %s' END, polname, polrelid::regclass, others)
      FROM me, pg_policy, array_to_string(array_remove(polroles, me::oid)::regrole[], ', ') others WHERE NOT $2::boolean AND me = ANY (polroles)
    UNION SELECT format('DROP USER MAPPING FOR %s SERVER %I', me, srvname) FROM me, pg_user_mappings WHERE umuser = me)
  SELECT ARRAY(SELECT statement FROM removals ORDER BY statement !~ '^SET', statement) AS statements, NOT EXISTS (TABLE lasting) AND datdba <> me AS "isTemporary",
    datdba = me OR EXISTS (SELECT FROM lasting WHERE deptype = 'o' AND classid <> 'pg_user_mapping'::regclass) AS "isOwner"
  FROM me, pg_database WHERE datname = current_database()`;

export interface Holdings {
  readonly database: string;
  /** They remove its privileges, policies and user mappings, when the superuser runs them in that database. */
  readonly statements: readonly string[];
  /** Whether it owns the database, or an object that outlasts its sessions. */
  readonly isOwner: boolean;
  /** Whether all that it has there ends with its sessions. */
  readonly isTemporary: boolean;
}

export function readHoldings(
  sql: RunSql,
  { oid }: Role,
  database: string,
  { keepsPolicies = false } = {},
): Promise<Holdings> {
  return sql({ timeoutMs: SQL_TIMEOUT_MS, database }, async (query) => ({
    ...(await selectRow<Omit<Holdings, 'database'>>(query, HOLDINGS, [oid, keepsPolicies])),
    database,
  }));
}

/** Lines for a message. */
export function holdingsText({ database, statements, isOwner }: Holdings): string {
  const more = statements.length - STATEMENTS_MAX;
  const lines = [
    `-- in database ${oneLine(database)}`,
    ...statements.slice(0, STATEMENTS_MAX).map((text) => `${oneLineSql(text)};`),
    ...(more > 0 ? [`-- and ${more} more; "kornakctl user access --access none" revokes all grants`] : []),
    ...(isOwner ? ['-- the user owns objects here: run REASSIGN OWNED and then DROP OWNED for it'] : []),
  ];
  return lines.map((line) => `\n    ${line}`).join('');
}
