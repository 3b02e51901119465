// The responses of the backup feature, and the results of its tasks. Times are ISO 8601 in UTC.
import { z } from 'zod';
import { endpointsOf, PROBLEM, type Shape } from '../../client/endpoint.ts';

export const BACKUP_TYPE = z.enum(['full', 'diff', 'incr']);
export type BackupType = Shape<typeof BACKUP_TYPE>;

const KEEP_REASON = z
  .object({
    kind: z.enum(['name', 'weekly', 'monthly', 'yearly', 'dependency']),
    /** The operator's name for it, its period, or the label of the kept backup that depends on it. */
    name: z.string(),
    /** Null until it is released. */
    until: z.string().nullable(),
  })
  .meta({ id: 'KeepReason' });
export type KeepReason = Shape<typeof KEEP_REASON>;

const BACKUP_ENTRY = z
  .object({
    label: z.string(),
    type: BACKUP_TYPE,
    started_at: z.string(),
    finished_at: z.string(),
    timeline: z.number(),
    start_lsn: z.string(),
    stop_lsn: z.string(),
    database_bytes: z.number(),
    /** What this backup added to the repository. */
    repository_bytes: z.number(),
    /** Why it is kept, apart from the ordinary retention. */
    kept: z.array(KEEP_REASON).optional(),
    /** It is beyond the ordinary retention, and restores only the moment at which it ended. */
    end_only: z.boolean().optional(),
    /** When a kept backup last passed a drill or a verification. */
    verified_at: z.string().optional(),
    /**
     * - ok: its WAL is in the archive, and no damage is known.
     * - missing_wal: the archive lacks WAL that it needs to become consistent.
     * - damaged: a verification or a drill found damaged files in it, or in a backup that it depends on.
     * - page_errors: the database had pages with invalid checksums.
     * - other_timeline: it was taken on a branch that the cluster has left, as after a restore to an earlier time.
     */
    state: z.enum(['ok', 'missing_wal', 'damaged', 'page_errors', 'other_timeline']),
  })
  .meta({ id: 'BackupEntry' });
export type BackupEntry = Shape<typeof BACKUP_ENTRY>;

/** Any moment from `from` to `to` can be restored. */
const RESTORABLE_RANGE = z.object({
  from: z.string(),
  /** When the last segment of the range was archived. Its last commit may be earlier. */
  to: z.string(),
  from_lsn: z.string(),
  to_lsn: z.string(),
  /** The backups in this range, oldest first. */
  backups: z.array(z.string()),
});
export type RestorableRange = Shape<typeof RESTORABLE_RANGE>;

/** Consecutive WAL segments that are missing from the archive, or one missing timeline history file. */
const ARCHIVE_GAP = z.object({
  first: z.string(),
  last: z.string(),
  files: z.number(),
  /** A backup was taken after the gap, so the newest state can be restored. */
  is_covered: z.boolean(),
});
export type ArchiveGap = Shape<typeof ARCHIVE_GAP>;

export const BACKUP_LISTING = z
  .object({
    /** A directory, or a URL such as s3://BUCKET/PREFIX. */
    repository: z.string(),
    stanza: z.string(),
    encrypted: z.boolean(),
    /** Oldest first. */
    backups: z.array(BACKUP_ENTRY),
    /** Those from before a `stanza-upgrade`, if any. Only the plan of a restore checks their WAL. */
    before_upgrade: z
      .array(
        BACKUP_ENTRY.omit({ state: true }).extend({
          postgresql_version: z.number(),
          is_damaged: z.boolean().optional(),
        }),
      )
      .optional(),
    /** Oldest first. Each gap ends a range. */
    restorable: z.array(RESTORABLE_RANGE),
    gaps: z.array(ARCHIVE_GAP),
    /** WAL segments that have not been checked for gaps yet, if any. The states and ranges assume that they exist. */
    unchecked_segments: z.number().optional(),
    /** Why the repository may have more than is listed, or than the settings ask for. */
    notes: z.array(z.string()).optional(),
  })
  .meta({ id: 'BackupListing' });
