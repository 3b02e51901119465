// Keeps applications out of a primary whose indexes are being rebuilt. A session can override a read-only default, but not pg_hba.conf.
import type { Deadline } from '../../system/deadline.ts';
import type { PostgresOptions } from '../options.ts';
import type { Sql } from '../sql/sql-connection.ts';

const BEGIN = '# Kornak rejects these roles until it has rebuilt the indexes on text.';
const END = '# End of the rejected roles.';
/** pg_hba.conf cannot quote these names. A leading slash starts a regular expression. */
const UNQUOTABLE = /^\/|[\r\n]/;

/** The rules name the other roles, so they can never lock the agent out. */
function ownRoles({ superuser, replication, rewind = superuser }: PostgresOptions): string[] {
  return [superuser.username, replication.username, rewind.username];
}

/** The first lines of pg_hba.conf. They do not match physical replication. */
export function rejectingLines(options: PostgresOptions, roles: readonly string[] = []): readonly string[] {
  const rules = roles
    .filter((role) => !ownRoles(options).includes(role) && !UNQUOTABLE.test(role))
    .map((role) => `"${role.replaceAll('"', '""')}"`)
    .flatMap((role) => [`local all ${role} reject`, `host all ${role} all reject`]);
  return rules.length === 0 ? [] : [BEGIN, ...rules, END];
}

export function withoutRejectingLines(text: string): string {
  return text.replace(new RegExp(`^${BEGIN}\n[^]*?^${END}\n`, 'm'), '');
}

export async function endClientSessions(sql: Sql, options: PostgresOptions, deadline: Deadline): Promise<void> {
  const text = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND usename <> ALL ($1)`;
  await sql.query({ text, values: [ownRoles(options)] }, deadline);
}
