// The responses of `GET /kornak/monitor/stats/VIEW`, which `kornakctl stats VIEW --json` prints unchanged.
import type { ArchiverFacts, ReceiverFacts, ReplicationRow, SlotRow } from '../facts/member-facts.ts';

export const STATS_VIEWS = ['replication', 'wal', 'slots', 'connections', 'queries', 'tables', 'locks'] as const;
export type StatsView = (typeof STATS_VIEWS)[number];

/** The first of each list is the default. */
export const QUERY_SORTS = ['mean', 'total', 'calls', 'rows'] as const;
export const TABLE_SORTS = ['dead', 'size', 'live', 'writes', 'scans', 'name'] as const;
export const DEFAULT_LIMIT = 20;
export const LIMIT_MAX = 5_000;

export interface StatsRequest {
  /** The number of rows, for connections, queries, tables and locks. */
  readonly limit: number;
  /** For queries and tables. */
  readonly sort: string | undefined;
  /** For connections, queries, tables and locks. The default is all databases. */
  readonly database: string | undefined;
  /** For queries: includes Kornak's own. */
  readonly all: boolean;
}

export type Stats<View extends StatsView = StatsView> = {
  readonly [Each in View]: {
    readonly view: Each;
    readonly member: string;
    readonly taken_at: string;
  } & StatsData[Each];
}[View];

/** Kornak 0.2 does not send the optional fields. */
export interface StatsData {
  readonly replication: { readonly receiver: ReceiverFacts | null; readonly rows: readonly ReplicationRow[] };
  readonly wal: WalStats;
  readonly slots: { readonly rows: readonly SlotRow[] };
  readonly connections: ConnectionCounts & { readonly rows: readonly SessionRow[] };
  readonly queries: {
    /** How many of Kornak's own statements were left out. */
    readonly own_count?: number;
    readonly rows: readonly QueryRow[];
  };
  readonly tables: {
    readonly table_count: number;
    readonly database_count?: number;
    /** Databases that could not be read. */
    readonly skipped: readonly {
      readonly database: string;
      readonly reason: string;
      readonly is_out_of_time?: boolean;
    }[];
    readonly rows: readonly TableRow[];
  };
  readonly locks: { readonly waiting_count: number; readonly rows: readonly LockRow[] };
}

export interface WalStats {
  readonly lsn: string;
  /** The size of the files in pg_wal. */
  readonly directory_bytes: number;
  readonly file_count: number;
  readonly max_wal_size_bytes: number;
  readonly retained_by_slots_bytes: number;
  readonly since_checkpoint_bytes: number;
  readonly last_checkpoint_at: string;
  readonly archiver: ArchiverFacts;
}

/** Client connections to all databases, except the one that asks. */
export interface ConnectionCounts {
  readonly max_connections: number;
  readonly total: number;
  readonly active: number;
  readonly idle: number;
  readonly idle_in_transaction: number;
  readonly waiting_for_lock: number;
}

export interface SessionRow {
  readonly pid: number;
  readonly database: string | null;
  readonly user: string | null;
  readonly application: string;
  readonly client_addr: string | null;
  readonly state: string | null;
  readonly wait_event: string | null;
  readonly transaction_seconds: number | null;
  readonly state_seconds: number | null;
  readonly query: string | null;
}

export interface QueryRow {
  /** Text, because it needs 64 bits. */
  readonly query_id: string | null;
  readonly database: string | null;
  readonly user: string | null;
  readonly calls: number;
  readonly total_ms: number;
  readonly mean_ms: number;
  readonly max_ms: number;
  readonly rows: number;
  readonly cache_hit_percent: number | null;
  readonly query: string | null;
}

export interface TableRow {
  readonly database: string;
  readonly schema: string;
  readonly table: string;
  /** With indexes and TOAST. Null while the table is locked exclusively. */
  readonly total_bytes: number | null;
  readonly live_rows: number;
  /** The counters are neither replicated nor restored. `estimate` is the planner's, and `unknown` means that it has none. */
  readonly live_rows_source?: 'counter' | 'estimate' | 'unknown';
  readonly dead_rows: number;
  readonly inserted: number;
  readonly updated: number;
  readonly deleted: number;
  readonly seq_scans: number;
  readonly index_scans: number;
  readonly last_vacuum_at: string | null;
  readonly last_analyze_at: string | null;
}

/** A session that waits for a lock, or that blocks another. Sessions that only block come first. */
export interface LockRow {
  /** 0 is a prepared transaction. */
  readonly pid: number;
  readonly blocked_by: readonly number[];
  readonly database: string | null;
  readonly user: string | null;
  readonly state: string | null;
  /** The lock that the session waits for. */
  readonly mode: string | null;
  readonly target: string | null;
  readonly transaction_seconds: number | null;
  readonly query: string | null;
}
