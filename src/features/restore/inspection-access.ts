// Lets the cluster's users log in to an inspected copy as they do on the member: with its TLS settings, and their current passwords.
// The copy's own roles are from the past, and would admit a user who has been dropped or whose password has leaked.
import { resolve } from 'node:path';
import { z } from 'zod';
import { reasonOf } from '../../postgres/job-failure.ts';
import { literal } from '../../postgres/sql/sql-connection.ts';
import type { Host } from '../copies/host.ts';
import type { Parameters } from '../copies/server-settings.ts';
import { UNOBSERVED } from './copy/roles.ts';

export interface MemberAccess {
  /** Statements for the promoted copy. They contain password verifiers. */
  readonly statements: readonly string[];
  /** Undefined if the copy gets no TLS. */
  readonly tls: Parameters | undefined;
}

const SQL_MS = 10_000;

/** The attributes and memberships of the role `a`. */
const RIGHTS = `array_remove(ARRAY[CASE WHEN a.rolsuper THEN 'superuser' END, CASE WHEN a.rolreplication THEN 'replication' END,
  CASE WHEN a.rolbypassrls THEN 'bypassrls' END], NULL) || ARRAY(SELECT 'in ' || pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = a.oid)`;

/** The command for a key's passphrase is left out, because it may contain a secret, and these settings go on a command line. */
const ACCESS = `SELECT (SELECT coalesce(json_agg(l), '[]')::text FROM (SELECT rolname AS name, rolpassword AS verifier,
    rolvaliduntil AS valid_until, ${RIGHTS} AS rights FROM pg_authid a
    WHERE rolcanlogin AND (rolsuper OR rolconnlimit <> 0)) l) AS logins,
  (SELECT json_object_agg(name, setting)::text FROM pg_settings
    WHERE name ~ '^ssl' AND name !~ 'passphrase' AND context = 'sighup') AS tls`;

/** If the member does not answer, the copy gets no TLS. Setup's rules then admit nobody over TCP. */
export async function readMemberAccess({ context, member, dataDir, signal }: Host): Promise<MemberAccess> {
  try {
    const [row = {}] = await member.sql({ timeoutMs: SQL_MS, signal }, (query) => query(ACCESS));
    const settings = z.record(z.string(), z.string()).parse(JSON.parse(String(row['tls'])));
    const tls = settings['ssl'] === 'on' ? withAbsolutePaths(settings, dataDir) : undefined;
    return { statements: loginStatements(String(row['logins'])), tls };
  } catch (error) {
    signal.throwIfAborted();
    context.log.log('WARNING', `the copy gets no TLS, because the current users cannot be read: ${reasonOf(error)}`);
    return { statements: [], tls: undefined };
  }
}

/** PostgreSQL reads these paths relative to its data directory. */
function withAbsolutePaths(settings: Parameters, dataDir: string): Parameters {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      /_(file|dir)$/.test(name) && value !== '' ? resolve(dataDir, value) : value,
    ]),
  );
}

/** A login stays enabled only if the member has it, with at least the same attributes and memberships. */
function loginStatements(loginsJson: string): readonly string[] {
  const logins = `json_to_recordset(${literal(loginsJson)}) AS l(name text, verifier text, valid_until timestamptz, rights text[])`;
  const isOther = 'a.rolcanlogin AND a.rolname <> session_user';
  return [
    ...UNOBSERVED,
    `UPDATE pg_authid a SET rolcanlogin = false
      WHERE ${isOther} AND NOT EXISTS (SELECT FROM ${logins} WHERE l.name = a.rolname AND l.rights @> (${RIGHTS}))`,
    `UPDATE pg_authid a SET rolpassword = l.verifier, rolvaliduntil = l.valid_until FROM ${logins}
      WHERE ${isOther} AND l.name = a.rolname`,
  ];
}
