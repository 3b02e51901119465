// Ranks the queries of a period across the members, and compares them with the period before.
import type { MemberLoad } from '../api.ts';
import type { Change, PeriodQuery } from '../model.ts';
import { grouped, largestFirst, rounded, sum, top, total } from '../series.ts';
import { keyParts, QuerySum, type QueryUsage, timeOf } from '../usage.ts';

export type NamedLoad = MemberLoad & { readonly name: string };

/** How much of the period, and of the one before, some member has recorded. */
export interface Observed {
  readonly ms: number;
  readonly beforeMs: number;
}

export interface RankedQuery {
  readonly row: PeriodQuery;
  /** The time beyond what it would have taken at the pace of the period before. */
  readonly addedMs: number;
}

/** A change needs this factor, and must add this share of all queries' time and of one session. */
const CHANGE = { factor: 2, share: 0.1, sessions: 0.02 };
/** Most of a flood's cost is in parsing, planning and the network, so it counts whatever its time is. */
const FLOOD = { callsPerS: 100, share: 0.5 };

export function rankedQueries(loads: readonly NamedLoad[], observed: Observed): readonly RankedQuery[] {
  const byKey = (period: 'usage' | 'before') =>
    grouped(
      loads.flatMap((load) => load[period].queries.map((query) => ({ ...query, load }))),
      ({ key }) => key,
    );
  const [current, earlier] = [byKey('usage'), byKey('before')];
  const kept = [...current.values()].flat();
  const all = {
    ms:
      sum(kept.map(timeOf)) +
      Math.max(0, sum(loads.map((it) => it.usage.statement_ms)) - sum(kept.map(({ ms }) => ms))),
    calls: sum(kept.map(({ calls }) => calls)),
  };
  const ranked = [...current].map(([key, parts]): RankedQuery => {
    const now = { ...merged(parts), was: parts.find(({ was }) => was !== undefined)?.was };
    const partsBefore = earlier.get(key);
    const { addedMs, ...comparison } = compared(now, partsBefore && merged(partsBefore), observed, all);
    const row = {
      key,
      ...keyParts(key),
      query: parts.map(({ load }) => load.texts[key]).find(Boolean) ?? null,
      members: top(parts, timeOf).map(({ load }) => load.name),
      total_ms: rounded(timeOf(now)),
      percent: Math.min(100, Math.round((1_000 * timeOf(now)) / (all.ms || 1)) / 10),
      calls: now.calls,
      calls_per_s: perSecond(now.calls, observed.ms),
      mean_ms: meanOf(now),
      rows: now.rows,
      wait: largestFirst(now.waits)[0] ?? null,
      ...comparison,
    };
    return { row, addedMs };
  });
  return top(ranked, ({ row }) => row.total_ms);
}

function merged(parts: readonly QueryUsage[]): QueryUsage {
  return parts.reduce<QuerySum>((all, part) => all.add(part), new QuerySum(''));
}

function meanOf({ calls, ms }: QueryUsage): number | null {
  return calls === 0 ? null : rounded(ms / calls);
}

function perSecond(calls: number, ms: number): number {
  return ms === 0 ? 0 : Number(((1_000 * calls) / ms).toPrecision(4));
}

function compared(
  now: QueryUsage,
  before: QueryUsage | undefined,
  observed: Observed,
  all: Pick<QueryUsage, 'ms' | 'calls'>,
): Pick<PeriodQuery, 'change' | 'calls_per_s_before' | 'mean_ms_before'> & Pick<RankedQuery, 'addedMs'> {
  if (observed.beforeMs === 0) return { change: null, calls_per_s_before: null, mean_ms_before: null, addedMs: 0 };
  const scale = observed.ms / observed.beforeMs;
  const expected =
    before === undefined ? { ms: 0, calls: 0 } : { ms: timeOf(before) * scale, calls: before.calls * scale };
  const [addedMs, addedCalls] = [timeOf(now) - expected.ms, now.calls - expected.calls];
  const isLarge =
    addedMs >= Math.max(CHANGE.share * all.ms, CHANGE.sessions * observed.ms) ||
    addedCalls >= Math.max(FLOOD.share * all.calls, (FLOOD.callsPerS * observed.ms) / 1_000);
  return {
    addedMs,
    change: isLarge ? changeOf(now, before, expected.calls) : null,
    calls_per_s_before: before === undefined ? null : perSecond(before.calls, observed.beforeMs),
    mean_ms_before: meanBefore(now, before),
  };
}

function meanBefore(now: QueryUsage, before: QueryUsage | undefined): number | null {
  return (before && meanOf(before)) ?? now.was ?? null;
}

function changeOf(now: QueryUsage, before: QueryUsage | undefined, expectedCalls: number): Change | null {
  const earlierMean = meanBefore(now, before);
  if (earlierMean === null) return before === undefined ? 'new' : null;
  // If no call has finished, they took at least as long as they were seen.
  const slowdown = (meanOf(now) ?? total(now.waits)) / Math.max(earlierMean, 0.001);
  const increase = expectedCalls === 0 ? CHANGE.factor : now.calls / expectedCalls;
  if (Math.max(slowdown, increase) < CHANGE.factor) return null;
  return slowdown >= increase ? 'slower' : 'more_calls';
}
