import { atMost, type Deadline, deadlineIn } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { NO_TEMP_FILE_LIMIT } from '../../access/sql/session-settings.ts';
import { type SqlConnection, withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import type { Query } from './affected.ts';

export interface Sessions {
  readonly options: PostgresOptions;
  readonly signal: AbortSignal;
  /** For each session. The default suits the rebuild of any index. */
  readonly limitMs?: number;
}

export const PURPOSE = 'collations';
const CONNECT_MS = 30_000;
const REBUILD_MS = 7 * 86_400_000;

/** Runs `work` in a new session of the superuser. */
export function inDatabase<T>(
  { options, signal, limitMs = REBUILD_MS }: Sessions,
  database: string,
  work: (query: Query, sql: SqlConnection, deadline: Deadline) => Promise<T>,
): Promise<T> {
  const deadline = deadlineIn(options.clock, limitMs, signal);
  const settings = `SET statement_timeout = ${limitMs}; SET lock_timeout = '30s'; SET client_min_messages = error; SET ${NO_TEMP_FILE_LIMIT}`;
  return withConnection({ ...localPlace(options), database }, PURPOSE, atMost(deadline, CONNECT_MS), async (sql) => {
    await sql.query(settings, deadline);
    return work((text, values = []) => sql.query({ text, values: [...values] }, deadline), sql, deadline);
  });
}
