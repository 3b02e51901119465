// Adds up the members' figures for a period.
import type { Counts, Detail, Details } from '../details.ts';
import type { Rates, Series } from '../model.ts';
import { added, rounded, sum, total } from '../series.ts';
import type { Usage } from '../usage.ts';

export interface Totals {
  /** How much time the sums stand for. */
  readonly ms: number;
  readonly waits: Series;
  readonly activeMs: number;
  readonly statementMs: number;
  readonly calls: number;
  /** False if the slices of that time lack the server's counters. The queue in PgBouncer is known anyway. */
  readonly hasDetails: boolean;
  readonly details: Details;
  readonly counts: Counts;
}

/** The sums of `usages`, which cover `ms`, at the same pace over `targetMs`. */
export function totalsOf(usages: readonly Usage[], ms: number, targetMs = ms): Totals {
  const factor = ms === 0 ? 0 : targetMs / ms;
  const scaled = (all: readonly (Series | undefined)[]): Series =>
    Object.fromEntries(Object.entries(added(all)).map(([name, value]) => [name, value * factor]));
  const names = new Set(usages.flatMap(({ details = {} }) => Object.keys(details) as Detail[]));
  const details: Details = Object.fromEntries(
    [...names].map((name) => [name, scaled(usages.map((usage) => usage.details?.[name]))]),
  );
  const waits = scaled(usages.map((usage) => usage.waits));
  const callsOf = (usage: Usage): number =>
    Math.max(usage.details?.counts?.['calls'] ?? 0, sum(usage.queries.map(({ calls }) => calls)));
  // A replica's slices may lack the counters, unless much of the work was done there.
  const counted = usages.filter((usage) => (usage.details?.counts?.['ms'] ?? 0) >= usage.sampled_ms / 2);
  return {
    ms: targetMs,
    waits,
    activeMs: total(waits),
    statementMs: factor * sum(usages.map((usage) => usage.statement_ms)),
    calls: factor * sum(usages.map(callsOf)),
    hasDetails:
      counted.some((usage) => usage.sampled_ms > 0) && sum(counted.map(callsOf)) >= sum(usages.map(callsOf)) / 2,
    details,
    counts: details.counts ?? {},
  };
}

export function perSecond(count: number | undefined, { ms }: Pick<Totals, 'ms'>): number {
  return ms === 0 ? 0 : (1_000 * (count ?? 0)) / ms;
}

export function ratesOf(totals: Totals | undefined): Rates {
  const rate = (count: number | undefined): number | null =>
    totals?.hasDetails === true ? rounded(perSecond(count, totals)) : null;
  const { counts = {}, details = {}, ms = 0 } = totals ?? {};
  return {
    transactions_per_s: rate(counts.transactions),
    errors_per_s: rate(total(details.errors)),
    logins_per_s: rate(counts.logins),
    temp_bytes_per_s: rate(counts.temp_bytes),
    pool_waiting: ms === 0 ? null : rounded((counts.pool_ms ?? 0) / ms),
    idle_in_transaction: rate(total(details.idle) / 1_000),
  };
}
