// The schemas of the monitor's requests. Each message says what the parameter must be.
import { z } from 'zod';
import { recordFromJson } from '../../core/layout/fields.ts';
import {
  DEFAULT_LINES,
  LIMIT_MAX,
  LINES_MAX,
  LOG_SOURCES,
  QUERY_SORTS,
  SESSION_ACTIONS,
  STATS_VIEWS,
  TABLE_SORTS,
} from './choices.ts';
import type { StatsView } from './stats/stats.ts';
import { NO_TRANSACTION } from './sessions/sessions.ts';

const SORTS: Partial<Record<StatsView, readonly string[]>> = { queries: QUERY_SORTS, tables: TABLE_SORTS };
const CURSOR = z.object({ atMs: z.int().min(0), positions: z.record(z.string(), z.int().min(0)) });

/** A parameter that is invalid if `read` returns undefined. */
function parameter<Value>(expected: string, read: (text: string) => Value | undefined): z.ZodType<Value, string> {
  return z.string().transform((text, context) => {
    const value = read(text);
    if (value === undefined) context.addIssue(expected);
    return value ?? z.NEVER;
  });
}

function count(max: number): z.ZodType<number, string> {
  return parameter(`a whole number from 1 to ${max}`, (text) =>
    /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max ? Number(text) : undefined,
  );
}

function oneOf(choices: readonly string[]): string {
  return `one of ${choices.join(', ')}`;
}

const TIME_MS = parameter('a time such as 2026-05-01T03:00:00Z', (text) =>
  /^\d{4}-\d\d-\d\dT/.test(text) && !Number.isNaN(Date.parse(text)) ? Date.parse(text) : undefined,
);

const FLAG = parameter('true or false', (text) => (['true', 'false'].includes(text) ? text === 'true' : undefined));
const PID = parameter('a process ID', (text) => (/^\d{1,9}$/.test(text) ? Number(text) : undefined));
const START = z.iso.datetime({
  precision: 6,
  error: 'a time from the list of sessions, such as 2026-05-01T03:00:00.123456Z',
});

export const SESSIONS_QUERY = z.object({
  limit: count(LIMIT_MAX).optional(),
  pid: PID.optional(),
  database: z.string().optional(),
  all: FLAG.optional(),
});
export const SIGNAL_QUERY = z.object({
  pid: PID,
  action: z.enum(SESSION_ACTIONS, oneOf(SESSION_ACTIONS)),
  transaction: z.literal(NO_TRANSACTION).or(START).optional(),
});
export const SIGNAL_BODY = z.strictObject({
  started_at: START,
  query_started_at: START.optional(),
  allow_unreplicated: z.boolean().optional(),
});

export const STATS_QUERY = z
  .object({
    view: z.enum(STATS_VIEWS, oneOf(STATS_VIEWS)),
    limit: count(LIMIT_MAX).optional(),
    sort: z.string().optional(),
    database: z.string().optional(),
    all: FLAG.optional(),
  })
  .superRefine(({ view, sort }, context) => {
    const sorts = SORTS[view];
    if (sort === undefined || sorts?.includes(sort) === true) return;
    const message = sorts === undefined ? `left out, because ${view} has a fixed order` : oneOf(sorts);
    context.addIssue({ code: 'custom', path: ['sort'], message });
  });

export const LOGS_QUERY = z.object({
  since: TIME_MS.optional(),
  until: TIME_MS.optional(),
  lines: count(LINES_MAX).default(DEFAULT_LINES),
  source: parameter(
    oneOf(LOG_SOURCES),
    (text) => z.array(z.enum(LOG_SOURCES)).safeParse(text.split(',')).data,
  ).optional(),
  after: parameter(
    'the cursor of an earlier response',
    (text) => CURSOR.safeParse(recordFromJson(Buffer.from(text, 'base64url').toString())).data,
  ).optional(),
});

export type StatsQuery = Omit<z.output<typeof STATS_QUERY>, 'view'>;
export type LogsQuery = z.output<typeof LOGS_QUERY>;
