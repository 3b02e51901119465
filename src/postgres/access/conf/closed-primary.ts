// Keeps applications out of a primary whose indexes are being rebuilt. A session can override a read-only default, but not pg_hba.conf.
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { title } from '../../../system/process-table.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../base/options.ts';
import type { Sql } from '../sql/sql-connection.ts';

const BEGIN = '# Kornak rejects these roles until it has rebuilt the indexes on text.';
const END = '# End of the rejected roles.';
/** pg_hba.conf cannot quote these names. A leading slash starts a regular expression. */
const UNQUOTABLE = /^\/|[\r\n]/;

/**
 * These keep subscriptions and schedulers from starting. A hot standby cannot lower max_worker_processes, which would stop them all.
 * pg_cron runs one job even with cron.max_running_jobs = 0, so it gets a database that has no jobs.
 */
const NO_WORKERS = {
  max_logical_replication_workers: '0',
  'cron.database_name': 'template1',
  'timescaledb.max_background_workers': '0',
  'pg_partman_bgw.dbname': '',
};
export const CLOSED_PARAMETERS = { default_transaction_read_only: 'on', ...NO_WORKERS };
/** The command line also overrides ALTER SYSTEM. */
export const NO_WORKERS_ARGUMENTS = Object.entries(NO_WORKERS).map(([name, value]) => `--${name}=${value}`);

export function areWorkersStopped({ pid }: PostmasterId): boolean {
  return title(pid).includes(NO_WORKERS_ARGUMENTS.join(' '));
}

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
