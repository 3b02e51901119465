// A rebuild writes about as much WAL as its indexes are large. If that is retained, many small indexes can fill a disk that has room for each.
import { stat, statfs } from 'node:fs/promises';
import { sizeText } from '../../../core/model/units.ts';
import type { Query } from './affected.ts';
import type { IndexFile } from './reindex.ts';

export interface WalRetention {
  /** The size of pg_wal now. */
  readonly heldBytes: number;
  /** What it may reach with no slot. */
  readonly usualBytes: number;
  /** One that may not advance. A closed primary rejects the consumers of logical slots. */
  readonly slot: string | null;
  /** Negative for no limit. */
  readonly slotLimitBytes: number;
  readonly isArchiveFailing: boolean;
}

const RETENTION = `SELECT current_setting('data_directory') || '/pg_wal' AS dir, (SELECT sum(size)::float8 FROM pg_ls_waldir()) AS "heldBytes",
  (pg_size_bytes(current_setting('max_wal_size')) + pg_size_bytes(current_setting('wal_keep_size')))::float8 AS "usualBytes",
  (SELECT min(slot_name::text) FROM pg_replication_slots WHERE restart_lsn IS NOT NULL AND (slot_type = 'logical' OR NOT active)) AS slot,
  pg_size_bytes(current_setting('max_slot_wal_keep_size'))::float8 AS "slotLimitBytes",
  current_setting('archive_mode') <> 'off' AND (last_failed_time > coalesce(last_archived_time, '-infinity')) IS TRUE AS "isArchiveFailing"
  FROM pg_stat_archiver`;

/** By how much pg_wal can grow while `writtenBytes` are written, and what retains them. */
export function walGrowth(retention: WalRetention, writtenBytes: number): { bytes: number; holder: string } {
  const { heldBytes, usualBytes, slot, slotLimitBytes, isArchiveFailing } = retention;
  const upTo = (limit: number): number => Math.min(writtenBytes, Math.max(0, limit - heldBytes));
  if (isArchiveFailing) return { bytes: writtenBytes, holder: 'the failing archiver' };
  if (slot === null) return { bytes: upTo(usualBytes), holder: 'max_wal_size and wal_keep_size' };
  return {
    bytes: upTo(slotLimitBytes < 0 ? Infinity : usualBytes + slotLimitBytes),
    holder: `replication slot ${slot}`,
  };
}

/** The disk of pg_wal must also hold the copy and the temporary files of the largest index on it. */
export async function assertWalRoom(query: Query, indexes: readonly IndexFile[]): Promise<void> {
  const [row] = await query(RETENTION);
  const retention = row as unknown as WalRetention & { readonly dir: string };
  const [{ dev }, { bavail, bsize }] = await Promise.all([stat(retention.dir), statfs(retention.dir)]);
  const written = indexes.reduce((sum, { bytes }) => sum + bytes, 0);
  const largest = indexes.reduce((most, { bytes, device }) => (device === dev ? Math.max(most, bytes) : most), 0);
  const { bytes, holder } = walGrowth(retention, written);
  const free = bavail * bsize;
  const needed = bytes + 2 * largest;
  if (free < needed)
    throw new Error(
      `the disk of pg_wal has ${sizeText(free)} free, and the rebuild may need ${sizeText(needed)}, including ${sizeText(bytes)} of WAL retained by ${holder}`,
    );
}
