// A period beside the one before, as the verdict and the causes see it.
import type { Detail } from '../details.ts';
import type { LoadReport, Mark } from '../model.ts';
import { lowerMedian, sum, total } from '../series.ts';
import type { NamedLoad, Observed, RankedQuery } from './queries.ts';
import { perSecond, type Totals, totalsOf } from './totals.ts';

export interface Evidence {
  readonly loads: readonly NamedLoad[];
  readonly now: Totals;
  /** Scaled to the length of the period. Undefined if there is too little of it. */
  readonly before: Totals | undefined;
  /** The period before had no clients to speak of, so it does not show what is usual for them. */
  readonly wasIdle: boolean;
  /** The number of calls, or else of transactions, against the period before. */
  readonly throughput: number;
  /** The clients spent as much time as before, and got much less done. That is how slowness looks to a fixed number of workers. */
  readonly isStalled: boolean;
  /** How much more often the typical query ran. */
  readonly traffic: number;
  readonly slowdown: Slowdown;
  /** The time of the active sessions beyond what was to be expected. */
  readonly addedMs: number;
  readonly queries: readonly RankedQuery[];
  readonly blockers: LoadReport['blockers'];
  /** With those from just before the period. */
  readonly marks: readonly Mark[];
  /** A proxy reached its limit on clients during the period. Only its alert tells, because PostgreSQL does not see those clients. */
  readonly hasProxyFilled: boolean;
}

/** The time of some queries against that of the same calls at their earlier speed. A different mix of queries does not change it. */
export interface Slowdown {
  readonly factor: number;
  readonly addedMs: number;
}

const IDLE = { callsPerS: 1, sessions: 0.05 };
const STALLED = { throughput: 0.6, load: 0.9, sessions: 0.5, callsPerS: 5 };
/** Fewer queries say nothing about the traffic as a whole. */
const TYPICAL = { queries: 3, calls: 10 };

export function evidenceOf(
  loads: readonly NamedLoad[],
  { ms, beforeMs }: Observed,
  found: Pick<Evidence, 'queries' | 'blockers' | 'marks' | 'hasProxyFilled'>,
): Evidence {
  const usages = loads.map((load) => load.usage);
  const earlier = loads.map((load) => load.before);
  const now = totalsOf(usages, ms);
  const before = beforeMs === 0 ? undefined : totalsOf(earlier, beforeMs, ms);
  const slowdown = slowdownOf(found.queries);
  const common = { ...found, loads, now, before, slowdown, traffic: trafficOf(found.queries) };
  if (before === undefined) return { ...common, wasIdle: false, throughput: 1, isStalled: false, addedMs: 0 };
  const [done, doneBefore] = workDone(now, before);
  const throughput = doneBefore === 0 ? 1 : done / doneBefore;
  const isStalled =
    throughput <= STALLED.throughput &&
    perSecond(doneBefore, before) >= STALLED.callsPerS &&
    clientMs(now) >= Math.max(STALLED.load * clientMs(before), STALLED.sessions * ms);
  return {
    ...common,
    wasIdle: perSecond(doneBefore, before) < IDLE.callsPerS && loadMs(before) < IDLE.sessions * ms,
    throughput,
    isStalled,
    addedMs: Math.max(slowdown.addedMs, loadMs(now) - loadMs(before) * (isStalled ? throughput : 1)),
  };
}

/** Calls, or without pg_stat_statements transactions. */
function workDone(now: Totals, before: Totals): readonly [number, number] {
  return now.calls + before.calls > 0 || !now.hasDetails || !before.hasDetails
    ? [now.calls, before.calls]
    : [now.counts.transactions ?? 0, before.counts.transactions ?? 0];
}

/** The samples miss much of a light load, and the statements' times lack commits and failed calls. */
export function loadMs({ activeMs, statementMs }: Totals): number {
  return Math.max(activeMs, statementMs);
}

function clientMs(totals: Totals): number {
  return loadMs(totals) + total(totals.details.idle) + (totals.counts.pool_ms ?? 0);
}

export function slowdownOf(queries: readonly RankedQuery[]): Slowdown {
  const known = queries.flatMap(({ row: { calls, mean_ms: mean, mean_ms_before: before } }) =>
    mean === null || before === null ? [] : [{ ms: calls * mean, expectedMs: calls * before }],
  );
  const ms = sum(known.map((it) => it.ms));
  const expectedMs = sum(known.map((it) => it.expectedMs));
  return { factor: expectedMs === 0 ? 1 : ms / expectedMs, addedMs: ms - expectedMs };
}

function trafficOf(queries: readonly RankedQuery[]): number {
  const increases = queries.flatMap(({ row: { calls, calls_per_s: rate, calls_per_s_before: before } }) =>
    before && calls >= TYPICAL.calls ? [rate / before] : [],
  );
  return increases.length < TYPICAL.queries ? 1 : lowerMedian(increases);
}

/** A sum of the period, and that of the one before. The second is undefined if it was not recorded. */
export function detailOf(
  { now, before }: Evidence,
  detail: Detail,
  name?: string,
): readonly [number, number | undefined] {
  const valueOf = ({ details }: Totals): number =>
    name === undefined ? total(details[detail]) : (details[detail]?.[name] ?? 0);
  return [valueOf(now), before?.hasDetails === true ? valueOf(before) : undefined];
}

/** Whether sampled time has grown by more than chance explains. A sample stands for about a second. */
export function isSignificant(ms: number, expectedMs: number): boolean {
  return ms - expectedMs >= 3 * Math.sqrt(1_000 * (ms + expectedMs));
}
