// The responses of GET /kornak/backup/status and GET /kornak/backup/backups. Times are ISO 8601 in UTC.
import type { Problem } from '../../errors/problem.ts';

export type BackupType = 'full' | 'diff' | 'incr';

export interface BackupEntry {
  readonly label: string;
  readonly type: BackupType;
  readonly started_at: string;
  readonly finished_at: string;
  readonly timeline: number;
  readonly start_lsn: string;
  readonly stop_lsn: string;
  readonly database_bytes: number;
  /** What this backup added to the repository. */
  readonly repository_bytes: number;
  /**
   * - ok: its WAL is in the archive, and no damage is known.
   * - missing_wal: the archive lacks WAL that it needs to become consistent.
   * - damaged: a verification or a drill found damaged files in it, or in a backup that it depends on.
   * - page_errors: the database had pages with invalid checksums.
   * - other_timeline: it was taken on a branch that the cluster has left, as after a restore to an earlier time.
   */
  readonly state: 'ok' | 'missing_wal' | 'damaged' | 'page_errors' | 'other_timeline';
}

/** Any moment from `from` to `to` can be restored. */
export interface RestorableRange {
  readonly from: string;
  /** When the last segment of the range was archived. Its last commit may be earlier. */
  readonly to: string;
  readonly from_lsn: string;
  readonly to_lsn: string;
  /** The backups in this range, oldest first. */
  readonly backups: readonly string[];
}

/** Consecutive WAL segments that are missing from the archive, or one missing timeline history file. */
export interface ArchiveGap {
  readonly first: string;
  readonly last: string;
  readonly files: number;
  /** A backup was taken after the gap, so the newest state can be restored. */
  readonly is_covered: boolean;
}

export interface BackupListing {
  /** A directory, or s3://BUCKET/PREFIX. */
  readonly repository: string;
  readonly stanza: string;
  readonly encrypted: boolean;
  /** Oldest first. */
  readonly backups: readonly BackupEntry[];
  /** Those from before a `stanza-upgrade`, if any. Only the plan of a restore checks their WAL. */
  readonly before_upgrade?: readonly (Omit<BackupEntry, 'state'> & { readonly postgresql_version: number })[];
  /** Oldest first. Each gap ends a range. */
  readonly restorable: readonly RestorableRange[];
  readonly gaps: readonly ArchiveGap[];
}

/** The outcome of a backup, a verification or a drill. */
export interface RunRecord {
  readonly ok: boolean;
  readonly member: string;
  readonly started_at: string;
  readonly finished_at: string;
  readonly duration_ms: number;
  /** The backup that was taken or restored. */
  readonly label?: string | undefined;
  readonly problem?: Problem | undefined;
}

export interface ArchiveStatus {
  /** The primary's last attempt to archive failed. */
  readonly failing: boolean;
  /** From pg_stat_archiver. */
  readonly failed_count: number;
  readonly last_archived_wal: string | null;
  readonly last_archived_at: string | null;
  /** Complete segments that wait to be archived. */
  readonly lag_segments: number;
  readonly lag_bytes: number;
  /** How long the oldest of them has waited. 0 if there is none. */
  readonly lag_seconds: number;
}

export interface MemberReadiness {
  readonly name: string;
  /** Why the member could not archive and back up as the leader. Null if it could. */
  readonly problem: Problem | null;
}

/** Ask the primary: only it knows `archive`, and the others read the repository less often. */
export interface BackupStatus {
  /** False if no repository is set. Everything else is empty then. */
  readonly configured: boolean;
  /** The member that answered. */
  readonly member: string;
  /** Everything that needs attention now, most urgent first. */
  readonly problems: readonly Problem[];
  readonly members: readonly MemberReadiness[];
  /** The repository as it was last read. Null until it has been read. */
  readonly listing: BackupListing | null;
  /** The newest backup whose state is ok. */
  readonly last_backup: BackupEntry | null;
  /** The last attempt to back up, which may have failed. */
  readonly last_attempt: RunRecord | null;
  readonly last_verify: RunRecord | null;
  readonly last_drill: RunRecord | null;
  readonly last_successful_drill: RunRecord | null;
  /** Null on a replica. */
  readonly archive: ArchiveStatus | null;
  /** The operation that is running. Follow it at /kornak/backup/tasks/ID on that member. */
  readonly running: { readonly kind: string; readonly member: string; readonly task: string } | null;
  /** The next run of each schedule that is on: full, diff, incr, verify or drill. */
  readonly next_runs: Readonly<Record<string, string>>;
}
