// What a member's load history says about the recent past. The history feature runs in the same process, and provides it from memory.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { LocalMember } from '../../feature.ts';

export const GROWTH = z
  .object({
    /** The time between the first and the last measurement. */
    observed_ms: z.number(),
    disks: z.array(
      z.object({
        path: z.string(),
        total_bytes: z.number(),
        free_bytes: z.number(),
        /** Null until there are enough days, and 0 without steady growth. */
        bytes_per_day: z.number().nullable(),
        full_at_ms: z.number().nullable(),
      }),
    ),
    /** The tables that have grown most in `observed_ms`. */
    tables: z.array(z.object({ database: z.string(), table: z.string(), bytes: z.number(), grown_bytes: z.number() })),
  })
  .meta({ id: 'Growth' });
export type Growth = Shape<typeof GROWTH>;

/** Applications have failed or queued far more than usual, for at least a minute. */
const TROUBLE = z.object({
  since_ms: z.number(),
  symptom: z.string(),
  /** Their error, or what they wait for. */
  cause: z.string(),
  query: z.string().optional(),
  hint: z.string().optional(),
  /** The kind of their error, and the session that blocks them. */
  error_kind: z.string().optional(),
  session: z.object({ member: z.string(), pid: z.number() }).optional(),
  /** That period on the member's dashboard. */
  url: z.string().optional(),
});
export type Trouble = Shape<typeof TROUBLE>;

/** Whether a sequence can explain the errors: it is exhausted, or its values no longer fit into a column. */
export function maySequenceExplain({ error_kind: kind }: Pick<Trouble, 'error_kind'>): boolean {
  return kind === 'range' || kind === 'large_value';
}

/** An application that worked without a break has run nothing for at least two minutes. */
const SILENCE = z.object({
  user: z.string(),
  database: z.string(),
  since_ms: z.number(),
  /** Its statements a second before that. */
  work_per_s: z.number(),
  /** A sentence about its refused logins or its open transactions. */
  clue: z.string().optional(),
});
export type Silence = Shape<typeof SILENCE>;

/** A statement or a login that regularly worked has failed at least three times over a minute or more, and has not worked since. */
const BREAKAGE = z.object({
  since_ms: z.number(),
  failures: z.number(),
  /** Absent for a login. */
  query: z.string().optional(),
  /** Absent for a statement. */
  user: z.string().optional(),
  database: z.string(),
  cause: z.string(),
  hint: z.string(),
});
export type Breakage = Shape<typeof BREAKAGE>;

export const TRENDS = z.object({
  /** The machine's averages for each of the last 15 minutes, oldest first. There are fewer after a start. */
  minutes: z.array(
    z.object({
      cpu_percent: z.number().optional(),
      memory_percent: z.number().optional(),
      /** Active sessions that waited for nothing but a core. */
      cpu_sessions: z.number().optional(),
    }),
  ),
  cores: z.number(),
  growth: GROWTH.optional(),
  /** Null on a replica, and until the leader has recorded a minute. Absent without trouble. */
  trouble: TROUBLE.nullish(),
  /** Null on a replica, and until the leader has seen the applications' work. */
  silences: z.array(SILENCE).nullish(),
  /** Null in the same cases. */
  breakages: z.array(BREAKAGE).nullish(),
  /** On the leader, "cached plan must not change result type" has been frequent within the last minute. */
  has_outdated_statements: z.boolean().optional(),
});
export type Trends = Shape<typeof TRENDS>;

/** It has no entry while the history is off. */
export const CURRENT_TRENDS = new WeakMap<LocalMember, Trends>();
