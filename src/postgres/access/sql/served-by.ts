import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { readProcess } from '../../../system/process-table.ts';
import type { SqlConnection } from './sql-connection.ts';
import { SqlFailure } from '../base/sql-failure.ts';

/**
 * Throws if the connection reached another server, which may have taken the port first and accept the same password.
 */
export function assertServedBy(connection: SqlConnection, postmaster: PostmasterId): void {
  const { backendPid } = connection;
  if (backendPid !== undefined && readProcess(backendPid)?.parentPid === postmaster.pid) return;
  connection.destroy();
  throw new SqlFailure(
    "another PostgreSQL server answers at this member's address; stop it or change postgresql.listen",
    undefined,
  );
}
