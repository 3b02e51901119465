import { atMost, type Deadline, remainingMs } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../base/options.ts';
import { type Sql, SqlConnection } from './sql-connection.ts';
import { localPlace } from './sql-places.ts';

export type SqlWork = (sql: Sql, deadline: Deadline) => Promise<void>;

interface Request {
  readonly purpose: string;
  readonly deadline: Deadline;
  /** The connection that observations use, if the server is running. */
  readonly shared: () => Sql | undefined;
}

/** Prefers a separate connection, so that slow work does not delay observations. */
export async function onOwnConnection(
  options: PostgresOptions,
  { purpose, deadline, shared }: Request,
  work: SqlWork,
): Promise<void> {
  let connection: SqlConnection;
  try {
    connection = await SqlConnection.open(localPlace(options), purpose, atMost(deadline, remainingMs(deadline) / 2));
  } catch (error) {
    const sql = shared();
    if (sql === undefined) throw error;
    return work(sql, deadline);
  }
  return work(connection, deadline).finally(() => connection.destroy());
}
