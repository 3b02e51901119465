// Finds the subscriptions that keep failing. PostgreSQL restarts a failed worker every few seconds, so that takes several readings.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';

export const FAILING_SUBSCRIPTION = z.object({
  name: z.string(),
  database: z.string(),
  /** PostgreSQL has disabled it, because of `disable_on_error`. */
  is_disabled: z.boolean(),
  /** From the server's log. Absent if it was not found there. */
  error: z.string().optional(),
});
export type FailingSubscription = Shape<typeof FAILING_SUBSCRIPTION>;

export interface SubscriptionReading {
  readonly oid: number;
  readonly name: string;
  readonly database: string;
  readonly is_enabled: boolean;
  readonly disables_on_error: boolean;
  /** The process ID of the subscription's apply worker. */
  readonly pid: number | null;
  /** The end of the last transaction that it has applied. */
  readonly position: string | null;
  readonly apply_errors: number;
  readonly copy_errors: number;
}

/** The failures since a subscription last made progress. */
interface Streak {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The time without a failure after which the streak ends. */
  readonly lastsMs: number;
  readonly isCopying: boolean;
}

interface State {
  readonly reading: SubscriptionReading;
  readonly streak?: Streak | undefined;
  readonly isDisabled?: boolean;
  error?: string | undefined;
}

/** A restart of the publisher, or an ALTER SUBSCRIPTION, stays below these. */
const LASTING = { count: 3, ms: 10_000 };
/** A large transaction can take long to fail again. */
const STREAK_MS = { min: 60_000, max: 3_600_000 };
const LISTED_MAX = 20;

/** An import reports its own subscription. Errors are counted from PostgreSQL 15. */
export function readSubscriptions(query: Query, version: number): Promise<readonly SubscriptionReading[]> {
  const errors = (column: string): string =>
    version < 150_000 ? '0' : `(select coalesce((${column})::bigint, 0) from pg_stat_get_subscription_stats(s.oid) c)`;
  // The second counter has another name from PostgreSQL 19.
  const copyErrors = `coalesce(to_json(c) ->> 'sync_error_count', to_json(c) ->> 'sync_table_error_count')`;
  return selectRows(
    query,
    `select s.oid::bigint, subname as name, datname as database, subenabled as is_enabled,
      ${version < 150_000 ? 'false' : 'subdisableonerr'} as disables_on_error,
      (select min(pid) from pg_stat_get_subscription(s.oid) w where relid is null and to_json(w) ->> 'leader_pid' is null) as pid,
      (select remote_lsn::text from pg_replication_origin_status where external_id = 'pg_' || s.oid) as position,
      ${errors('apply_error_count')} as apply_errors, ${errors(copyErrors)} as copy_errors
    from pg_subscription s join pg_database d on d.oid = subdbid where subname !~ '^kornak_import_' order by 3, 2`,
  );
}

export class SubscriptionWatch {
  #states: ReadonlyMap<number, State> | undefined;

  /** Undefined while it is too early to say. `findErrors` returns the last logged error of each subscription, by its OID. */
  async note(
    readings: readonly SubscriptionReading[],
    nowMs: number,
    findErrors: () => Promise<ReadonlyMap<number, string>>,
  ): Promise<readonly FailingSubscription[] | undefined> {
    const earlier = this.#states;
    const states = readings.map((reading) => nextState(earlier?.get(reading.oid), reading, nowMs));
    this.#states = new Map(states.map((state) => [state.reading.oid, state]));
    const troubled = states.filter(({ streak, isDisabled }) => streak?.lastMs === nowMs || isDisabled);
    const errors = troubled.length === 0 ? undefined : await findErrors();
    for (const state of troubled) state.error = errors?.get(state.reading.oid) ?? state.error;
    const failing = states.filter(isFailing).slice(0, LISTED_MAX);
    const isUnsure = (state: State): boolean => earlier === undefined || state.streak?.lastMs === nowMs;
    if (failing.length === 0 && states.some(isUnsure)) return undefined;
    return failing.map(({ reading: { name, database }, isDisabled = false, error }) => ({
      name,
      database,
      is_disabled: isDisabled,
      error,
    }));
  }
}

function isFailing({ streak, isDisabled = false }: State): boolean {
  return isDisabled || (streak !== undefined && isLasting(streak));
}

function isLasting({ count, firstMs, lastMs }: Streak): boolean {
  return count >= LASTING.count && lastMs - firstMs >= LASTING.ms;
}

function nextState(state: State | undefined, reading: SubscriptionReading, nowMs: number): State {
  if (state === undefined) return { reading };
  if (!reading.is_enabled) {
    const hasFailed =
      reading.apply_errors + reading.copy_errors > state.reading.apply_errors + state.reading.copy_errors;
    return {
      reading,
      isDisabled: state.isDisabled === true || (reading.disables_on_error && hasFailed),
      error: state.error,
    };
  }
  const streak = nextStreak(state, reading, nowMs);
  return { reading, streak, error: streak && state.error };
}

function nextStreak(
  { reading: before, streak }: State,
  reading: SubscriptionReading,
  nowMs: number,
): Streak | undefined {
  const open = streak !== undefined && nowMs - streak.lastMs <= streak.lastsMs ? streak : undefined;
  // The other tables go on while the first copy of one fails.
  if (reading.copy_errors > before.copy_errors)
    return extended(open, reading.copy_errors - before.copy_errors, nowMs, true);
  if (reading.position !== before.position) return open?.isCopying === true ? open : undefined;
  // PostgreSQL counts neither a worker that cannot start nor, in most versions, one that cannot connect.
  const wasReplaced = reading.pid === null || (before.pid !== null && before.pid !== reading.pid);
  const failures = Math.max(reading.apply_errors - before.apply_errors, Number(wasReplaced));
  return failures === 0 ? open : extended(open, failures, nowMs, false);
}

function extended(streak: Streak | undefined, failures: number, nowMs: number, isCopying: boolean): Streak {
  const { count = 0, firstMs = nowMs, lastMs = nowMs } = streak ?? {};
  const next = { count: count + failures, firstMs, lastMs: nowMs, lastsMs: STREAK_MS.max, isCopying };
  return isLasting(next)
    ? { ...next, lastsMs: Math.min(Math.max(2 * (nowMs - lastMs), STREAK_MS.min), STREAK_MS.max) }
    : next;
}
