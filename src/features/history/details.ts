// The evidence that a slice has besides its waits and queries.
import { z } from 'zod';
import type { Series } from './model.ts';
import { added, top } from './series.ts';

/** Each is a sum by name. The number is how many names a slice of 10 s keeps. */
const NAMES_KEPT = {
  /** By `Count`. */
  counts: Infinity,
  /** The time of the active sessions by wait event, such as `LWLock:WALInsert`. */
  events: 4,
  /** By `clientKey`: the time of active sessions, of idle transactions and of all connections, and the new sessions that were seen. */
  active: 5,
  idle: 3,
  connected: 2,
  logins: 1,
  /** The part of `active` that was spent in pg_sleep. */
  asleep: 3,
  /** The time of long pauses inside transactions, by `clientKey` and the last statement. */
  pauses: 1,
  /** The errors in PostgreSQL's log by kind. */
  errors: 5,
  /** The frequent, well-known ones among them, by `detailKey(kind, message)`. */
  messages: 2,
  /** The logins that PostgreSQL or PgBouncer refused, by `refusalKey`. They count among the errors too. */
  refusals: 2,
  /** By replica: its replay lag in seconds, times the duration in seconds. */
  lags: 3,
} as const;

export type Detail = keyof typeof NAMES_KEPT;
export type Details = Readonly<Partial<Record<Detail, Series | undefined>>>;
export const DETAILS = z.record(z.string(), z.record(z.string(), z.number()).optional());

/** A count that is missing is 0. */
export type Count =
  /** The time that the server's counters cover, and the counters. Logins need PostgreSQL 14. */
  | 'ms'
  | 'transactions'
  | 'rollbacks'
  | 'logins'
  | 'temp_bytes'
  | 'read_blocks'
  | 'wal_bytes'
  | 'checkpoints'
  /** The time during which nearly all of max_connections was in use. */
  | 'full_ms'
  /** The part of the idle time in transactions that was in long pauses. */
  | 'paused_ms'
  /** The part of that in pauses of over a second, which no wait for a core explains. */
  | 'long_paused_ms'
  /** The time of the applications' busy sessions, the part of it that served requests, and the part of that in waits for locks. */
  | 'client_ms'
  | 'request_ms'
  | 'blocked_ms'
  /** The number of calls of all statements. */
  | 'calls'
  /** The time that `calls` covers, if pg_stat_statements was read. */
  | 'calls_ms'
  /** The sum over the clients that waited in PgBouncer. Only the leader counts them. */
  | 'pool_ms'
  /** The machine's CPU time in ticks of 10 ms: all, the used part, and the parts of the hypervisor and of PostgreSQL. */
  | 'cpu'
  | 'cpu_busy'
  | 'cpu_stolen'
  | 'cpu_postgres'
  /** The sum over the machine's threads that ran or waited for a core. It keeps growing when the CPU is already fully used. */
  | 'runnable_ms'
  | 'disk_requests'
  | 'disk_ms';
export type Counts = Readonly<Partial<Record<Count, number>>>;

export interface ClientName {
  readonly application: string;
  readonly user: string;
  readonly database: string;
}

/** The name that groups the applications for which a list has no room. */
export const OTHER_APPLICATIONS = '(others)';
const SEPARATOR = '\t';
const BY_CLIENT: readonly string[] = ['active', 'idle', 'connected'] satisfies Detail[];

export function detailKey(...parts: readonly string[]): string {
  return parts.map((part) => part.replaceAll(SEPARATOR, ' ')).join(SEPARATOR);
}

export function detailParts(key: string): readonly string[] {
  return key.split(SEPARATOR);
}

export function clientKey({ application, user, database }: ClientName, ...more: readonly string[]): string {
  return detailKey(application, user, database, ...more);
}

export function clientOf(key: string): ClientName {
  const [application = '', user = '', database = ''] = detailParts(key);
  return { application, user, database };
}

/** Adds up a series by `clientKey` under one part of its names. */
export function byClient(series: Series | undefined, part: keyof ClientName): Series {
  return added(Object.entries(series ?? {}).map(([key, value]) => ({ [clientOf(key)[part]]: value })));
}

/** Without zeros, and with `factor` times the names of a slice of 10 s. Undefined if nothing is left. */
export function boundedDetails(details: Details, factor: number): Details | undefined {
  const kept = Object.entries(details).flatMap(([name, series = {}]) => {
    const values = Object.entries(series).map(([key, value]) => [key, Math.round(value)] as const);
    const entries = values.filter(([, value]) => value > 0);
    const count = factor * (NAMES_KEPT[name as Detail] ?? 0);
    const largest = entries.length <= count ? entries : largestOf(entries, count, BY_CLIENT.includes(name));
    return largest.length === 0 ? [] : [[name, Object.fromEntries(largest)] as const];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

type Entry = readonly [key: string, value: number];

/** Some applications have a name for each process. Those that do not fit still count for their user and database. */
function largestOf(entries: readonly Entry[], count: number, isByClient: boolean): readonly Entry[] {
  if (!isByClient) return top(entries, ([, value]) => value, count);
  const folded = top(entries, ([, value]) => value).map(([key, value], rank) => ({
    [rank < count - 1 ? key : clientKey({ ...clientOf(key), application: OTHER_APPLICATIONS })]: value,
  }));
  return top(Object.entries(added(folded)), ([, value]) => value, count + 1);
}