export type BackupListing = Shape<typeof BACKUP_LISTING>;

const BACKUP_PROBLEM = PROBLEM.extend({
  /** The backup that it is about, and the name under which that is kept. */
  label: z.string().optional(),
  name: z.string().optional(),
  /** The member that has it, if it keeps that member from archiving. */
  member: z.string().optional(),
  /** The run that has failed with it. */
  run: z.enum(['backup', 'verification', 'drill']).optional(),
}).meta({ id: 'BackupProblem' });
export type BackupProblem = Shape<typeof BACKUP_PROBLEM>;

/** The outcome of a backup, a verification or a drill. */
const RUN_RECORD = z
  .object({
    ok: z.boolean(),
    member: z.string(),
    started_at: z.string(),
    finished_at: z.string(),
    duration_ms: z.number(),
    /** The backup that was taken or restored. */
    label: z.string().optional(),
    problem: BACKUP_PROBLEM.optional(),
  })
  .meta({ id: 'RunRecord' });
export type RunRecord = Shape<typeof RUN_RECORD>;

const ARCHIVE_STATUS = z.object({
  /** The primary's last attempt to archive failed. */
  failing: z.boolean(),
  /** From pg_stat_archiver. */
  failed_count: z.number(),
  last_archived_wal: z.string().nullable(),
  last_archived_at: z.string().nullable(),
  /** Complete segments that wait to be archived. */
  lag_segments: z.number(),
  lag_bytes: z.number(),
  /** How long the oldest of them has waited. 0 if there is none. */
  lag_seconds: z.number(),
});
export type ArchiveStatus = Shape<typeof ARCHIVE_STATUS>;

const MEMBER_READINESS = z.object({
  name: z.string(),
  /** Why the member could not archive and back up as the leader. Null if it could. */
  problem: PROBLEM.nullable(),
});
export type MemberReadiness = Shape<typeof MEMBER_READINESS>;

/** Exists from when one of two repositories is taken out of archiving until it has a new full backup. */
const SUSPENSION = z.object({
  since: z.string(),
  /** The first WAL file that was left out. */
  first_missing: z.string(),
  /** When it began to receive WAL again. */
  resumed_at: z.string().optional(),
});
export type Suspension = Shape<typeof SUSPENSION>;

const REPOSITORY_STATUS = z.object({
  /** False if no repository is set. Everything else is empty then. */
  configured: z.boolean(),
  /** The member that answered. */
  member: z.string(),
  /** Everything that needs attention now, most urgent first. */
  problems: z.array(BACKUP_PROBLEM),
  members: z.array(MEMBER_READINESS),
  /** The repository as it was last read. Null until it has been read. */
  listing: BACKUP_LISTING.nullable(),
  /** The newest backup whose state is ok. */
  last_backup: BACKUP_ENTRY.nullable(),
  /** The last attempt to back up, which may have failed. */
  last_attempt: RUN_RECORD.nullable(),
  last_verify: RUN_RECORD.nullable(),
  last_drill: RUN_RECORD.nullable(),
  last_successful_drill: RUN_RECORD.nullable(),
  /** Null on a replica. */
  archive: ARCHIVE_STATUS.nullable(),
  /** The operation that is running. Follow it at /kornak/backup/tasks/ID on that member. */
  running: z.object({ kind: z.string(), member: z.string(), task: z.string() }).nullable(),
  /** The next run of each schedule that is on: full, diff, incr, verify or drill. */
  next_runs: z.record(z.string(), z.string()),
  /** The first scheduled time for a full backup after the newest usable one. */
  full_due_at: z.string().optional(),
  /** Where the repository is, also while it cannot be read. */
  location: z.string().optional(),
  suspension: SUSPENSION.optional(),
  /** Replaces the alerts' limit on the age of the newest backup. */
  max_age_seconds: z.number().optional(),
  /** The cluster has never seen a backup in this repository. */
  is_new: z.boolean().optional(),
});

