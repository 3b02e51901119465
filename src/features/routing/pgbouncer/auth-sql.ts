// The role and function with which PgBouncer looks up passwords.
import { scramVerifier } from '../../../postgres/access/sql/password-verifier.ts';
import { LOOKUP_ROW_SQL, UNKNOWN_USER } from './lookup-row.ts';
import { HAS_HIDDEN_OLD_LOOKUP, HAS_OLD_LOOKUP, KEEPS_OLD_LOOKUP, OLD_LOOKUP_SQL } from './old-lookup/sql.ts';

export const AUTH_USER = 'kornak_pgbouncer';

/** Schema tools and pg_dump ignore pg_catalog, and only a superuser can create a function there. */
const FUNCTION = `pg_catalog.${AUTH_USER}_lookup`;
const SIGNATURE = `${FUNCTION}(text)`;

export const AUTH_QUERY = `SELECT username, password FROM ${FUNCTION}($1)`;

/**
 * For a file that is written without a look at the cluster, which may have only the function of Kornak 0.7 or older. A statement cannot
 * name a missing function, so this one picks the function at run time. query_to_xml is the only way to do that without one of our own.
 * Every type and operator is qualified, because the owner of the database chooses the search path.
 */
export const ANY_AUTH_QUERY = [
  `SELECT CASE WHEN is_known THEN $1::pg_catalog.text ELSE '${UNKNOWN_USER}' END, password FROM xmltable('/table/row' PASSING`,
  "pg_catalog.query_to_xml(pg_catalog.format('SELECT username OPERATOR(pg_catalog.=) %2$L AS is_known, password FROM %1$s(%2$L)",
  "WHERE password IS NOT NULL',",
  `CASE WHEN pg_catalog.to_regproc('${FUNCTION}') IS NULL THEN '${AUTH_USER}.lookup' ELSE '${FUNCTION}' END,`,
  "$1::pg_catalog.text), false, false, '') COLUMNS is_known pg_catalog.bool, password pg_catalog.text)",
].join(' ');

/** PgBouncer 1.18 runs the query in the client's database. With template1, new databases get the function too. -2 marks a half-dropped one. */
export const DATABASES_SQL =
  'SELECT datname FROM pg_catalog.pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1';

/** An expression: a user with CREATEROLE has taken the name of one of Kornak's roles, and can log in as it. */
export function isAdministeredSql(role: string): string {
  return `EXISTS (SELECT FROM pg_catalog.pg_auth_members m JOIN pg_catalog.pg_roles r ON r.oid = m.member
    WHERE roleid = pg_catalog.to_regrole('${role}') AND admin_option AND NOT rolsuper)`;
}

/** An expression: one of Kornak's roles has been granted a superuser's database. Until then, any user may have created it. */
export function isAdmittedSql(role: string): string {
  return `EXISTS (SELECT FROM pg_catalog.pg_database JOIN pg_catalog.pg_roles r ON r.oid = datdba, pg_catalog.aclexplode(datacl)
    WHERE rolsuper AND grantee = pg_catalog.to_regrole('${role}'))`;
}

const IS_ADMINISTERED = isAdministeredSql(AUTH_USER);

/** Run it once, as a superuser. It creates the role or resets its password, which is sent only as a SCRAM verifier. */
export function authRoleSql(password: string): string {
  return `DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = '${AUTH_USER}') THEN CREATE ROLE ${AUTH_USER}; END IF;
  IF ${IS_ADMINISTERED}
  THEN RAISE 'role ${AUTH_USER} is administered by another user, who could then read all password hashes; drop the role first'; END IF;
  PERFORM pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity
    WHERE usename = '${AUTH_USER}' AND NOT ${isAdmittedSql(AUTH_USER)};
END $$;
ALTER ROLE ${AUTH_USER} LOGIN PASSWORD '${scramVerifier(password)}';`;
}

/** An expression: this database has some release's function in pg_catalog, which only a superuser can have created. */
export const HAS_CATALOG_LOOKUP = `pg_catalog.to_regrole('${AUTH_USER}') IS NOT NULL AND pg_catalog.to_regproc('${FUNCTION}') IS NOT NULL`;

