// Removes the WAL that a nearly full disk no longer needs, and reads what the archiver has dropped.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { backOffMs } from '../../core/model/back-off.ts';
import { backupDirOf } from '../../config/features/backup-commands.ts';
import { volumeOf } from '../../system/disk-space.ts';
import { readIfPresent } from '../../system/write-file.ts';
import type { LocalMember } from '../feature.ts';
import { selectRow } from '../query.ts';

/** pgbackrest.sh writes the name of the last dropped file into it, and has the same margin. */
const DROPPED = 'archive-dropped';
/** The same for a file that was dropped for any reason. */
const SKIPPED = 'archive-skipped';
const MARGIN = { share: 1 / 10, minBytes: 2 ** 28, maxBytes: 2 ** 35 };
/** A checkpoint that cannot write its own files stops the server. */
const CHECKPOINT_BYTES = 2 ** 20;
const SQL_MS = 10_000;
const CHECKPOINT_MS = 3_600_000;
const PAUSE_MS = { first: 60_000, max: 3_600_000 };

type Removable = Readonly<{ bytes: number; oldest: string; is_primary: boolean }>;

/** The archived or replayed segments that neither a slot nor wal_keep_size keeps, if pg_wal has outgrown max_wal_size. */
const REMOVABLE = `
  with wal as materialized (select pg_size_bytes(current_setting('wal_segment_size')) as segment,
    least((select min(restart_lsn - '0/0') from pg_replication_slots),
      case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end - '0/0'
        - coalesce(pg_size_bytes(current_setting('wal_keep_size', true)), 0)) as kept_from)
  select coalesce(sum(segment), 0) as bytes, min(name) as oldest, not pg_is_in_recovery() as is_primary
  from wal, pg_ls_dir('pg_wal/archive_status') name
  where case when name ~ '^[0-9A-F]{24}[.]done$' then kept_from >=
      ('x' || substr(name, 9, 8))::bit(32)::bigint * 4294967296::numeric + (('x' || substr(name, 17, 8))::bit(32)::bigint + 2) * segment end
    and segment * (select count(*) from pg_ls_dir('pg_wal')) > pg_size_bytes(current_setting('max_wal_size'))`;

/**
 * Runs a checkpoint if that frees much of the remaining space. Only a checkpoint removes WAL, and the next regular one may come too
 * late. A replica's lags behind the primary's, so it would fill up first, and then need more than its reserve to catch up.
 */
export class WalRemover {
  readonly #member: Pick<LocalMember, 'dataDir' | 'sql' | 'status'>;
  readonly #signal: AbortSignal;
  readonly #measure: typeof volumeOf;
  /** The last checkpoint. It was futile if this segment is still the oldest. */
  #last: { readonly oldest: string; readonly attempts: number; readonly untilMs: number } | undefined;

  constructor(member: Pick<LocalMember, 'dataDir' | 'sql' | 'status'>, signal: AbortSignal, measure = volumeOf) {
    this.#member = member;
    this.#signal = signal;
    this.#measure = measure;
  }

  async run(nowMs: number): Promise<void> {
    const member = this.#member;
    const signal = this.#signal;
    if (member.status()?.state !== 'running') return;
    const { totalBytes, freeBytes } = await this.#measure(join(member.dataDir, 'pg_wal'));
    if (freeBytes < CHECKPOINT_BYTES || freeBytes >= marginOf(totalBytes)) return;
    const wal = await member.sql({ timeoutMs: SQL_MS, signal }, (query) => selectRow<Removable>(query, REMOVABLE));
    if (wal.bytes > freeBytes / 2 && this.#takesTurn(wal, nowMs))
      await member.sql({ timeoutMs: CHECKPOINT_MS, signal }, (query) => query('CHECKPOINT'));
  }

  /** A replica can remove nothing until it has replayed the primary's next checkpoint. Until then, its attempts cost nothing. */
  #takesTurn({ oldest, is_primary: isPrimary }: Removable, nowMs: number): boolean {
    const futile = isPrimary && this.#last?.oldest === oldest ? this.#last : undefined;
    if (futile !== undefined && nowMs < futile.untilMs) return false;
    const attempts = (futile?.attempts ?? 0) + 1;
    this.#last = { oldest, attempts, untilMs: nowMs + backOffMs(attempts, PAUSE_MS.first, PAUSE_MS.max) };
    return true;
  }
}

function marginOf(totalBytes: number): number {
  return Math.min(Math.max(totalBytes * MARGIN.share, MARGIN.minBytes), MARGIN.maxBytes);
}

/** Whether temporary files may count as room for WAL. They can stay for hours, so not on an almost full disk. wal-room.sh has the same rule. */
export function canWaitForTemporaryFiles(volume: Readonly<{ totalBytes: number; freeBytes: number }>): boolean {
  return 4 * volume.freeBytes >= marginOf(volume.totalBytes);
}

/** Whether archive_command has dropped the file that PostgreSQL reports as the last archived one. */
export async function isDropping(stateDir: string, lastArchived: string | null): Promise<boolean> {
  return (await readIfPresent(join(backupDirOf(stateDir), SKIPPED)))?.trim() === lastArchived;
}

/** The last file that archive_command has dropped to save the disk. Null if there is none. */
export async function lastDroppedWal(stateDir: string): Promise<{ file: string; at_ms: number } | null> {
  const path = join(backupDirOf(stateDir), DROPPED);
  const text = await readIfPresent(path);
  if (text === undefined) return null;
  // The file is empty if the disk was full.
  return { file: /^[\w.]{8,48}/.exec(text)?.[0] ?? 'an unknown segment', at_ms: (await stat(path)).mtimeMs };
}
