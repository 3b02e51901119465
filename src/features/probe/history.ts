// The outages of the last 24 hours, and the gaps in which the probe could not tell whether writes worked.
import type { Outage, ProbeHistory } from './status.ts';

const WINDOW_MS = 24 * 3_600_000;
const PERIODS_MAX = 100;
/** Between two successes, a shorter silence is no gap. The probe's attempts are as far apart by default. */
export const SILENCE_MS = 5_000;
/** The same between two failures. A handover to a replica that does not stream takes almost as long. */
const FAILING_SILENCE_MS = 10_000;
/** A shorter silence before the first failure is a part of the outage, and no gap. */
const LEAD_MS = 1_000;
/** The same before the success that ends it. */
export const PRECISION_MS = 2_000;

type Period = Pick<Outage, 'started_at' | 'ended_at'>;

export interface Failing extends Pick<Outage, 'cause' | 'planned'> {
  readonly sinceMs: number;
  /** When writes last worked, if this prober has seen that. */
  readonly workedMs?: number | undefined;
}

/** Times are on the wall clock. */
export interface Observation {
  readonly atMs: number;
  /** Of the previous observation, by any member. */
  readonly previousMs: number;
  /** Undefined if writes work. */
  readonly failing?: Failing | undefined;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

export function emptyHistory(nowMs: number): ProbeHistory {
  return { version: 1, since: timeText(nowMs), outages: [], gaps: [] };
}

export function isFailing({ outages }: ProbeHistory): boolean {
  return outages.at(-1)?.ended_at === null;
}

/** Stored outages and gaps do not overlap. Returns the same object if nothing changes. */
export function withObservation(history: ProbeHistory, { atMs, previousMs, failing }: Observation): ProbeHistory {
  const wasFailing = isFailing(history);
  if (failing !== undefined && !wasFailing) {
    const workedMs = Math.min(previousMs, failing.workedMs ?? Infinity, failing.sinceMs);
    return failing.sinceMs - workedMs <= LEAD_MS
      ? opened(history, failing, workedMs)
      : opened(withGap(history, workedMs, failing.sinceMs), failing, failing.sinceMs);
  }
  const silenceMs = failing === undefined ? (wasFailing ? PRECISION_MS : SILENCE_MS) : FAILING_SILENCE_MS;
  if (atMs - previousMs < silenceMs) return failing === undefined ? closed(history, atMs) : history;
  const interrupted = withGap(history, previousMs, atMs);
  return failing === undefined ? interrupted : opened(interrupted, failing, atMs);
}

/** Replaces the cause of the open outage. */
export function withCause(history: ProbeHistory, cause: string): ProbeHistory {
  return { ...history, outages: history.outages.map((each) => (each.ended_at === null ? { ...each, cause } : each)) };
}

/** For a report while nobody observes. An outage that was open stays open, because nobody has seen it end. */
export function withOpenGap(history: ProbeHistory, fromMs: number, nowMs: number): ProbeHistory {
  if (nowMs - fromMs < SILENCE_MS) return history;
  return { ...withGap(history, fromMs, nowMs), since: history.since, outages: history.outages };
}

/**
 * The history as it is reported. An outage lasts from the last time that writes were seen to work until they were seen to work
 * again, so it includes the gaps that touch it. Those stay in `gaps`, and show which part of it is unknown.
 */
export function withWholeOutages(history: ProbeHistory): ProbeHistory {
  const periods: readonly (Period | Outage)[] = [...history.outages, ...history.gaps];
  const runs: { fromMs: number; toMs: number; slackMs: number; outage: Outage | undefined }[] = [];
  for (const period of periods.toSorted((a, b) => startOf(a) - startOf(b))) {
    const outage = 'cause' in period ? period : undefined;
    // Up to 0.13.0, a gap ended just before the first attempt of the next prober.
    const end = { toMs: endOf(period), slackMs: outage === undefined ? PRECISION_MS : 0 };
    const run = runs.at(-1);
    if (run === undefined || startOf(period) > run.toMs + run.slackMs)
      runs.push({ fromMs: startOf(period), ...end, outage });
    else {
      if (end.toMs > run.toMs || (end.toMs === run.toMs && outage !== undefined)) Object.assign(run, end);
      run.outage = moreSerious(run.outage, outage);
    }
  }
  const outages = runs.flatMap(({ fromMs, toMs, outage }) =>
    outage ? { ...outage, started_at: timeText(fromMs), ended_at: toMs === Infinity ? null : timeText(toMs) } : [],
  );
  return { ...history, outages };
}

function moreSerious(first: Outage | undefined, next: Outage | undefined): Outage | undefined {
  return first === undefined || (first.planned !== undefined && next !== undefined) ? next : first;
}

function opened(history: ProbeHistory, { cause, planned }: Failing, fromMs: number): ProbeHistory {
  const outage = { started_at: notBeforeEnd(history, fromMs), ended_at: null, cause, planned };
  return pruned({ ...history, outages: [...history.outages, outage] }, fromMs);
}

function closed(history: ProbeHistory, atMs: number): ProbeHistory {
  const last = history.outages.at(-1);
  if (last?.ended_at !== null) return history;
  const ended = { ...last, ended_at: latest(last.started_at, timeText(atMs)) };
  return { ...history, outages: [...history.outages.slice(0, -1), ended] };
}

function withGap(history: ProbeHistory, fromMs: number, toMs: number): ProbeHistory {
  const before = closed(history, fromMs);
  const last = history.outages.at(-1);
  // An outage that a success has ended must not touch the gap, or it would be reported as lasting through it.
  const workedMs = last === undefined || isFailing(history) ? fromMs : endOf(last) + 1;
  const startedAt = notBeforeEnd(before, Math.max(fromMs, workedMs));
  if (Date.parse(startedAt) >= toMs) return before;
  return pruned({ ...before, gaps: [...before.gaps, { started_at: startedAt, ended_at: timeText(toMs) }] }, toMs);
}

/** Another member, whose clock is ahead, may have recorded the last period. */
function notBeforeEnd({ since, outages, gaps }: ProbeHistory, atMs: number): string {
  return latest(timeText(atMs), since, outages.at(-1)?.ended_at ?? '', gaps.at(-1)?.ended_at ?? '');
}

/** When there are too many periods, the history starts later, so that a dropped outage does not count as available. */
function pruned(history: ProbeHistory, nowMs: number): ProbeHistory {
  const dropped = [history.outages, history.gaps].map((periods) => periods.at(-PERIODS_MAX - 1)?.ended_at ?? '');
  const since = latest(history.since, timeText(nowMs - WINDOW_MS), ...dropped);
  const isKept = (period: Period): boolean => endOf(period) > Date.parse(since);
  return { ...history, since, outages: history.outages.filter(isKept), gaps: history.gaps.filter(isKept) };
}

function startOf({ started_at: startedAt }: Period): number {
  return Date.parse(startedAt);
}

function endOf({ ended_at: endedAt }: Period): number {
  return endedAt === null ? Infinity : Date.parse(endedAt);
}

function latest(...times: readonly string[]): string {
  return times.reduce((a, b) => (a > b ? a : b));
}
