// The routes below /kornak/history, for their handlers and their callers. Each answers for one member.
import { z } from 'zod';
import { endpointsOf, type SchemaOf, type Shape } from '../../client/endpoint.ts';
import { GROWTH } from '../health/facts/trends.ts';
import { type Sample, SAMPLE_FIELDS, type SampleField } from './model.ts';
import { SERIES, USAGE } from './usage.ts';

const CHART = SERIES.exactOptional();

export const SAMPLES: SchemaOf<readonly Sample[]> = z
  .array(
    z
      .object({ at: z.number(), spanMs: z.number().exactOptional() })
      .extend(Object.fromEntries(SAMPLE_FIELDS.map((field) => [field, CHART])) as Record<SampleField, typeof CHART>),
  )
  .meta({ id: 'Samples' });

const MEMBER_LOAD = z.object({
  cores: z.number(),
  usage: USAGE,
  /** The period of the same length that ends where this one starts. */
  before: USAGE,
  texts: z.record(z.string(), z.string()),
  /** The `shapeOf` the queries of both periods. */
  shapes: z.record(z.string(), z.string()).optional(),
  /** With the time of the active sessions by kind of wait, and that of the step's busiest queries. */
  points: z.array(
    z.object({
      at_ms: z.number(),
      is_leader: z.boolean(),
      sampled_ms: z.number(),
      waits: SERIES,
      queries: SERIES,
      /** The time of the sessions by `clientKey`, the idle part of it, and that of the clients in PgBouncer's queue. */
      clients: SERIES.optional(),
      idle_ms: z.number().optional(),
      pool_ms: z.number().optional(),
    }),
  ),
  /** For how long the sessions were sampled in each step of the period before. */
  sampled_before: z.array(z.object({ at_ms: z.number(), is_leader: z.boolean(), sampled_ms: z.number() })),
  marks: z.array(
    z.object({
      at_ms: z.number(),
      end_ms: z.number().optional(),
      kind: z.string(),
      text: z.string(),
      is_delegated: z.boolean().optional(),
    }),
  ),
  /** Why new history stays in memory. */
  unsaved: z.string().optional(),
  /** pg_stat_statements is not set up. */
  lacks_statements: z.boolean().optional(),
});
export type MemberLoad = Shape<typeof MEMBER_LOAD>;

const STATEMENT = z.object({
  /** Statements for psql that show the plan. Empty if the complete text is not known. */
  explain: z.array(z.string()),
  tables: z.array(
    z.object({
      name: z.string(),
      /** The planner's estimate. */
      rows: z.number().nullable(),
      dead_rows: z.number(),
      analyzed_at: z.string().nullable(),
      indexes: z.array(z.string()),
    }),
  ),
  notes: z.array(z.string()),
});
export type StatementAnswer = Shape<typeof STATEMENT>;

const { endpoint } = endpointsOf('history');

export const HISTORY_API = {
  load: endpoint('GET', '/load', MEMBER_LOAD),
  samples: endpoint('GET', '/samples', SAMPLES),
  statement: endpoint('GET', '/statement', STATEMENT),
  growth: endpoint('GET', '/growth', GROWTH),
};
