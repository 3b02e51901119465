// The role and function with which PgBouncer looks up passwords.
import { scramVerifier } from '../../../postgres/sql/password-verifier.ts';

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

const LOOKUP = `${AUTH_USER}.lookup(text)`;

/** An expression: PgBouncer can look up passwords in this database. */
export const HAS_LOOKUP = `pg_catalog.to_regrole('${AUTH_USER}') IS NOT NULL AND pg_catalog.to_regproc('${AUTH_USER}.lookup') IS NOT NULL`;

/** An expression. A function from an earlier release, or from a dump, is not hidden. */
export const HAS_HIDDEN_LOOKUP = `EXISTS (SELECT FROM pg_catalog.pg_depend WHERE deptype = 'e'
  AND classid = 'pg_catalog.pg_proc'::pg_catalog.regclass AND objid = pg_catalog.to_regproc('${AUTH_USER}.lookup'))`;

/** Makes the schema and the function ordinary objects, so that pg_upgrade keeps them. */
export const UNHIDE_LOOKUP_SQL = `SET search_path = pg_catalog, pg_temp;
DO $$ BEGIN
  IF ${HAS_HIDDEN_LOOKUP} THEN
    ALTER EXTENSION plpgsql DROP FUNCTION ${LOOKUP};
    ALTER EXTENSION plpgsql DROP SCHEMA ${AUTH_USER};
  END IF;
END $$;`;

/**
 * Run it in every database, as a superuser and in one transaction. It can be repeated.
 *
 * pg_dump leaves out the members of a built-in extension, but not their privileges. So both objects keep the default ones: the role owns
 * the schema, and the function checks who has logged in. The owner of the database could have set a default role, or have created objects
 * with these names or a type that hides `text`.
 */
export const AUTH_FUNCTION_SQL = `SET role = none;
${UNHIDE_LOOKUP_SQL}
DO $$ DECLARE other regprocedure; BEGIN
  FOR other IN SELECT p.oid FROM pg_proc p JOIN pg_roles r ON r.oid = proowner
    WHERE pronamespace = to_regnamespace('${AUTH_USER}') AND proname = 'lookup' AND NOT rolsuper
  LOOP
    EXECUTE format('DROP ROUTINE %s', other);
  END LOOP;
END $$;
CREATE SCHEMA IF NOT EXISTS ${AUTH_USER};
ALTER SCHEMA ${AUTH_USER} OWNER TO ${AUTH_USER};
CREATE OR REPLACE FUNCTION ${AUTH_USER}.lookup(wanted text) RETURNS TABLE (username text, password text)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT rolname::text, rolpassword FROM pg_catalog.pg_authid
  WHERE session_user = '${AUTH_USER}' AND rolname = wanted AND rolcanlogin AND (rolvaliduntil IS NULL OR rolvaliduntil > now())
$$;
ALTER FUNCTION ${LOOKUP} OWNER TO CURRENT_USER;
DO $$ DECLARE other text; BEGIN
  FOR other IN SELECT DISTINCT grantee::regrole::text FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace,
    aclexplode(proacl || nspacl) WHERE p.oid = '${LOOKUP}'::regprocedure AND grantee <> 0
  LOOP
    EXECUTE format('REVOKE ALL ON SCHEMA ${AUTH_USER} FROM PUBLIC, %s CASCADE', other);
    EXECUTE format('REVOKE ALL ON FUNCTION ${LOOKUP} FROM %s CASCADE', other);
  END LOOP;
  EXECUTE format('GRANT CONNECT ON DATABASE %I TO ${AUTH_USER}', current_database());
END $$;
GRANT ALL ON SCHEMA ${AUTH_USER} TO ${AUTH_USER};
GRANT EXECUTE ON FUNCTION ${LOOKUP} TO PUBLIC, CURRENT_USER;
ALTER EXTENSION plpgsql ADD SCHEMA ${AUTH_USER};
ALTER EXTENSION plpgsql ADD FUNCTION ${LOOKUP};`;
