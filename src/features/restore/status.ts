// The responses of the restore feature. Times are ISO 8601 in UTC.
import type { RestoreRun } from '../../core/model/restore.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import type { Target } from './request.ts';

export interface RestorePlan {
  readonly cluster: string;
  readonly member: string;
  /** new_cluster: the data comes from another cluster, or this one has never had any. */
  readonly mode: 'in_place' | 'new_cluster' | 'inspect';
  readonly target: Target;
  readonly timeline: number;
  readonly source: string;
  readonly backup: { readonly label: string; readonly finished_at: string; readonly bytes: number };
  readonly wal: {
    readonly first: string;
    readonly last: string;
    /** The first missing segment, if the archive continues after it. The target may lie before it. */
    readonly gap: string | null;
  };
  /** The members whose data is replaced. */
  readonly replaces: readonly string[];
  /** At most this much of the current WAL follows the target. Null if that cannot be known in advance. */
  readonly discarded_wal_bytes: number | null;
  readonly data_dir: string;
  readonly notes: readonly string[];
}

export interface RestoreOutcome {
  readonly id: string;
  readonly member: string;
  /** undone: the cluster has the data that it had before the restore. */
  readonly outcome: 'restored' | 'undone';
  /** Null if the data was never replaced. */
  readonly timeline: number | null;
  /** Where recovery stopped, in PostgreSQL's words. */
  readonly stopped: string | null;
  /** The directory that keeps the replaced data. */
  readonly kept: string | null;
  /** What was turned off in a copy of another cluster. */
  readonly notes?: readonly string[] | undefined;
}

export interface Inspection {
  readonly member: string;
  readonly target: Target;
  readonly stopped: string;
  readonly port: number;
  readonly user: string;
  /** The system account that runs PostgreSQL. */
  readonly account: string;
  /** Only that account can connect here. It needs no password. */
  readonly socket_dir: string;
  readonly data_dir: string;
}

/** Where the cluster's WAL ended when a restore stopped it. */
export interface LeaderPosition {
  readonly member: string;
  readonly timeline: number;
  readonly lsn: string;
  /** False if the leader did not shut down cleanly. It may have written more. */
  readonly is_final: boolean;
}

/** The last time that this member replaced the cluster's data. */
export interface LastSwitch {
  readonly id: string;
  readonly at: string;
  readonly timeline: number;
  /** Absent in records of version 0.2.0. */
  readonly system_id?: string;
  /** The timeline that the cluster left. */
  readonly previous_timeline: number | null;
  /** Absent in records of version 0.2.0. */
  readonly leader_position?: LeaderPosition | null;
  /** The cluster's own WAL archive, if it was restored from a base backup. */
  readonly wal_archive?: string | undefined;
  /** Null if it undid a restore. */
  readonly target: Target | null;
  readonly kept: string | null;
}

export interface RestoreStatus {
  /** The restore that has not finished, on any member. */
  readonly unfinished: RestoreRun | null;
  /** The task that is running on this member. */
  readonly task: TaskRecord | null;
  /** What `undo` would do: stop a restore that has not replaced the data, or bring the replaced data back. */
  readonly undo: 'abort' | 'switch_back' | null;
  readonly last: LastSwitch | null;
  readonly inspection: Inspection | null;
}
