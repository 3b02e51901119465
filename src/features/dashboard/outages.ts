// What the pages say about outages and availability. The front end imports this file, so it imports only the protocol's types.
import type { LeaderChange, OutageHistory, Period, Span } from './protocol.ts';

export const WINDOW_MS = 24 * 3_600_000;
/** The probe learns of a short leader change only after it, and another member's clock may differ. */
const NOTICED_WITHIN_MS = 2_000;
/** The probe's attempts are at most this far apart by default. */
const ATTEMPTS_APART_MS = 6_000;

/** A gap that lasts ends when the member has answered, a moment before its report is read. */
const REPORT_DELAY_MS = 1_000;

/** An outage, or without a cause, a time in which there may have been one. */
export interface Interruption extends Span {
  readonly isOver: boolean;
  readonly cause?: string | undefined;
  readonly planned?: string | undefined;
  /** The parts that nobody observed. */
  readonly unknown: readonly Span[];
}

export interface AvailabilitySummary {
  /** The beginning of the history, or of the last 24 hours. */
  readonly from: number;
  /** Without any unknown time. */
  readonly availableMs: number;
  /** With the unknown parts of the outages. */
  readonly downMs: number;
  readonly unknownMs: number;
  readonly isUnknownNow: boolean;
  /** Newest first. */
  readonly interruptions: readonly Interruption[];
}

export function lengthOf(spans: readonly Span[], since = -Infinity): number {
  return spans.reduce((sum, { from, to }) => sum + Math.max(0, to - Math.max(from, since)), 0);
}

/** `history` was read at `readAt`, and nothing is known from then until `now`. */
export function availabilityOf(
  history: OutageHistory,
  changes: readonly LeaderChange[],
  readAt: number,
  now = readAt,
): AvailabilitySummary {
  const from = Math.max(history.since, now - WINDOW_MS);
  const gaps = now > readAt ? withUnread(history.gaps, { from: readAt, to: now }) : history.gaps;
  const spanOf = ({ from: start, to = now }: Period): Span => ({ from: start, to: Math.max(start, to) });
  const outages = history.outages.map((outage): Interruption => {
    const span = spanOf(outage);
    const unknown = gaps.filter((gap) => gap.from < span.to && gap.to > span.from);
    // A gap that continues beyond the last reading prolongs its outage.
    const to = Math.max(span.to, ...unknown.map((gap) => gap.to));
    return { ...outage, ...span, to, isOver: outage.to !== undefined && to === span.to, unknown };
  });
  const others = gaps
    .filter((gap) => !outages.some(({ unknown }) => unknown.includes(gap)))
    .map((gap) => ({ ...gap, isOver: gap.to < now, unknown: [gap] }));
  const interruptions = [...outages.map((outage) => withKnownStart(outage, changes)), ...others]
    .filter(({ to }) => to >= from)
    .toSorted((a, b) => b.from - a.from);
  return {
    from,
    availableMs: Math.max(0, now - from - lengthOf(interruptions, from)),
    downMs: lengthOf(interruptions.filter(isOutage), from),
    unknownMs: lengthOf(
      interruptions.flatMap(({ unknown }) => unknown),
      from,
    ),
    isUnknownNow: gaps.some(({ to }) => to > now - REPORT_DELAY_MS),
    interruptions,
  };
}

export function isOutage({ cause }: Interruption): boolean {
  return cause !== undefined;
}

export function interruptionsOf({ at, totalMs }: LeaderChange, all: readonly Interruption[]): readonly Interruption[] {
  return all.filter(({ from, to }) => from <= at + NOTICED_WITHIN_MS && to >= at - totalMs);
}

/** The report itself may have ended with a gap. */
function withUnread(gaps: readonly Span[], unread: Span): readonly Span[] {
  const last = gaps.at(-1);
  if (last === undefined || last.to < unread.from - NOTICED_WITHIN_MS) return [...gaps, unread];
  return [...gaps.slice(0, -1), { from: last.from, to: unread.to }];
}

/**
 * A primary fails between two attempts of the probe, and the members record when. Their time is trusted only within that short
 * span, because a lease can outlive its leader by as long as etcd is down.
 */
function withKnownStart(outage: Interruption, changes: readonly LeaderChange[]): Interruption {
  const [first, ...unknown] = outage.unknown;
  if (first?.from !== outage.from || first.to - first.from > ATTEMPTS_APART_MS) return outage;
  const start = changes
    .flatMap(({ at, totalMs, isStartKnown }) => (isStartKnown ? at - totalMs : []))
    .find((at) => at >= first.from - NOTICED_WITHIN_MS && at <= first.to + NOTICED_WITHIN_MS / 2);
  return start === undefined ? outage : { ...outage, from: Math.min(Math.max(start, first.from), first.to), unknown };
}
