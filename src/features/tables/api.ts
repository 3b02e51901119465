// The routes below /kornak/tables, for their handlers and their callers. The names of tables and indexes are quoted for SQL, and their
// sizes are those of the last vacuum or ANALYZE.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../../client/endpoint.ts';

const TABLE = z.object({ table: z.string(), bytes: z.number() });

/** An index that enforces nothing, and is a duplicate or unused. That of a partitioned table includes its partitions. */
const SPARE_INDEX = TABLE.extend({
  oid: z.number(),
  index: z.string(),
  is_partitioned: z.boolean(),
  has_expressions: z.boolean(),
  /** The index with the same definition that is to be kept. */
  duplicate_of: z.string().nullable(),
  /** How long this member has counted no use of it or of its duplicates. Null if it has counted one. */
  unused_seconds: z.number().nullable(),
});
export type SpareIndex = Shape<typeof SPARE_INDEX>;

const DATABASE_USAGE = z.object({
  database: z.string(),
  /** The time since this member's counters began. */
  observed_seconds: z.number(),
  scanned: z.array(TABLE.extend({ scans: z.number(), rows_read: z.number() })),
  indexes: z.array(SPARE_INDEX),
  sparse: z.array(TABLE.extend({ live_rows: z.number(), needed_bytes: z.number() })),
});
export type DatabaseUsage = Shape<typeof DATABASE_USAGE>;

const MEMBER_USAGE = z.object({
  member: z.string(),
  is_primary: z.boolean(),
  databases: z.array(DATABASE_USAGE),
  skipped: z.array(z.object({ database: z.string(), reason: z.string() })),
});
export type MemberUsage = Shape<typeof MEMBER_USAGE>;

const ADVICE_ROW = z.object({
  kind: z.enum(['scanned_table', 'duplicate_index', 'unused_index', 'dead_space']),
  database: z.string(),
  table: z.string(),
  index: z.string().nullable(),
  /** The space to be gained. For a scanned table, its size. */
  bytes: z.number(),
  /** The shortest time for which a member's counters support it. Null if it needs no counters. */
  observed_seconds: z.number().nullable(),
  summary: z.string(),
  evidence: z.array(z.string()),
  fix: z.string(),
  sql: z.string().nullable(),
});
export type AdviceRow = Shape<typeof ADVICE_ROW>;

const ADVICE = z.object({
  view: z.literal('advice'),
  taken_at: z.string(),
  /** The members that answered. */
  members: z.array(z.string()),
  rows: z.array(ADVICE_ROW),
  /** What was left out, and why. */
  notes: z.array(z.string()),
});
export type Advice = Shape<typeof ADVICE>;

const { endpoint } = endpointsOf('tables');

export const TABLES_API = {
  advice: endpoint('GET', '/advice', ADVICE),
  usage: endpoint('GET', '/usage', MEMBER_USAGE),
};
