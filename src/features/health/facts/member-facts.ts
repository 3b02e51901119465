// What one member knows about itself.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { SUSPENDED_WORK } from '../../background-work.ts';
import { IMPORT_STATUS } from '../../import/api.ts';
import { COLLATION_FACTS } from './collations.ts';
import { FAILING_SUBSCRIPTION } from './failing-subscriptions.ts';
import { HOLDER_FACTS } from './holders.ts';
import { OUTDATED_PROGRAM } from './programs.ts';
import { SCHEMA_FACTS } from './schema-scan.ts';
import { SUBSCRIPTION } from './subscriptions.ts';
import { TRENDS } from './trends.ts';
import { UPDATE_FACTS } from './updates.ts';
import { WORKLOAD_FACTS } from './workload.ts';
import { BACKLOG_FACTS } from './archive-backlog.ts';

const DISK_USE = z.enum(['data', 'wal', 'tablespace', 'state', 'log']);
export type DiskUse = Shape<typeof DISK_USE>;

/** Something that takes space on a disk. */
const SPACE_USER = z.object({
  kind: z.enum(['table', 'wal', 'temporary', 'copy', 'reserve']),
  name: z.string(),
  bytes: z.number(),
  /** The session with the most temporary files. */
  pid: z.number().optional(),
});
export type SpaceUser = Shape<typeof SPACE_USER>;

/** One file system. */
const DISK_FACTS = z.object({
  path: z.string(),
  uses: z.array(DISK_USE),
  /** Both exclude the space that is reserved for root. */
  total_bytes: z.number(),
  free_bytes: z.number(),
  /** Largest first. Until a disk is 70% full, it has only temporary files and the reserve. */
  usage: z.array(SPACE_USER).optional(),
});
export type DiskFacts = Shape<typeof DISK_FACTS>;

/** The certificate that expires first in a file. For a file with several authorities, it is the one that expires last. */
const CERTIFICATE_FACTS = z.object({
  /** The setting that names the file, such as `restapi.certfile`. */
  setting: z.string(),
  path: z.string(),
  subject: z.string(),
  valid_from: z.string().optional(),
  expires_at: z.string(),
});
export type CertificateFacts = Shape<typeof CERTIFICATE_FACTS>;

/** A standby or another client that streams WAL from this server. */
export const REPLICATION_ROW = z
  .object({
    name: z.string(),
    client_addr: z.string().nullable(),
    state: z.string(),
    sync_state: z.string(),
    sync_priority: z.number(),
    write_lag_bytes: z.number().nullable(),
    flush_lag_bytes: z.number().nullable(),
    replay_lag_bytes: z.number().nullable(),
    /** PostgreSQL reports no time while the standby is idle and has caught up. */
    write_lag_seconds: z.number().nullable(),
    flush_lag_seconds: z.number().nullable(),
    replay_lag_seconds: z.number().nullable(),
  })
  .meta({ id: 'ReplicationRow' });

export const RECEIVER_FACTS = z
  .object({
    status: z.string(),
    sender_host: z.string().nullable(),
    sender_port: z.number().nullable(),
    slot_name: z.string().nullable(),
    /** WAL that has been received and not yet replayed. */
    unreplayed_bytes: z.number().nullable(),
    last_message_seconds: z.number().nullable(),
  })
  .meta({ id: 'ReceiverFacts' });
export type ReceiverFacts = Shape<typeof RECEIVER_FACTS>;

export const SLOT_ROW = z
  .object({
    name: z.string(),
    type: z.enum(['physical', 'logical']),
    plugin: z.string().nullable(),
    database: z.string().nullable(),
    is_active: z.boolean(),
    is_temporary: z.boolean(),
    /** reserved, extended, unreserved or lost. */
    wal_status: z.string().nullable(),
    retained_bytes: z.number().nullable(),
    /** The number of transactions by which the slot holds back vacuum. */
    xmin_age: z.number().nullable(),
  })
  .meta({ id: 'SlotRow' });
export type SlotRow = Shape<typeof SLOT_ROW>;

export const ARCHIVER_FACTS = z
  .object({
    /** Whether this server archives in its current role. */
    is_enabled: z.boolean(),
    /** WAL is waiting, and the last attempt to archive it failed. */
    is_failing: z.boolean(),
    waiting_files: z.number(),
    oldest_waiting_seconds: z.number().nullable(),
    archived_count: z.number(),
    failed_count: z.number(),
    last_archived_wal: z.string().nullable(),
    last_archived_at: z.string().nullable(),
    last_failed_wal: z.string().nullable(),
    last_failed_at: z.string().nullable(),
  })
  .meta({ id: 'ArchiverFacts' });
export type ArchiverFacts = Shape<typeof ARCHIVER_FACTS>;

