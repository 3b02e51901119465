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
  /** With the time of the active sessions by kind of wait, and that of the step's busiest queries. */
  points: z.array(
    z.object({ at_ms: z.number(), is_leader: z.boolean(), sampled_ms: z.number(), waits: SERIES, queries: SERIES }),
  ),
  /** For how long the sessions were sampled in each step of the period before. */
  sampled_before: z.array(z.object({ at_ms: z.number(), is_leader: z.boolean(), sampled_ms: z.number() })),
  marks: z.array(z.object({ at_ms: z.number(), end_ms: z.number().optional(), kind: z.string(), text: z.string() })),
  /** Why new history stays in memory. */
  unsaved: z.string().optional(),
  /** pg_stat_statements is not set up. */
  lacks_statements: z.boolean().optional(),
});
export type MemberLoad = Shape<typeof MEMBER_LOAD>;

const { endpoint } = endpointsOf('history');

export const HISTORY_API = {
  load: endpoint('GET', '/load', MEMBER_LOAD),
  samples: endpoint('GET', '/samples', SAMPLES),
  growth: endpoint('GET', '/growth', GROWTH),
};
