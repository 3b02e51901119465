// What Kornak 0.13 left in databases and in pgbouncer.ini.

/** Without the check of the caller. */
export const LOOKUP_OF_0_13 = `CREATE OR REPLACE FUNCTION pg_catalog.kornak_pgbouncer_lookup(wanted text)
RETURNS TABLE (username text, password text) LANGUAGE plpgsql STABLE SECURITY DEFINER AS $$ BEGIN
  RETURN QUERY SELECT rolname::text, rolpassword FROM pg_catalog.pg_authid
  WHERE rolname = wanted AND rolcanlogin AND (rolvaliduntil IS NULL OR rolvaliduntil > now());
END $$`;

export const PRINTED_QUERY_OF_0_13 = [
  "SELECT $1::pg_catalog.text, CASE WHEN password OPERATOR(pg_catalog.<>) '' THEN password END FROM xmltable('/table/row' PASSING",
  "pg_catalog.query_to_xml(pg_catalog.format('SELECT coalesce(password, '''') AS password FROM %s(%L)',",
  "CASE WHEN pg_catalog.to_regproc('pg_catalog.kornak_pgbouncer_lookup') IS NULL THEN 'kornak_pgbouncer.lookup'",
  "ELSE 'pg_catalog.kornak_pgbouncer_lookup' END, $1::pg_catalog.text), false, false, '') COLUMNS password pg_catalog.text)",
].join(' ');
