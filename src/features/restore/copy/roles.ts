// Gives the agent's roles their configured passwords. If those changed after the target, the agent and the replicas would be locked out.
import { roleStatements } from '../../../postgres/bootstrap/create-roles.ts';
import type { Login } from '../../../postgres/options.ts';
import { literal } from '../../../postgres/sql/sql-connection.ts';
import { Refusal } from '../../../system/refusal.ts';
import { isVerifierOf } from '../../admin/roles/scram.ts';
import type { CopyServer } from './copy-server.ts';

/** Event triggers would run users' code, or need a library that is not loaded. Extensions must not record a password. */
const UNOBSERVED = [
  'SET session_replication_role = replica',
  "SET pgaudit.log = 'none'",
  'SET pg_stat_statements.track_utility = off',
];

export async function resetRoles(server: CopyServer): Promise<void> {
  const { superuser, replication, rewind } = server.host.member.config().postgresql;
  const logins = {
    superuser: await withoutCurrentPassword(server, superuser),
    replication: await withoutCurrentPassword(server, replication),
    rewind: rewind && (await withoutCurrentPassword(server, rewind)),
  };
  await server.sql(...UNOBSERVED, ...roleStatements(logins, 'all'));
}

/** Setting the same password again changes its salt. PgBouncer could then no longer log in for the clients that it already has. */
async function withoutCurrentPassword(server: CopyServer, login: Login): Promise<Login> {
  const { username, password } = login;
  if (password === undefined) return login;
  const row = await server.sql(`SELECT rolpassword FROM pg_catalog.pg_authid WHERE rolname = ${literal(username)}`);
  try {
    return isVerifierOf(String(row['rolpassword']), password.reveal()) ? { username } : login;
  } catch (error) {
    // Only PostgreSQL can normalize this password.
    if (error instanceof Refusal) return login;
    throw error;
  }
}
