// Ranks the queries of a period across the members, and compares them with the period before.
import type { MemberLoad } from '../api.ts';
import { errorKindNamed } from '../error-kinds.ts';
import type { Change, PeriodQuery } from '../model.ts';
import { grouped, largestFirst, rounded, sum, top, total } from '../series.ts';
import { keyParts, QuerySum, type QueryUsage, timeOf, type Work } from '../usage.ts';

export type NamedLoad = MemberLoad & { readonly name: string };

/** How much of the period, and of the one before, some member has recorded. */
export interface Observed {
  readonly ms: number;
  readonly beforeMs: number;
}

/** What an average call does. Undefined if it was not recorded. */
export type PerCall = Readonly<Partial<Record<'rows' | 'blocks' | 'temp' | 'jit_ms', number | undefined>>>;

export interface RankedQuery {
  readonly row: PeriodQuery;
  readonly usage: QueryUsage;
  /** Set if it is no change in the application: Kornak ran it, or it came to its member with the role of the primary. */
  readonly origin: 'kornak' | 'promotion' | undefined;
  /** It added enough load to be named. */
  readonly isLarge: boolean;
  /** Beyond what it would have taken at the pace, or at the speed, of the period before. */
  readonly addedMs: number;
  readonly addedCalls: number;
  /** Most of its time on a core is missing from pg_stat_statements, which counts neither planning nor failed calls. */
  readonly isUncounted: boolean;
  /** The mean times per call, including uncounted time. If no call has finished, the time that calls were seen running is a lower bound. */
  readonly meanMs: number;
  readonly meanMsBefore: number | null;
  readonly slowdown: number;
  readonly call: PerCall;
  readonly callBefore: PerCall;
}

/** A change needs this factor, and must add this share of all queries' time and of one session. */
const CHANGE = { factor: 2, share: 0.1, sessions: 0.02 };
/** Most of a flood's cost is in parsing, planning and the network, so it counts whatever its time is. */
const FLOOD = { callsPerS: 50, share: 0.25 };
/** The applications have arrived on a new primary within this many steps. */
const FIRST_STEPS = 2;
const UNCOUNTED = { ms: 10_000, factor: 3, callMs: 2 };
/** The sampled time that chance explains, and the time that a call which fails at once may take. */
const FAILING = { callsMin: 5, chanceMs: 5_000, callMs: 2 };

export function rankedQueries(loads: readonly NamedLoad[], observed: Observed): readonly RankedQuery[] {
  const byKey = (period: 'usage' | 'before') =>
    grouped(
      loads.flatMap((load) => load[period].queries.map((query) => ({ ...query, load }))),
      ({ key }) => key,
    );
  const current = byKey('usage');
  const earlier = byKey('before');
  const kept = [...current.values()].flat();
  const all = {
    ms:
      sum(kept.map(timeOf)) +
      Math.max(0, sum(loads.map((it) => it.usage.statement_ms)) - sum(kept.map(({ ms }) => ms))),
    calls: sum(kept.map(({ calls }) => calls)),
  };
  const failed = failedCalls(loads);
  const addsMuch = ({ addedMs, addedCalls }: Comparison): boolean =>
    addedMs >= Math.max(CHANGE.share * all.ms, CHANGE.sessions * observed.ms) ||
    addedCalls >= Math.max(FLOOD.share * all.calls, (FLOOD.callsPerS * observed.ms) / 1_000);
  const ranked = [...current].map(([key, parts]): RankedQuery => {
    const [busiest] = top(
      parts.filter(({ was }) => was !== undefined),
      timeOf,
      1,
    );
    const now = { ...merged(parts), was: busiest?.was, was_blocks: busiest?.was_blocks };
    const partsBefore = earlier.get(key);
    const before = partsBefore && merged(partsBefore);
    const comparison = compared(now, before, observed);
    const isLarge = addsMuch(comparison) && !onlyFails(now, comparison, failed);
    const isCompared = observed.beforeMs > 0;
    const origin = originOf(now, before, parts);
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
      change: isLarge ? changeOf(now, before, comparison, origin) : null,
      calls_per_s_before: isCompared && before !== undefined ? perSecond(before.calls, observed.beforeMs) : null,
      mean_ms_before: isCompared ? meanBefore(now, before) : null,
    };
    return { row, usage: now, origin, isLarge, ...comparison };
  });
  return top(ranked, ({ row }) => row.total_ms);
}

/** Without the errors that slowness causes, and without refused logins. */
function failedCalls(loads: readonly NamedLoad[]): number {
  const errors = loads.flatMap(({ usage }) => Object.entries(usage.details?.errors ?? {}));
  return sum(errors.map(([kind, count]) => (kind === 'login' || errorKindNamed(kind).isEffect ? 0 : count)));
}

