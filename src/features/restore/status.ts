// The responses of the restore feature. Times are ISO 8601 in UTC.
import { z } from 'zod';
import { type Shape, TASK } from '../../client/endpoint.ts';
import { RESTORE_PHASES } from '../../core/model/restore.ts';
import { PROBE_RUN } from '../probe/status.ts';
import { TARGET_KIND } from './request.ts';

const TARGET = z.object({ kind: TARGET_KIND, value: z.string() });
const RESTORE_RUN = z.object({
  kind: z.string().exactOptional(),
  id: z.string(),
  member: z.string(),
  phase: z.enum(RESTORE_PHASES),
});

export const RESTORE_PLAN = z.object({
  cluster: z.string(),
  member: z.string(),
  /** new_cluster: the data comes from another cluster, or this one has never had any. */
  mode: z.enum(['in_place', 'new_cluster', 'inspect']),
  target: TARGET,
  timeline: z.number(),
  source: z.string(),
  backup: z.object({ label: z.string(), finished_at: z.string(), bytes: z.number() }),
  wal: z.object({
    first: z.string(),
    last: z.string(),
    /** The first missing segment, if the archive continues after it. The target may lie before it. */
    gap: z.string().nullable(),
  }),
  /** The members whose data is replaced. */
  replaces: z.array(z.string()),
  /** At most this much of the current WAL follows the target. Null if that cannot be known in advance. */
  discarded_wal_bytes: z.number().nullable(),
  data_dir: z.string(),
  /** The member's data is deleted first, instead of being kept. */
  overwrites: z.boolean().optional(),
  notes: z.array(z.string()),
});
export type RestorePlan = Shape<typeof RESTORE_PLAN>;

export const RESTORE_OUTCOME = z
  .object({
    id: z.string(),
    member: z.string(),
    /** undone: the cluster has the data that it had before the restore. */
    outcome: z.enum(['restored', 'undone']),
    /** Null if the data was never replaced. */
    timeline: z.number().nullable(),
    /** Where recovery stopped, in PostgreSQL's words. */
    stopped: z.string().nullable(),
    /** The directory that keeps the replaced data. */
    kept: z.string().nullable(),
    /** Which databases are invalid, what was turned off in a copy of another cluster, or how the roles have changed. */
    notes: z.array(z.string()).optional(),
    /** The users that kept their passwords. Absent if the roles were not compared with those from before the restore. */
    kept_passwords: z.array(z.string()).optional(),
    /** What was repaired for clients, and whether each endpoint works. */
    probe: PROBE_RUN.optional(),
    /** Why that is unknown. */
    probe_error: z.string().optional(),
  })
  .meta({ id: 'RestoreOutcome' });
export type RestoreOutcome = Shape<typeof RESTORE_OUTCOME>;

export const INSPECTION = z.object({
  member: z.string(),
  target: TARGET,
  stopped: z.string(),
  port: z.number(),
  user: z.string(),
  /** The system account that runs PostgreSQL. */
  account: z.string(),
  /** Only that account can connect here. It needs no password. */
  socket_dir: z.string(),
  data_dir: z.string(),
  /** Whether its port accepts TLS. */
  tls: z.boolean().optional(),
  /** False if only the superuser can log in, because the primary could not be asked. */
  admits_users: z.boolean().optional(),
  /** One for each database that is invalid in the copy. */
  notes: z.array(z.string()).optional(),
});
export type Inspection = Shape<typeof INSPECTION>;

/** Where the cluster's WAL ended when a restore stopped it. */
const LEADER_POSITION = z.object({
  member: z.string(),
  timeline: z.number(),
  lsn: z.string(),
  /** False if the leader did not shut down cleanly. It may have written more. */
  is_final: z.boolean(),
});
export type LeaderPosition = Shape<typeof LEADER_POSITION>;

/** The last time that this member replaced the cluster's data. */
export const LAST_SWITCH = z.object({
  id: z.string(),
  at: z.string(),
  timeline: z.number(),
  system_id: z.string().optional(),
  /** The timeline that the cluster left. */
  previous_timeline: z.number().nullable(),
  leader_position: LEADER_POSITION.nullish(),
  /** The cluster's own WAL archive, if it was restored from a base backup. */
  wal_archive: z.string().optional(),
  /** Null if it undid a restore. */
  target: TARGET.nullable(),
  /** As in the outcome. */
  kept_passwords: z.array(z.string()).optional(),
  kept: z.string().nullable(),
});
export type LastSwitch = Shape<typeof LAST_SWITCH>;

export const RESTORE_STATUS = z.object({
  /** The restore that has not finished, on any member. */
  unfinished: RESTORE_RUN.nullable(),
  /** The task that is running on this member. */
  task: TASK.nullable(),
  /** What `undo` would do: stop a restore that has not replaced the data, or bring the replaced data back. */
  undo: z.enum(['abort', 'switch_back']).nullable(),
  last: LAST_SWITCH.nullable(),
  inspection: INSPECTION.nullable(),
});
export type RestoreStatus = Shape<typeof RESTORE_STATUS>;

export const VERSION_CHECK = z.object({
  /** Why the member cannot run that version. */
  obstacle: z.string().nullable(),
});
export type VersionCheck = Shape<typeof VERSION_CHECK>;

/** Each entry is text for the operator. */
export const REPLICATION = z.object({ subscriptions: z.array(z.string()), logical_slots: z.array(z.string()) });
export type Replication = Shape<typeof REPLICATION>;
