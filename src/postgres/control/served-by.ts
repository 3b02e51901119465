import type { PostmasterId } from '../../core/model/local-postgres.ts';
import { readProcess } from '../../system/process-table.ts';
import { type SqlConnection, SqlFailure } from '../sql/sql-connection.ts';

/** Another server may have taken the port before ours could, and the same password may open it. */
export function assertServedBy(connection: SqlConnection, postmaster: PostmasterId): void {
  const { backendPid } = connection;
  if (backendPid !== undefined && readProcess(backendPid)?.parentPid === postmaster.pid) return;
  connection.destroy();
  throw new SqlFailure(
    "another PostgreSQL server answers at this member's address; stop it or change postgresql.listen",
    undefined,
  );
}
