// What one member knows about itself.
import type { CollationFacts } from './collations.ts';
import type { OutdatedProgram } from './programs.ts';
import type { WorkloadFacts } from './workload.ts';

export interface MemberFacts {
  readonly member: string;
  /** The member's clock when the facts were complete, in milliseconds since 1970. */
  readonly clock_ms: number;
  readonly disks: readonly DiskFacts[];
  readonly certificates: readonly CertificateFacts[];
  /** The paths that are missing from `disks` and `certificates` because they could not be read. */
  readonly unreadable?: { readonly disks: readonly string[]; readonly certificates: readonly string[] };
  /** Null if PostgreSQL did not answer. `postgres_error` then has the reason. */
  readonly postgres: PostgresFacts | null;
  readonly postgres_error: string | null;
  /** Set if the reason is that this time limit ran out. */
  readonly postgres_timeout_ms?: number;
  /** PostgreSQL refused the login because it has no free connection. */
  readonly is_full?: boolean;
  /** Each is absent if it could not be read, and in Kornak 0.2. */
  readonly workload?: WorkloadFacts | undefined;
  readonly collations?: CollationFacts | undefined;
  readonly outdated_programs?: readonly OutdatedProgram[] | undefined;
  /** Why `workload` or `collations` is absent although PostgreSQL answered. */
  readonly query_errors?: readonly string[];
  /** The alerts have taken `workload` from the previous reading. */
  readonly is_workload_stale?: true;
}

/** One file system. */
export interface DiskFacts {
  readonly path: string;
  readonly uses: readonly DiskUse[];
  /** Both exclude the space that is reserved for root. */
  readonly total_bytes: number;
  readonly free_bytes: number;
}

export type DiskUse = 'data' | 'wal' | 'tablespace' | 'state' | 'log';

/** The certificate that expires first in a file. For a file with several authorities, it is the one that expires last. */
export interface CertificateFacts {
  /** The setting that names the file, such as `restapi.certfile`. */
  readonly setting: string;
  readonly path: string;
  readonly subject: string;
  readonly expires_at: string;
}

export interface PostgresFacts {
  /** 150018 is 15.18. */
  readonly version: number;
  readonly is_in_recovery: boolean;
  readonly is_replay_paused: boolean;
  readonly replication: readonly ReplicationRow[];
  readonly receiver: ReceiverFacts | null;
  readonly slots: readonly SlotRow[];
  readonly archiver: ArchiverFacts;
  /** The TLS files that the server uses, by parameter name. */
  readonly tls_files: Readonly<Record<string, string>>;
}

/** A standby or another client that streams WAL from this server. */
export interface ReplicationRow {
  readonly name: string;
  readonly client_addr: string | null;
  readonly state: string;
  readonly sync_state: string;
  readonly sync_priority: number;
  readonly write_lag_bytes: number | null;
  readonly flush_lag_bytes: number | null;
  readonly replay_lag_bytes: number | null;
  /** PostgreSQL reports no time while the standby is idle and has caught up. */
  readonly write_lag_seconds: number | null;
  readonly flush_lag_seconds: number | null;
  readonly replay_lag_seconds: number | null;
}

export interface ReceiverFacts {
  readonly status: string;
  readonly sender_host: string | null;
  readonly sender_port: number | null;
  readonly slot_name: string | null;
  /** WAL that has been received and not yet replayed. */
  readonly unreplayed_bytes: number | null;
  readonly last_message_seconds: number | null;
}

export interface SlotRow {
  readonly name: string;
  readonly type: 'physical' | 'logical';
  readonly plugin: string | null;
  readonly database: string | null;
  readonly is_active: boolean;
  readonly is_temporary: boolean;
  /** reserved, extended, unreserved or lost. */
  readonly wal_status: string | null;
  readonly retained_bytes: number | null;
  /** The number of transactions by which the slot holds back vacuum. */
  readonly xmin_age: number | null;
}

export interface ArchiverFacts {
  /** Whether this server archives in its current role. */
  readonly is_enabled: boolean;
  /** WAL is waiting, and the last attempt to archive it failed. */
  readonly is_failing: boolean;
  readonly waiting_files: number;
  readonly oldest_waiting_seconds: number | null;
  readonly archived_count: number;
  readonly failed_count: number;
  readonly last_archived_wal: string | null;
  readonly last_archived_at: string | null;
  readonly last_failed_wal: string | null;
  readonly last_failed_at: string | null;
}
