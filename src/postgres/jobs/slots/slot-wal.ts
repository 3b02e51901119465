import type { Slot } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { segmentName } from '../../access/formats/wal-segments.ts';

/** The first 8 characters of a segment's name are its timeline. */
const SEGMENTS = `SELECT substr(name, 9) AS segment, pg_size_bytes(current_setting('wal_segment_size'))::text AS bytes
  FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'`;

/** The slots whose `restart_lsn` is not in the local pg_wal. Decoding never reads from the archive. */
export async function slotsWithoutWal(
  options: PostgresOptions,
  slots: readonly Slot[],
  deadline: Deadline,
): Promise<readonly string[]> {
  const rows = await withConnection(localPlace(options), 'slots', deadline, (sql) => sql.query(SEGMENTS, deadline));
  const hasWal = ({ restartLsn }: Slot): boolean =>
    restartLsn !== undefined &&
    rows.some((row) => row['segment'] === segmentName(0, restartLsn, BigInt(String(row['bytes']))).slice(8));
  return slots.filter((slot) => !hasWal(slot)).map(({ name }) => name);
}