const POSTGRES_FACTS = z.object({
  /** 150018 is 15.18. */
  version: z.number(),
  is_in_recovery: z.boolean(),
  is_replay_paused: z.boolean(),
  replication: z.array(REPLICATION_ROW),
  receiver: RECEIVER_FACTS.nullable(),
  slots: z.array(SLOT_ROW),
  archiver: ARCHIVER_FACTS,
  /** `max_wal_size`, `min_wal_size`, and the size of the segments in pg_wal. */
  wal: z.object({
    max_bytes: z.number(),
    min_bytes: z.number(),
    size_bytes: z.number(),
    segment_bytes: z.number(),
  }),
  /** Whether it is a primary with an import that has not been cleaned up. */
  has_imports: z.boolean(),
  has_temp_file_limit: z.boolean(),
  /** The connections that `synchronous_standby_names` matches, and that report flushed WAL. */
  listed_senders: z
    .array(
      z.object({ name: z.string(), pid: z.number(), client_addr: z.string().nullable(), slot: z.string().nullable() }),
    )
    .optional(),
  /** The TLS files that the server uses, by parameter name. */
  tls_files: z.record(z.string(), z.string()),
});
export type PostgresFacts = Shape<typeof POSTGRES_FACTS>;

const BROKEN_FILE = z.object({ program: z.enum(['postgres', 'agent']), file: z.string(), problem: z.string() });
export type BrokenFile = Shape<typeof BROKEN_FILE>;

const CRASH = z.object({
  at_ms: z.number(),
  process: z.string(),
  pid: z.number(),
  signal: z.number().optional(),
  exit_code: z.number().optional(),
  is_out_of_memory: z.boolean().optional(),
  /** Without literal values. */
  statement: z.string().optional(),
  user: z.string().optional(),
  database: z.string().optional(),
});

export const MEMBER_FACTS = z
  .object({
    member: z.string(),
    /** The member's clock when the facts were complete, in milliseconds since 1970. */
    clock_ms: z.number(),
    disks: z.array(DISK_FACTS),
    /** The last unarchived WAL that was dropped to save the disk. */
    dropped_wal: z.object({ file: z.string(), at_ms: z.number() }).nullish(),
    archive_backlog: BACKLOG_FACTS.optional(),
    certificates: z.array(CERTIFICATE_FACTS),
    /** The paths that are missing from `disks` and `certificates` because they could not be read. */
    unreadable: z.object({ disks: z.array(z.string()), certificates: z.array(z.string()) }).optional(),
    /** Null if PostgreSQL did not answer. `postgres_error` then has the reason. */
    postgres: POSTGRES_FACTS.nullable(),
    postgres_error: z.string().nullable(),
    /** Set if the reason is that this time limit ran out. */
    postgres_timeout_ms: z.number().optional(),
    /** Set if PostgreSQL did not answer while its agent did not count it as running. */
    was_down: z.literal(true).optional(),
    /** PostgreSQL refused the login because it has no free connection. */
    is_full: z.boolean().optional(),
    /** Each is absent if it could not be read. */
    workload: WORKLOAD_FACTS.optional(),
    collations: COLLATION_FACTS.optional(),
    outdated_programs: z.array(OUTDATED_PROGRAM).optional(),
    /** Why new sessions of an outdated PostgreSQL cannot load libraries. */
    library_errors: z.array(z.string()).optional(),
    /** On a host that setup installed. */
    updates: UPDATE_FACTS.optional(),
    /** On a primary. */
    unsafe_subscriptions: z.array(SUBSCRIPTION).optional(),
    /** On a primary, once it has enough readings to tell. */
    failing_subscriptions: z.array(FAILING_SUBSCRIPTION).optional(),
    /** On a primary. */
    schema: SCHEMA_FACTS.optional(),
    holders: HOLDER_FACTS.optional(),
    /** The last crashes of PostgreSQL's processes, oldest first. */
    crashes: z.array(CRASH).optional(),
    /** The suspended work of the whole cluster. Absent until etcd has answered. */
    suspended_work: z.array(SUSPENDED_WORK).optional(),
    /** The mistakes that would stop the next start. Absent if they are not known. */
    broken_files: z.array(BROKEN_FILE).optional(),
    /** Absent without `postgres.has_imports`, and until their sources have been read. */
    imports: z.array(IMPORT_STATUS).optional(),
    /** Absent while the load history is off. */
    trends: TRENDS.optional(),
    /** Why `workload` or `collations` is absent although PostgreSQL answered. */
    query_errors: z.array(z.string()).optional(),
    /** The alerts have taken `workload` from the previous reading. */
    is_workload_stale: z.literal(true).optional(),
  })
  .meta({ id: 'MemberFacts' });
export type MemberFacts = Shape<typeof MEMBER_FACTS>;
