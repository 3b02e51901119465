// The routes below /kornak/import, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf, PROBLEM, type Shape } from '../../client/endpoint.ts';

const TEXT = z.string().regex(/^\P{Cc}+$/u, 'must be text without control characters');
const texts = z.array(z.string());

export const IMPORT_REQUEST = z.strictObject({
  url: TEXT,
  password: TEXT.optional(),
  database: TEXT,
  follow: z.boolean().optional(),
  jobs: z.int().min(1).max(32).optional(),
  locale: TEXT.optional(),
  accept_missing: z.array(TEXT).optional(),
  exclude_schemas: z.array(TEXT).optional(),
  exclude_extensions: z.array(TEXT).optional(),
  exclude_objects: z.array(TEXT).optional(),
  allow_writes: z.boolean().optional(),
  keep_grants: z.boolean().optional(),
  lift_row_security: z.boolean().optional(),
  allow_administered: z.boolean().optional(),
});
export type ImportRequest = Shape<typeof IMPORT_REQUEST>;

export const STEP_REQUEST = z.strictObject({
  database: TEXT,
  accept_missing: z.array(TEXT).optional(),
  discard_late_writes: z.boolean().optional(),
  without_source: z.boolean().optional(),
});
export type StepRequest = Shape<typeof STEP_REQUEST>;

export const NODE_NEEDS = z.object({
  bytes: z.number(),
  extensions: texts,
  locales: texts,
  files: z.array(TEXT).optional(),
});
export type NodeNeeds = Shape<typeof NODE_NEEDS>;

/** `free_bytes` is the smaller of the space for data and for WAL. */
const NODE_REPORT = z.object({ member: z.string(), free_bytes: z.number().nullable(), problems: z.array(PROBLEM) });
export type NodeReport = Shape<typeof NODE_REPORT>;

const IMPORT_PLAN = z.object({
  source: z.string(),
  source_version: z.number(),
  database: z.string(),
  version: z.number(),
  owner: z.string(),
  bytes: z.number(),
  tables: z.number(),
  /** Options of CREATE DATABASE. */
  locale: z.record(z.string(), z.string()),
  extensions: texts,
  nodes: z.array(NODE_REPORT),
  left_out: texts,
  source_changes: texts,
  notes: texts,
  cluster_file: texts,
  /** The import starts only if this is empty. */
  problems: z.array(PROBLEM),
});
export type ImportPlan = Shape<typeof IMPORT_PLAN>;

/** Data of the source that was not found equal here. A materialized view is `refreshed`, and only its rows are counted. */
const UNEQUAL = z.object({
  name: z.string(),
  kind: z.enum(['table', 'materialized_view', 'sequence', 'large_objects']),
  state: z.enum(['different', 'left_out', 'unchecked', 'refreshed']),
  /** At the source, without indexes. */
  bytes: z.number(),
  rows: z.number().optional(),
  source_rows: z.number().optional(),
  detail: z.string(),
});
export type Unequal = Shape<typeof UNEQUAL>;

/** The numbers count what is equal. The large objects count as one table. */
const COMPARED = z.object({
  tables: z.number(),
  rows: z.number(),
  sequences: z.number().optional(),
  duration_ms: z.number(),
  unequal: z.array(UNEQUAL),
});
export type Compared = Shape<typeof COMPARED>;

const IMPORT_RESULT = z
  .object({
    database: z.string(),
    outcome: z.enum(['imported', 'following', 'compared', 'finished', 'aborted', 'cleaned']),
    compared: COMPARED.optional(),
    /** The logins that can still connect to the source after the finish. */
    source_logins: z.array(z.object({ name: z.string(), reason: z.string() })).optional(),
    /** From making the source read-only until the database was ready here. */
    pause_ms: z.number().optional(),
    notes: texts,
  })
  .meta({ id: 'ImportResult' });
export type ImportResult = Shape<typeof IMPORT_RESULT>;

export const IMPORT_STATUS = z
  .object({
    database: z.string(),
    source: z.string(),
    phase: z.enum(['copying', 'following', 'finishing', 'finished', 'aborting']),
    /** How much of the source's WAL is not imported yet. Absent if the source was not read, or has no slot. */
    behind_bytes: z.number().optional(),
    retained_bytes: z.number().optional(),
    /** The size of the tables that a finish copies while writes are stopped, without indexes. */
    unreplicated_bytes: z.number().optional(),
    needs_comparison: z.boolean(),
    /** Always true. Kornak does not read it, but it is part of the documented API. */
    has_full_check: z.boolean().optional(),
    /** Why it needs an operator. */
    trouble: z.string().optional(),
  })
  .meta({ id: 'ImportStatus' });
export type ImportStatus = Shape<typeof IMPORT_STATUS>;

const { endpoint, task } = endpointsOf('import');

export const IMPORT_API = {
  status: endpoint('GET', '/status', z.object({ imports: z.array(IMPORT_STATUS) })),
  node: endpoint('GET', '/node', NODE_REPORT),
  plan: endpoint('POST', '/plan', IMPORT_PLAN),
  start: task('/start', IMPORT_RESULT),
  compare: task('/compare', IMPORT_RESULT),
  finish: task('/finish', IMPORT_RESULT),
  abort: task('/abort', IMPORT_RESULT),
  cleanup: task('/cleanup', IMPORT_RESULT),
};