/** An expression: it also has the current body. Up to Kornak 0.13, the function could return a null password. */
export const HAS_CURRENT_LOOKUP = `${HAS_CATALOG_LOOKUP} AND EXISTS (SELECT FROM pg_catalog.pg_proc
  WHERE oid = pg_catalog.to_regproc('${FUNCTION}') AND pg_catalog.strpos(prosrc, '${UNKNOWN_USER}') > 0)`;

/**
 * For the agent's own database. It returns a row if a superuser has set the cluster up for PgBouncer, and only then may another database
 * get the function unasked. The role proves nothing: a user with CREATEROLE can create it through a role that it then drops.
 */
export const HAS_POOLER_SQL = `SELECT FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_roles o ON o.oid = proowner
  WHERE p.oid IN (pg_catalog.to_regproc('${FUNCTION}'), pg_catalog.to_regproc('${AUTH_USER}.lookup')) AND o.rolsuper
    AND pg_catalog.to_regrole('${AUTH_USER}') IS NOT NULL AND NOT ${IS_ADMINISTERED}`;

/** An expression: this database has every lookup function that a PgBouncer of this cluster may call. */
export const HAS_LOOKUP = `(${HAS_CURRENT_LOOKUP} AND (${HAS_HIDDEN_OLD_LOOKUP} OR NOT ${KEEPS_OLD_LOOKUP}))`;

/** An expression: PgBouncer's role may connect to this database, and call its lookup functions. */
export const CAN_LOOK_UP = `(${HAS_LOOKUP} AND has_database_privilege(to_regrole('${AUTH_USER}'), current_database(), 'CONNECT')
  AND (SELECT bool_and(has_schema_privilege(to_regrole('${AUTH_USER}'), pronamespace, 'USAGE')
      AND has_function_privilege(to_regrole('${AUTH_USER}'), oid, 'EXECUTE'))
    FROM pg_proc WHERE oid IN (to_regproc('${FUNCTION}'), to_regproc('${AUTH_USER}.lookup'))))`;

/**
 * Creates only the current function. Run it as a superuser and in one transaction. It can be repeated.
 *
 * pg_dump would print any privilege on the function, so it keeps the default ones, and checks who has logged in. The owner of the database
 * could have set a default role, or have created a type that hides `text`. The users' event triggers must not record or refuse it.
 */
export const LOOKUP_SQL = `SET role = none; SET search_path = pg_catalog, pg_temp; SET LOCAL session_replication_role = replica;
CREATE OR REPLACE FUNCTION ${FUNCTION}(wanted text) RETURNS TABLE (username text, password text)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  IF session_user <> '${AUTH_USER}' OR ${IS_ADMINISTERED} THEN
    RAISE insufficient_privilege USING MESSAGE = 'permission denied for function ${AUTH_USER}_lookup';
  END IF;
  RETURN QUERY ${LOOKUP_ROW_SQL};
END $$;
DO $$ DECLARE other text; BEGIN
  FOR other IN SELECT DISTINCT grantee::regrole::text FROM pg_proc, aclexplode(proacl)
    WHERE oid = '${SIGNATURE}'::regprocedure AND grantee NOT IN (0, proowner)
  LOOP
    EXECUTE format('REVOKE ALL ON FUNCTION ${SIGNATURE} FROM %s CASCADE', other);
  END LOOP;
END $$;
GRANT EXECUTE ON FUNCTION ${SIGNATURE} TO PUBLIC;`;

/** Lets PgBouncer look up passwords in a database, also with the function of Kornak 0.7 and older where that is kept. Run it like `LOOKUP_SQL`. */
export const AUTH_FUNCTION_SQL = `${LOOKUP_SQL}
DO $lookup$ BEGIN
  EXECUTE format('GRANT CONNECT ON DATABASE %I TO ${AUTH_USER}', current_database());
  IF ${KEEPS_OLD_LOOKUP} OR ${HAS_OLD_LOOKUP} THEN EXECUTE $old$${OLD_LOOKUP_SQL}$old$; END IF;
END $lookup$;`;