/** pg_stat_statements counts no failed call. A sample that meets one would make a statement that fails at once look endless. */
function onlyFails(query: QueryUsage, { isUncounted }: Comparison, failed: number): boolean {
  if (failed < FAILING.callsMin || (query.calls > 0 && !isUncounted)) return false;
  const cpuMs = query.waits?.['CPU'] ?? 0;
  return cpuMs < FAILING.chanceMs + FAILING.callMs * failed && total(query.waits) - cpuMs < FAILING.chanceMs;
}

function originOf(
  now: QueryUsage,
  before: QueryUsage | undefined,
  parts: readonly Readonly<{ key: string; load: NamedLoad }>[],
): RankedQuery['origin'] {
  if ((now.own_ms ?? 0) > total(now.waits) / 2) return 'kornak';
  if ((before?.calls ?? 0) > 0) return undefined;
  // The old primary's history lacks the calls of a query that was cheap there, and all calls without pg_stat_statements.
  const hasMoved = parts.some(({ key, load: { sampled_before: earlier, points } }) => {
    const steps = [...earlier, ...points];
    const promoted = steps.findLastIndex((step) => !step.is_leader) + 1;
    if (promoted === 0 || promoted === steps.length) return false;
    const first = points.slice(0, Math.max(0, promoted + FIRST_STEPS - earlier.length));
    return before !== undefined || first.some((point) => point.is_leader && key in point.queries);
  });
  return hasMoved ? 'promotion' : undefined;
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

type Comparison = Omit<RankedQuery, 'row' | 'usage' | 'origin' | 'isLarge'>;

function meansOf(
  now: QueryUsage,
  before: QueryUsage | undefined,
): Pick<Comparison, 'isUncounted' | 'meanMs' | 'meanMsBefore'> {
  const cpuMs = now.waits?.['CPU'] ?? 0;
  const isUncounted =
    now.calls > 0 && cpuMs >= Math.max(UNCOUNTED.ms, UNCOUNTED.factor * now.ms, UNCOUNTED.callMs * now.calls);
  return {
    isUncounted,
    meanMs: isUncounted ? timeOf(now) / now.calls : (meanOf(now) ?? total(now.waits)),
    meanMsBefore: isUncounted && before?.calls ? timeOf(before) / before.calls : meanBefore(now, before),
  };
}

function compared(now: QueryUsage, before: QueryUsage | undefined, { ms, beforeMs }: Observed): Comparison {
  const earlier = before ?? { key: now.key, calls: 0, ms: 0, rows: 0 };
  const callBefore = perCall(earlier);
  const common = {
    ...meansOf(now, before),
    call: perCall(now),
    callBefore: { ...callBefore, blocks: callBefore.blocks ?? now.was_blocks },
  };
  if (beforeMs === 0) return { ...common, addedMs: 0, addedCalls: 0, slowdown: 1 };
  const { meanMs, meanMsBefore } = common;
  const scale = ms / beforeMs;
  // A fixed number of workers makes fewer calls when they get slower, and spends the same time.
  const slowerMs = meanMsBefore === null ? 0 : now.calls * (meanMs - meanMsBefore);
  return {
    ...common,
    addedMs: Math.max(timeOf(now) - timeOf(earlier) * scale, Math.min(timeOf(now), slowerMs)),
    addedCalls: now.calls - earlier.calls * scale,
    slowdown: meanMsBefore === null ? 1 : meanMs / Math.max(meanMsBefore, 0.001),
  };
}

function perCall({ calls, rows, work = {} }: QueryUsage): PerCall {
  const { calls: counted = 0, blocks = 0, temp = 0, jit_ms: jitMs = 0 }: Work = work;
  return {
    rows: calls === 0 ? undefined : rows / calls,
    ...(counted > 0 && { blocks: blocks / counted, temp: temp / counted, jit_ms: jitMs / counted }),
  };
}

function meanBefore(now: QueryUsage, before: QueryUsage | undefined): number | null {
  return (before && meanOf(before)) ?? now.was ?? null;
}

function changeOf(
  now: QueryUsage,
  before: QueryUsage | undefined,
  comparison: Comparison,
  origin: RankedQuery['origin'],
): Change | null {
  const { meanMsBefore, slowdown, addedCalls } = comparison;
  if (origin !== undefined) return origin === 'promotion' && slowdown >= CHANGE.factor ? 'slower' : null;
  if (meanMsBefore === null) return before === undefined || timeOf(before) < timeOf(now) / 10 ? 'new' : null;
  const expectedCalls = now.calls - addedCalls;
  const increase = expectedCalls < 1e-6 ? CHANGE.factor : now.calls / expectedCalls;
  if (Math.max(slowdown, increase) < CHANGE.factor) return null;
  return slowdown >= increase ? 'slower' : 'more_calls';
}