/**
 * Describes the first repository, except that `problems` ends with those of the second. Ask the primary: only it knows `archive`, and
 * the others read the repository less often.
 */
export const BACKUP_STATUS = REPOSITORY_STATUS.extend({ second: REPOSITORY_STATUS.optional() });
export type BackupStatus = Shape<typeof BACKUP_STATUS>;
/** The backup feature serves it. A restore asks it for the known gaps in the archive. */
export const STATUS_ENDPOINT = endpointsOf('backup').endpoint('GET', '/status', BACKUP_STATUS);

export const KEEP_RESULT = z.object({
  label: z.string(),
  name: z.string(),
  until: z.string().nullable(),
  is_sound: z.boolean(),
});
export type KeepResult = Shape<typeof KEEP_RESULT>;

export const RELEASE_RESULT = z.object({
  /** The backups whose marks were removed or shortened. */
  released: z.array(
    z.object({
      label: z.string(),
      was_kept_as: z.string(),
      still_kept: z.object({ as: z.string(), until: z.string().nullable() }).optional(),
    }),
  ),
  /** Kept backups that have vanished, and are no longer reported. */
  gone: z.array(z.string()),
  /** What the retention would delete afterwards. */
  expires: z.array(z.string()),
  dry_run: z.boolean(),
});
export type ReleaseResult = Shape<typeof RELEASE_RESULT>;

export const BACKUP_RESULT = RUN_RECORD.extend({
  backup: BACKUP_ENTRY,
  kept: KEEP_RESULT.optional(),
  expired: z.array(z.string()),
  /** Deviations from the request. */
  notes: z.array(z.string()),
});
export type BackupResult = Shape<typeof BACKUP_RESULT>;

export const VERIFY_RESULT = RUN_RECORD.extend({ backups: z.number(), wal_segments: z.number() });
export type VerifyResult = Shape<typeof VERIFY_RESULT>;

/** Set while the backups from before a restore are kept. */
const HISTORY_KEPT_UNTIL = z.string().optional();

export const BACKUP_PLAN = z.object({
  /** It differs from the requested one if there is no sound backup to build on. */
  type: BACKUP_TYPE,
  /** The backups that would expire if it finished now. */
  expires: z.array(z.string()),
  /** Those that would expire too, if they were not from before a recent restore. */
  spared: z.array(z.string()),
  history_kept_until: HISTORY_KEPT_UNTIL,
});
export type BackupPlan = Shape<typeof BACKUP_PLAN>;

export const EXPIRE_RESULT = z.object({
  expired: z.array(z.string()),
  dry_run: z.boolean(),
  history_kept_until: HISTORY_KEPT_UNTIL,
});
export type ExpireResult = Shape<typeof EXPIRE_RESULT>;

export const DRILL_FACTS = z.object({
  /** From the start of the restore until the copy accepted writes. */
  restore_ms: z.number(),
  replayed_lsn: z.string(),
  /** Null if no commit followed the backup. */
  last_commit_at: z.string().nullable(),
  amcheck: z.enum(['passed', 'skipped']),
  queries: z.number(),
  /** Set for a kept backup that was only extracted and checked against its checksums: why PostgreSQL could not be started on it. */
  not_started: z.string().optional(),
  /** One for each database that is invalid in the restored copy. */
  notes: z.array(z.string()).optional(),
});
export type DrillFacts = Shape<typeof DRILL_FACTS>;

export const DRILL_RESULT = RUN_RECORD.extend(DRILL_FACTS.shape);
export type DrillResult = Shape<typeof DRILL_RESULT>;

const TAKEN_OVER = z.object({ repository: z.string(), stanza: z.string(), was_held: z.boolean() });
export const TAKEOVER = TAKEN_OVER.extend({ second: TAKEN_OVER.optional() });
export type Takeover = Shape<typeof TAKEOVER>;
