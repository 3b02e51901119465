// The responses of `GET /kornak/monitor/stats/VIEW`, which `kornakctl stats VIEW --json` prints unchanged.
import { z } from 'zod';
import type { SchemaOf, Shape } from '../../../client/endpoint.ts';
import { PARSED } from '../../../postgres/access/sql/statement-kinds.ts';
import type { STATS_VIEWS } from '../choices.ts';
import { ARCHIVER_FACTS, RECEIVER_FACTS, REPLICATION_ROW, SLOT_ROW } from '../../health/facts/member-facts.ts';

export type StatsView = (typeof STATS_VIEWS)[number];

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

const WAL_STATS = z.object({
  lsn: z.string(),
  /** The size of the files in pg_wal. */
  directory_bytes: z.number(),
  file_count: z.number(),
  max_wal_size_bytes: z.number(),
  retained_by_slots_bytes: z.number(),
  since_checkpoint_bytes: z.number(),
  last_checkpoint_at: z.string(),
  archiver: ARCHIVER_FACTS,
});

/** Client connections to all databases, except the one that asks. */
const CONNECTION_COUNTS = z.object({
  max_connections: z.number(),
  total: z.number(),
  active: z.number(),
  idle: z.number(),
  idle_in_transaction: z.number(),
  waiting_for_lock: z.number(),
});

const SESSION_ROW = z.object({
  pid: z.number(),
  database: z.string().nullable(),
  user: z.string().nullable(),
  application: z.string(),
  client_addr: z.string().nullable(),
  state: z.string().nullable(),
  wait_event: z.string().nullable(),
  transaction_seconds: z.number().nullable(),
  state_seconds: z.number().nullable(),
  query: z.string().nullable(),
});

const QUERY_ROW = z.object({
  /** Text, because it needs 64 bits. */
  query_id: z.string().nullable(),
  database: z.string().nullable(),
  user: z.string().nullable(),
  calls: z.number(),
  total_ms: z.number(),
  mean_ms: z.number(),
  max_ms: z.number(),
  rows: z.number(),
  cache_hit_percent: z.number().nullable(),
  query: z.string().nullable(),
  /** How many entries of pg_stat_statements the row adds up. The ID is that of the busiest. */
  variants: z.number().optional(),
});
export type QueryRow = Shape<typeof QUERY_ROW>;

const TABLE_ROW = z.object({
  database: z.string(),
  schema: z.string(),
  table: z.string(),
  /** With indexes and TOAST. Null while the table is locked exclusively. */
  total_bytes: z.number().nullable(),
  live_rows: z.number(),
  /** The counters are neither replicated nor restored. `estimate` is the planner's, and `unknown` means that it has none. */
  live_rows_source: z.enum(['counter', 'estimate', 'unknown']),
  dead_rows: z.number(),
  inserted: z.number(),
  updated: z.number(),
  deleted: z.number(),
  seq_scans: z.number(),
  index_scans: z.number(),
  last_vacuum_at: z.string().nullable(),
  last_analyze_at: z.string().nullable(),
});
export type TableRow = Shape<typeof TABLE_ROW>;

/** A session that waits for a lock, or that blocks another. Sessions that only block come first. */
const LOCK_ROW = z.object({
  /** 0 is a prepared transaction. */
  pid: z.number(),
  blocked_by: z.array(z.number()),
  database: z.string().nullable(),
  user: z.string().nullable(),
  state: z.string().nullable(),
  /** The lock that the session waits for. */
  mode: z.string().nullable(),
  target: z.string().nullable(),
  transaction_seconds: z.number().nullable(),
  query: z.string().nullable(),
  /** Which statements of `query` PostgreSQL has parsed. */
  parsed: z.enum(PARSED).optional(),
});

const STATS_DATA = z.object({
  replication: z.object({ receiver: RECEIVER_FACTS.nullable(), rows: z.array(REPLICATION_ROW) }),
  wal: WAL_STATS,
  slots: z.object({ rows: z.array(SLOT_ROW) }),
  connections: CONNECTION_COUNTS.extend({ rows: z.array(SESSION_ROW) }),
  queries: z.object({
    /** How many of Kornak's own statements were left out. */
    own_count: z.number().optional(),
    rows: z.array(QUERY_ROW),
  }),
  tables: z.object({
    table_count: z.number(),
    database_count: z.number(),
    /** Databases that could not be read. */
    skipped: z.array(z.object({ database: z.string(), reason: z.string(), is_out_of_time: z.boolean().optional() })),
    rows: z.array(TABLE_ROW),
  }),
  locks: z.object({ waiting_count: z.number(), rows: z.array(LOCK_ROW) }),
});
export type StatsData = Shape<typeof STATS_DATA>;

export function statsSchema<View extends StatsView>(view: View): SchemaOf<Stats<View>> {
  const { shape } = STATS_DATA.shape[view];
  const schema: z.ZodType = z.object({ view: z.literal(view), member: z.string(), taken_at: z.string(), ...shape });
  return schema as SchemaOf<Stats<View>>;
}

const STATEMENTS_STATE = z.object({
  /** The extension's files are installed. */
  is_available: z.boolean(),
  /** The running server has preloaded the library. */
  is_loaded: z.boolean(),
  /** The schema of the extension in the agent's database, quoted. Null if it has not been created. */
  schema: z.string().nullable(),
  /** shared_preload_libraries as the next restart will apply it. */
  preload: z.string(),
  is_set_by_alter_system: z.boolean(),
  /** Versions before 1.8 (PostgreSQL 13) have other column names, even on a newer server. */
  has_exec_columns: z.boolean(),
});
export type StatementsState = Shape<typeof STATEMENTS_STATE>;

/** The response of `GET /kornak/monitor/statements`. */
export const MEMBER_STATEMENTS = STATEMENTS_STATE.extend({ member: z.string(), is_set_locally: z.boolean() });
export type MemberStatements = Shape<typeof MEMBER_STATEMENTS>;
