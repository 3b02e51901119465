// Chooses the marks that may have caused a trouble. A change after its end, or long before its start, is unrelated.
import { loadAt, type LoadPoint, type Mark } from '../model.ts';
import { sum } from '../series.ts';
import { MARKS_BEFORE_MS } from './member-load.ts';

export interface Course {
  readonly points: readonly LoadPoint[];
  readonly stepMs: number;
}

/** The trouble lasts from the first to the last step with this share of its peak. */
const OF_PEAK = 0.25;

/** `waits` are the kinds of wait in which the trouble shows. Without them, it is the whole load. */
export function nearbyMarks(
  marks: readonly Mark[],
  { points, stepMs }: Course,
  waits?: readonly string[],
): readonly Mark[] {
  const loads = points.map((point) => (waits ? sum(waits.map((wait) => point.waits[wait] ?? 0)) : loadAt(point)));
  const peak = Math.max(0, ...loads);
  const times = points.filter((_, index) => (loads[index] ?? 0) >= OF_PEAK * peak).map((point) => point.at_ms);
  const fromMs = Math.min(...times) - MARKS_BEFORE_MS;
  const toMs = Math.max(...times) + stepMs;
  return marks.filter((mark) => mark.at_ms >= fromMs && mark.at_ms < toMs);
}
