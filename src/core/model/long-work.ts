// Work whose duration grows with the database, such as recovery (docs/adr/0027).
import { durationText } from './units.ts';

/** Work counts as advancing for this long after its last sign of progress. */
export const ADVANCING_MS = 10_000;
/** The limit of work that keeps advancing. */
export const SLOW_WORK_MS = 24 * 3_600_000;

export interface LongWork {
  /** What is being done, for the operator. */
  readonly activity: string;
  readonly percent?: number | undefined;
  /** The furthest WAL segment that recovery has read. */
  readonly segment?: string | undefined;
  /** The last sign of progress: a new position, CPU time or I/O. */
  readonly advancedMs: number;
  /** It has just ended. It is still reported, so that nobody gives up waiting between two steps. */
  readonly isDone?: boolean;
}

export function isWorkAdvancing(work: LongWork | undefined, nowMs: number): boolean {
  return work !== undefined && nowMs - work.advancedMs < ADVANCING_MS;
}

/** For example `replaying WAL (40%, at segment 000000010000000000000051)`. */
export function workText(work: LongWork, nowMs: number): string {
  const { activity, percent, segment, advancedMs, isDone } = work;
  if (isDone === true) return `finished ${activity}`;
  const details = [
    ...(percent === undefined ? [] : [`${Math.floor(percent)}%`]),
    ...(segment === undefined ? [] : [`at segment ${segment}`]),
    ...(isWorkAdvancing(work, nowMs) ? [] : [`no progress for ${durationText(nowMs - advancedMs)}`]),
  ];
  return details.length === 0 ? activity : `${activity} (${details.join(', ')})`;
}
