// The probe's role and database. The password is in that database, so it follows replication, restores and upgrades.
import { PROBE_NAME } from '../../config/features/probe.ts';
import { AUTH_USER } from '../routing/pgbouncer/auth-sql.ts';

/** A later version must keep the statements of this one working, because any member may probe. */
const SCHEMA_VERSION = 1;

/** Run it as a superuser. It can be repeated, and keeps the password. */
export const SCHEMA_SQL = `REVOKE ALL ON DATABASE ${PROBE_NAME} FROM PUBLIC;
REVOKE ALL ON SCHEMA public FROM PUBLIC;
GRANT CONNECT ON DATABASE ${PROBE_NAME} TO ${PROBE_NAME};
COMMENT ON DATABASE ${PROBE_NAME} IS 'Used by the client probe of Kornak';
ALTER ROLE ${PROBE_NAME} SET default_transaction_isolation = 'read committed';
ALTER ROLE ${PROBE_NAME} SET client_min_messages = warning;
ALTER ROLE ${PROBE_NAME} SET statement_timeout = '30s';
ALTER ROLE ${PROBE_NAME} SET lock_timeout = 0;
CREATE SCHEMA IF NOT EXISTS ${PROBE_NAME};
CREATE TABLE IF NOT EXISTS ${PROBE_NAME}.login (version int NOT NULL, password text NOT NULL);
INSERT INTO ${PROBE_NAME}.login SELECT ${SCHEMA_VERSION}, gen_random_uuid() WHERE NOT EXISTS (SELECT FROM ${PROBE_NAME}.login);
CREATE TABLE IF NOT EXISTS ${PROBE_NAME}.heartbeat (id int PRIMARY KEY, written_at timestamptz NOT NULL);
CREATE OR REPLACE FUNCTION ${PROBE_NAME}.lookup_role_version() RETURNS text
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT concat(xmin, ' ', rolvaliduntil < now()) FROM pg_authid WHERE rolname = '${AUTH_USER}'
$$;
CREATE OR REPLACE FUNCTION ${PROBE_NAME}.end_pooled_sessions() RETURNS bigint
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
  WHERE datname = '${PROBE_NAME}' AND usename IN ('${PROBE_NAME}', '${AUTH_USER}') AND state = 'idle'
$$;
GRANT USAGE ON SCHEMA ${PROBE_NAME} TO ${PROBE_NAME};
GRANT SELECT, INSERT, UPDATE ON ${PROBE_NAME}.heartbeat TO ${PROBE_NAME};
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA ${PROBE_NAME} TO ${PROBE_NAME}`;

/** Not true if `SCHEMA_SQL` has something to do. */
export const IS_COMPLETE_SQL = `SELECT to_regclass('${PROBE_NAME}.login') IS NOT NULL
  AND has_database_privilege('${PROBE_NAME}', '${PROBE_NAME}', 'CONNECT')
  AND has_schema_privilege('${PROBE_NAME}', to_regnamespace('${PROBE_NAME}'), 'USAGE')
  AND (SELECT bool_and(has_table_privilege('${PROBE_NAME}', to_regclass('${PROBE_NAME}.heartbeat'), wanted))
    FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) wanted)
  AND has_function_privilege('${PROBE_NAME}', to_regproc('${PROBE_NAME}.lookup_role_version'), 'EXECUTE')
  AND has_function_privilege('${PROBE_NAME}', to_regproc('${PROBE_NAME}.end_pooled_sessions'), 'EXECUTE') AS complete`;

export const PASSWORD_SQL = `SELECT password FROM ${PROBE_NAME}.login`;
