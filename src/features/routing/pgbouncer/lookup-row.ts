// What a lookup function answers. PgBouncer before 1.26.2 must get neither a null password nor an empty result:
// - For a null password, it accepts the password `md5` (CVE-2026-145678).
// - Without a row, it accepts an empty password for a name that it has seen before (CVE-2026-145680).

/** Stands for every name without a role, because PgBouncer keeps a pool for each name until it stops. The prefix is reserved. */
export const UNKNOWN_USER = 'pg_no_such_user';

/** A client would have to find a value whose SHA-256 hash is zero. */
const NO_KEY = Buffer.alloc(32).toString('base64');

/** The salt reaches the client. Like a real one, it differs between names, stays the same, and cannot be predicted. */
const UNUSABLE_VERIFIER = `format('SCRAM-SHA-256$4096:%s$${NO_KEY}:${NO_KEY}', encode(substr(sha256(textsend(
      concat((SELECT rolpassword FROM pg_authid WHERE rolname = session_user), wanted))), 1, 16), 'base64'))`;

/**
 * A query for the argument `wanted`, which ends in its WHERE clause. An `auth_query` that starts with `SELECT $1` discards the name, as
 * the one that Kornak 0.8 to 0.13 printed does. It gets no row for an unknown name, which would cost PgBouncer a pool.
 */
export const LOOKUP_ROW_SQL = `SELECT coalesce(rolname::text, '${UNKNOWN_USER}'), coalesce(
    CASE WHEN rolcanlogin AND (rolvaliduntil IS NULL OR rolvaliduntil > now()) THEN rolpassword END,
    ${UNUSABLE_VERIFIER})
  FROM (SELECT) one LEFT JOIN pg_authid ON rolname = wanted
  WHERE (rolname IS NOT NULL OR current_query() !~* '^select [$]1')`;
