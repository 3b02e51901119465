// Leaves PgBouncer's lookup function out of a dump from Kornak 0.3 or older. Its grants name a role that this cluster
// may lack, and a restored database gets the current function anyway. Pure.
import { AUTH_USER } from '../routing/pgbouncer/auth-sql.ts';

const ENTRY = new RegExp(String.raw`^(\d+); \d+ \d+ (?:SCHEMA -|ACL - SCHEMA|FUNCTION|ACL) ${AUTH_USER} `, 'gm');

/** `contents` is the output of `pg_restore --list`. `list`, for `--use-list`, has some or all of its entries. */
export function withoutLookup(list: string, contents: string): string {
  const ids = new Set([...contents.matchAll(ENTRY)].map(([, id]) => id));
  return list.replaceAll(/^(\d+)\b.*\n/gm, (line, id: string) => (ids.has(id) ? '' : line));
}

/** In a plain script, the comment before the schema. */
export const LOOKUP_HEADING = `\n-- Name: ${AUTH_USER}; Type: SCHEMA;`;

/** For `scriptFilter`. */
export const LOOKUP_OBJECTS = `; Schema: ${AUTH_USER};|^-- Name: (${AUTH_USER}; Type: SCHEMA|SCHEMA ${AUTH_USER});`;
