import { PROBE_NAME } from '../../config/features/probe.ts';
import type { LogEntry } from '../../postgres/access/logs/log-entries.ts';
import type { LocalMember } from '../feature.ts';
import { AUTH_USER } from '../routing/pgbouncer/auth-sql.ts';

/**
 * pg_stat_statements records no application name. Kornak's statements are those of the probe and of PgBouncer's lookup
 * role, the login check of the rewind role, and those of the agent's superuser that concern the server or these roles.
 * The last include pgBackRest's.
 */
export const IS_OWN = `(datname = '${PROBE_NAME}' or rolname in ('${PROBE_NAME}', '${AUTH_USER}')
  or query ~ '^SELECT name FROM unnest.*WHERE NOT has_function_privilege[(]name,'
  or rolname = session_user and query ~* any (array[
    '[[:<:]](pg_(?!sleep|notify|temp|(try_)?advisory)|current_setting|set_config|${PROBE_NAME}|${AUTH_USER})',
    '[[:<:]](to_reg[a-z]+|has_[a-z]+_privilege)[(]',
    '^(set|show|checkpoint|select [$]1$)'])) is true`;

/** A pattern for the application names of Kornak's and pgBackRest's sessions. */
export const OWN_APPLICATIONS = '^([Kk]ornak|pgBackRest) ';

/** Narrower than `IS_OWN`, because an error that is wrongly left out can hide an outage. */
const OWN_STATEMENT =
  /\bpg_(?!sleep|notify|temp|catalog|(try_)?advisory)|\bcurrent_setting\('\w+'|^(set|show|checkpoint|analyze)\b[^;]*$/i;

/** A plain log has no application name, so the user and the statement must tell. */
export function isOwnEntry({ user, application, statement, text }: LogEntry, agentRoles: readonly string[]): boolean {
  if ([PROBE_NAME, AUTH_USER].some((name) => user === name || text.includes(`"${name}"`))) return true;
  if (user === undefined && statement?.includes(` ${PROBE_NAME}.`) === true) return true;
  if (application !== undefined) return new RegExp(OWN_APPLICATIONS).test(application);
  return (user === undefined || agentRoles.includes(user)) && OWN_STATEMENT.test(statement ?? '');
}

/** The roles that the agent logs in as. */
export function agentRolesOf(member: LocalMember): readonly string[] {
  const { superuser, replication, rewind } = member.config().postgresql;
  return [superuser, replication, rewind].flatMap((login) => login?.username ?? []);
}
