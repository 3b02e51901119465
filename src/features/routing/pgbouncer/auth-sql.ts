// The role and function with which PgBouncer looks up passwords.
import { scramVerifier } from '../../admin/roles/scram.ts';

/** The name of both the role and its schema. */
export const AUTH_USER = 'kornak_pgbouncer';
export const AUTH_QUERY = `SELECT username, password FROM ${AUTH_USER}.lookup($1)`;

/** PgBouncer 1.18 runs the query in the client's database. With template1, new databases get the function too. -2 marks a half-dropped one. */
export const DATABASES_SQL =
  'SELECT datname FROM pg_catalog.pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1';

/** Run it once, as a superuser. It creates the role or resets its password, which is sent only as a SCRAM verifier. */
export function authRoleSql(password: string): string {
  return `DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = '${AUTH_USER}') THEN CREATE ROLE ${AUTH_USER}; END IF;
END $$;
ALTER ROLE ${AUTH_USER} LOGIN PASSWORD '${scramVerifier(password)}';`;
}

/**
 * Run it in every database, as a superuser. It can be repeated. The owners and the search path are set explicitly, because
 * the owner of a database could have created objects with these names, or a type that hides `text`.
 */
export const AUTH_FUNCTION_SQL = `SET search_path = pg_catalog, pg_temp;
CREATE SCHEMA IF NOT EXISTS ${AUTH_USER};
ALTER SCHEMA ${AUTH_USER} OWNER TO CURRENT_USER;
CREATE OR REPLACE FUNCTION ${AUTH_USER}.lookup(wanted text) RETURNS TABLE (username text, password text)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT rolname::text, rolpassword FROM pg_catalog.pg_authid
  WHERE rolname = wanted AND rolcanlogin AND (rolvaliduntil IS NULL OR rolvaliduntil > now())
$$;
ALTER FUNCTION ${AUTH_USER}.lookup(text) OWNER TO CURRENT_USER;
REVOKE ALL ON FUNCTION ${AUTH_USER}.lookup(text) FROM PUBLIC;
GRANT USAGE ON SCHEMA ${AUTH_USER} TO ${AUTH_USER};
GRANT EXECUTE ON FUNCTION ${AUTH_USER}.lookup(text) TO ${AUTH_USER};
DO $$ BEGIN
  EXECUTE pg_catalog.format('GRANT CONNECT ON DATABASE %I TO ${AUTH_USER}', pg_catalog.current_database());
END $$;`;
