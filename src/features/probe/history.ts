// The outages of the last 24 hours, and the availability that follows from them.
import type { Outage, ProbeHistory } from './status.ts';

export const WINDOW_MS = 24 * 3_600_000;
const PERIODS_MAX = 100;
/** An orderly handover between two probers takes less. */
const GAP_MS_MIN = 10_000;

type Period = Pick<Outage, 'started_at' | 'ended_at'>;

export interface Availability {
  /** The time in the last 24 hours in which a member probed. */
  readonly observedMs: number;
  readonly downMs: number;
  /** Newest first. */
  readonly outages: readonly Outage[];
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

export function emptyHistory(nowMs: number): ProbeHistory {
  return { version: 1, since: timeText(nowMs), outages: [], gaps: [] };
}

/** Opens or closes an outage. Returns the same object if nothing changes. */
export function withOutage(
  history: ProbeHistory,
  current: Omit<Outage, 'ended_at'> | undefined,
  nowMs: number,
): ProbeHistory {
  const last = history.outages.at(-1);
  if (last?.ended_at === null) {
    if (current !== undefined) return history;
    const ended = { ...last, ended_at: latest(last.started_at, timeText(nowMs)) };
    return { ...history, outages: [...history.outages.slice(0, -1), ended] };
  }
  if (current === undefined) return history;
  const startedAt = latest(current.started_at, last?.ended_at ?? history.since);
  const outages = [...history.outages, { ...current, started_at: startedAt, ended_at: null }];
  return pruned({ ...history, outages }, nowMs);
}

/** Replaces the cause of the open outage. */
export function withCause(history: ProbeHistory, cause: string): ProbeHistory {
  return { ...history, outages: history.outages.map((each) => (each.ended_at === null ? { ...each, cause } : each)) };
}

/** Records that no member probed. An outage that was open ends there, because nobody saw how long it lasted. */
export function withGap(history: ProbeHistory, fromMs: number, nowMs: number): ProbeHistory {
  if (nowMs - fromMs < GAP_MS_MIN) return history;
  const closed = withOutage(history, undefined, fromMs);
  const ends = [...closed.outages, ...closed.gaps].map((period) => period.ended_at ?? '');
  const startedAt = latest(timeText(fromMs), ...ends);
  const gap = { started_at: startedAt, ended_at: latest(startedAt, timeText(nowMs)) };
  return pruned({ ...closed, gaps: [...closed.gaps, gap] }, nowMs);
}

export function availabilityOf({ since, outages, gaps }: ProbeHistory, nowMs: number): Availability {
  const fromMs = Math.max(Date.parse(since), nowMs - WINDOW_MS);
  const lengthOf = (period: Period): number =>
    Math.max(0, Math.min(nowMs, endOf(period)) - Math.max(fromMs, Date.parse(period.started_at)));
  const total = (periods: readonly Period[]): number => periods.reduce((sum, period) => sum + lengthOf(period), 0);
  return {
    observedMs: Math.max(0, nowMs - fromMs - total(gaps)),
    downMs: total(outages),
    outages: outages.filter((outage) => endOf(outage) >= fromMs).toReversed(),
  };
}

/** When there are too many periods, the history starts later, so that a dropped outage does not count as available. */
function pruned(history: ProbeHistory, nowMs: number): ProbeHistory {
  const dropped = [history.outages, history.gaps].map((periods) => periods.at(-PERIODS_MAX - 1)?.ended_at ?? '');
  const since = latest(history.since, timeText(nowMs - WINDOW_MS), ...dropped);
  const isKept = (period: Period): boolean => endOf(period) > Date.parse(since);
  return { ...history, since, outages: history.outages.filter(isKept), gaps: history.gaps.filter(isKept) };
}

function endOf({ ended_at: endedAt }: Period): number {
  return endedAt === null ? Infinity : Date.parse(endedAt);
}

function latest(...times: readonly string[]): string {
  return times.reduce((a, b) => (a > b ? a : b));
}
