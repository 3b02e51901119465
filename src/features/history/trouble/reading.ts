// How the primary served its clients in some time. All figures are averages: sessions, or events a second.
import { z } from 'zod';
import type { DeepReadonly } from '../../../client/endpoint.ts';
import { clientOf, type Counts, detailKey, type Details } from '../details.ts';
import { errorKindNamed } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { OWN_APPLICATIONS } from '../own-statements.ts';
import { added, divided, sum, total } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import { type QueryUsage, timeOf, type Usage } from '../usage.ts';

export const FIGURES = z.object({
  calls: z.number(),
  transactions: z.number(),
  rollbacks: z.number(),
  /** Without refused logins. */
  errors: z.number(),
  /** The errors of the kinds that applications do not provoke on purpose. */
  faults: z.number(),
  /** The applications' busy sessions, with jobs and reports. */
  clients: z.number(),
  /** Those of them that were in pg_sleep. Kornak 0.10 did not store it. */
  sleepers: z.number().default(0),
  /** The requests that were in PostgreSQL or waited in PgBouncer. */
  requests: z.number(),
  /** Those that waited for a lock or in PgBouncer. */
  queued: z.number(),
});
export type Figures = DeepReadonly<z.output<typeof FIGURES>>;
const FIGURE_NAMES = FIGURES.keyof().options;

const IS_OWN = new RegExp(OWN_APPLICATIONS);

export interface Reading {
  readonly figures: Figures;
  /** False if pg_stat_statements was not read. */
  readonly hasCalls: boolean;
  /** The sleeping sessions are workers that wait for tasks. */
  readonly isPolling?: boolean;
  /** The busy sessions of the applications that have lost no work. */
  readonly bystanders: number;
  /** Those of them that were in pg_sleep. */
  readonly sleepingBystanders: number;
  /** By statement. */
  readonly calls: Series;
  /** Without the time in pg_sleep. */
  readonly sessions: Series;
  /** By kind, without refused logins. */
  readonly errors: Series;
  /** The refused logins that lock an application out, by `refusalKey`. */
  readonly lockouts: Series;
}

export function figuresFrom(valueOf: (name: keyof Figures) => number): Figures {
  const figures: Partial<Record<keyof Figures, number>> = {};
  for (const name of FIGURE_NAMES) figures[name] = valueOf(name);
  return figures as Figures;
}

/** What the applications' own history adds to a slice. */
interface Context {
  readonly lockouts?: Series;
  /** Whether the application with this `detailKey(user, database)` has just lost work. */
  readonly hasLostWork?: (key: string) => boolean;
}

/** `nameOf` gives a query the name that it has on every member. */
export function readingOf(usage: Usage, nameOf = (key: string): string => key, context: Context = {}): Reading {
  const { queries, details = {} } = usage;
  const { login: _, ...errors } = details.errors ?? {};
  const ms = usage.sampled_ms || SLICE_MS;
  const counts: Counts = details.counts ?? {};
  const spanMs = counts.ms ?? ms;
  const callsMs = counts.calls_ms ?? ms;
  const rate = (count = 0, overMs = spanMs): number => (1_000 * count) / overMs;
  const withPool = (sessionMs = 0): number => (sessionMs + (counts.pool_ms ?? 0)) / ms;
  const faults = Object.entries(errors).filter(([kind]) => errorKindNamed(kind).mayBeRoutine !== true);
  const byName = (valueOf: (query: QueryUsage) => number): Series => {
    const sums: Record<string, number> = {};
    for (const query of queries) sums[nameOf(query.key)] = (sums[nameOf(query.key)] ?? 0) + valueOf(query);
    return sums;
  };
  return {
    figures: {
      calls: rate(counts.calls, callsMs),
      transactions: rate(counts.transactions),
      rollbacks: rate(counts.rollbacks),
      errors: rate(total(errors)),
      faults: rate(sum(faults.map(([, count]) => count))),
      clients: (counts.client_ms ?? 0) / ms,
      sleepers: sleepersMs(usage) / ms,
      requests: withPool(counts.request_ms),
      queued: withPool(counts.blocked_ms),
    },
    errors: divided(errors, spanMs / 1_000),
    lockouts: divided(context.lockouts ?? {}, SLICE_MS / 1_000),
    bystanders: bystandersMs([details.active, details.idle], context) / ms,
    sleepingBystanders: bystandersMs([details.asleep], context) / ms,
    hasCalls: counts.calls_ms !== undefined,
    calls: byName((query) => rate(query.calls, callsMs)),
    sessions: byName((query) => timeAwake({ ...query, ms: (query.ms * ms) / callsMs }, sleepMs(details)) / ms),
  };
}

function sleepMs({ events }: Details): number {
  return events?.['Timeout:PgSleep'] ?? 0;
}

/** The time of the busy clients that were not seen doing anything else. */
function sleepersMs({ waits, details = {} }: Usage): number {
  const { client_ms: clientMs = 0, request_ms: requestMs = 0 }: Counts = details.counts ?? {};
  return Math.max(0, clientMs - Math.max(requestMs, total(waits) - sleepMs(details) + total(details.idle)));
}

/** Autovacuum has no user, and is no client. */
function bystandersMs(byClient: readonly (Series | undefined)[], { hasLostWork }: Context): number {
  if (hasLostWork === undefined) return 0;
  const times = byClient
    .flatMap((it) => Object.entries(it ?? {}))
    .map(([client, ms]) => {
      const { application, user, database } = clientOf(client);
      return user === '' || IS_OWN.test(application) || hasLostWork(detailKey(user, database)) ? 0 : ms;
    });
  return sum(times);
}

/** The samples of a query show pg_sleep among its other waits. Its finished calls may have slept in earlier slices too. */
function timeAwake(query: QueryUsage, allSleepMs: number): number {
  const ownMs = Math.min(allSleepMs, query.waits?.['Other'] ?? 0);
  return ownMs === 0 ? timeOf(query) : total(query.waits) - ownMs;
}

export function meanReading(readings: readonly Reading[]): Reading {
  const mean = (part: 'calls' | 'sessions' | 'errors' | 'lockouts'): Series =>
    Object.fromEntries(
      Object.entries(added(readings.map((it) => it[part]))).map(([name, value]) => [name, value / readings.length]),
    );
  return {
    figures: figuresFrom((name) => sum(readings.map(({ figures }) => figures[name])) / readings.length),
    hasCalls: readings.some((it) => it.hasCalls),
    isPolling: readings.some((it) => it.isPolling),
    bystanders: sum(readings.map((it) => it.bystanders)) / readings.length,
    sleepingBystanders: sum(readings.map((it) => it.sleepingBystanders)) / readings.length,
    calls: mean('calls'),
    sessions: mean('sessions'),
    errors: mean('errors'),
    lockouts: mean('lockouts'),
  };
}
