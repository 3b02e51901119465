// The lookup function of releases up to 0.7, which has a schema of its own. A cluster keeps it while a PgBouncer may call it.
import { LOOKUP_ROW_SQL } from '../lookup-row.ts';

/** The name of both the schema and the role that owns it. */
const NAME = 'kornak_pgbouncer';
const LOOKUP = `${NAME}.lookup(text)`;

export const OLD_AUTH_QUERY = `SELECT username, password FROM ${NAME}.lookup($1)`;

/** The databases in which the role owns a schema, or has rights on one. It can be run in any database. */
export const OLD_LOOKUP_DATABASES_SQL = `SELECT datname FROM pg_catalog.pg_database d
  WHERE datallowconn AND datconnlimit <> -2 AND EXISTS (SELECT FROM pg_catalog.pg_shdepend WHERE dbid = d.oid
    AND classid = 'pg_catalog.pg_namespace'::pg_catalog.regclass AND refobjid = pg_catalog.to_regrole('${NAME}'))`;

/** An expression: this database has the function. */
export const HAS_OLD_LOOKUP = `pg_catalog.to_regrole('${NAME}') IS NOT NULL AND EXISTS (
  SELECT FROM pg_catalog.pg_proc WHERE proname = 'lookup' AND pronamespace = pg_catalog.to_regnamespace('${NAME}'))`;

/** An expression: the cluster still offers the function, so every database needs it. */
export const KEEPS_OLD_LOOKUP = `EXISTS (${OLD_LOOKUP_DATABASES_SQL} AND datname IN ('postgres', 'template1'))`;

/** An expression. A function from release 0.3 or older, or from a dump, is not hidden from pg_dump. */
export const HAS_HIDDEN_OLD_LOOKUP = `EXISTS (SELECT FROM pg_catalog.pg_depend WHERE deptype = 'e'
  AND classid = 'pg_catalog.pg_proc'::pg_catalog.regclass AND objid = pg_catalog.to_regproc('${NAME}.lookup'))`;

/** Makes the schema and the function ordinary objects, so that pg_upgrade keeps them. */
export const UNHIDE_OLD_LOOKUP_SQL = `SET search_path = pg_catalog, pg_temp;
DO $$ BEGIN
  IF ${HAS_HIDDEN_OLD_LOOKUP} THEN
    ALTER EXTENSION plpgsql DROP FUNCTION ${LOOKUP};
    ALTER EXTENSION plpgsql DROP SCHEMA ${NAME};
  END IF;
END $$;`;

/**
 * Creates or repairs the function. Run it as a superuser, in one transaction.
 *
 * pg_dump leaves out the members of a built-in extension, but not their privileges. So both objects keep the default ones: the role owns
 * the schema, and the function checks who has logged in. The owner of the database could have created objects with these names.
 */
export const OLD_LOOKUP_SQL = `${UNHIDE_OLD_LOOKUP_SQL}
DO $$ DECLARE other regprocedure; BEGIN
  FOR other IN SELECT p.oid FROM pg_proc p JOIN pg_roles r ON r.oid = proowner
    WHERE pronamespace = to_regnamespace('${NAME}') AND proname = 'lookup' AND NOT rolsuper
  LOOP
    EXECUTE format('DROP ROUTINE %s', other);
  END LOOP;
END $$;
CREATE SCHEMA IF NOT EXISTS ${NAME};
ALTER SCHEMA ${NAME} OWNER TO ${NAME};
CREATE OR REPLACE FUNCTION ${NAME}.lookup(wanted text) RETURNS TABLE (username text, password text)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  ${LOOKUP_ROW_SQL} AND session_user = '${NAME}'
$$;
ALTER FUNCTION ${LOOKUP} OWNER TO CURRENT_USER;
DO $$ DECLARE other text; BEGIN
  FOR other IN SELECT DISTINCT grantee::regrole::text FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace,
    aclexplode(proacl || nspacl) WHERE p.oid = '${LOOKUP}'::regprocedure AND grantee <> 0
  LOOP
    EXECUTE format('REVOKE ALL ON SCHEMA ${NAME} FROM PUBLIC, %s CASCADE', other);
    EXECUTE format('REVOKE ALL ON FUNCTION ${LOOKUP} FROM %s CASCADE', other);
  END LOOP;
END $$;
GRANT ALL ON SCHEMA ${NAME} TO ${NAME};
GRANT EXECUTE ON FUNCTION ${LOOKUP} TO PUBLIC, CURRENT_USER;
ALTER EXTENSION plpgsql ADD SCHEMA ${NAME};
ALTER EXTENSION plpgsql ADD FUNCTION ${LOOKUP};`;

/** Run it as a superuser, in one transaction. A schema that holds somebody's objects stays, and passes to the superuser. */
export const DROP_OLD_LOOKUP_SQL = `SET role = none; SET LOCAL session_replication_role = replica;
${UNHIDE_OLD_LOOKUP_SQL}
DROP FUNCTION IF EXISTS ${LOOKUP};
DO $$ BEGIN
  DROP SCHEMA IF EXISTS ${NAME};
EXCEPTION WHEN dependent_objects_still_exist THEN
  ALTER SCHEMA ${NAME} OWNER TO CURRENT_USER;
  REVOKE ALL ON SCHEMA ${NAME} FROM ${NAME};
END $$;`;

/** The addresses of the poolers whose last lookup on an open connection was the old one. */
export const OLD_LOOKUP_CALLERS_SQL = `SELECT DISTINCT coalesce(host(client_addr), 'a Unix socket') FROM pg_catalog.pg_stat_activity
  WHERE usename = '${NAME}' AND query ~* 'FROM\\s+${NAME}[.]lookup' ORDER BY 1`;
