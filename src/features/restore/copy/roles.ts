// Gives the agent's roles their configured passwords. If those changed after the target, the agent and the replicas would be locked out.
import { recordFromJson } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import { roleStatements } from '../../../postgres/jobs/bootstrap/create-roles.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import { Refusal } from '../../../system/refusal.ts';
import { isVerifierOf } from '../../../postgres/access/sql/password-verifier.ts';
import type { CopyServer } from '../../copies/copy-server.ts';

/** Event triggers would run users' code, or need a library that is not loaded. Extensions must not record a password. */
export const UNOBSERVED = [
  'SET session_replication_role = replica',
  "SET pgaudit.log = 'none'",
  'SET pg_stat_statements.track_utility = off',
];

export async function resetRoles(server: CopyServer): Promise<void> {
  const { superuser, replication, rewind } = server.local.member.config().postgresql;
  const names = [superuser, replication, rewind].map((login) => literal(login?.username ?? '')).join();
  const { stored } = await server.sql(
    `SELECT json_object_agg(rolname, rolpassword)::text AS stored FROM pg_authid WHERE rolname IN (${names})`,
  );
  const verifiers = recordFromJson(String(stored)) ?? {};
  const logins = {
    superuser: withoutCurrentPassword(verifiers, superuser),
    replication: withoutCurrentPassword(verifiers, replication),
    rewind: rewind && withoutCurrentPassword(verifiers, rewind),
  };
  await server.sql(...UNOBSERVED, ...roleStatements(logins, 'all'));
}

/** Setting the same password again changes its salt. PgBouncer could then no longer log in for the clients that it already has. */
function withoutCurrentPassword(verifiers: JsonRecord, login: Login): Login {
  const { username, password } = login;
  if (password === undefined) return login;
  try {
    return isVerifierOf(String(verifiers[username]), password.reveal()) ? { username } : login;
  } catch (error) {
    // Only PostgreSQL can normalize this password.
    if (error instanceof Refusal) return login;
    throw error;
  }
}
