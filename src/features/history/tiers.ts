// How long the history is kept at each resolution. With the texts, marks and sizes, the limits add up to 199 MB.
import { MINUTE_MS, HOUR_MS, DAY_MS } from '../../core/basics/magnitudes.ts';
import type { Period } from './model.ts';

export const KEPT_MS = 14 * DAY_MS;
export const SLICE_MS = 10_000;

/** Finest first. `queries` is how many a slice keeps. Lowering `keptMs` or `bytesMax` would delete what an earlier release stored. */
export const TIERS = [
  { stepMs: SLICE_MS, queries: 25, fileMs: 20 * MINUTE_MS, keptMs: 2 * DAY_MS, bytesMax: 65e6 },
  { stepMs: 2 * MINUTE_MS, queries: 35, fileMs: 4 * HOUR_MS, keptMs: KEPT_MS, bytesMax: 59e6 },
  { stepMs: 10 * MINUTE_MS, queries: 72, fileMs: 12 * HOUR_MS, keptMs: KEPT_MS, bytesMax: 23e6 },
  { stepMs: HOUR_MS, queries: 150, fileMs: DAY_MS, keptMs: KEPT_MS, bytesMax: 10e6 },
] as const;

/** The age up to which reports use the finest steps. On a busy server, the size limit removes those steps before `keptMs`. */
const FINEST_MS = 36 * HOUR_MS;
const POINTS_MAX = 400;

export interface Steps extends Period {
  readonly step_ms: number;
}

export function startOf(atMs: number, stepMs: number): number {
  return Math.floor(atMs / stepMs) * stepMs;
}

/** Widens the period to the finest steps that are kept for it and for the period before. It is empty if nothing of it is kept. */
export function stepsOf(period: Period, nowMs: number): Steps {
  const from = Math.max(period.from_ms, nowMs - KEPT_MS);
  const to = Math.min(period.to_ms, nowMs);
  const isRecent = from - (to - from) >= nowMs - FINEST_MS;
  const stepMs = TIERS.slice(isRecent ? 0 : 1).find((it) => to - from <= POINTS_MAX * it.stepMs)?.stepMs ?? HOUR_MS;
  const end = to <= from ? startOf(from, stepMs) : Math.ceil(to / stepMs) * stepMs;
  return { from_ms: startOf(from, stepMs), to_ms: end, step_ms: stepMs };
}

export function periodBefore({ from_ms: from, to_ms: to }: Period): Period {
  return { from_ms: 2 * from - to, to_ms: from };
}

/** The same period in fewer steps: those of the next tier where they fit, and the given ones at both ends. */
export function inFewerSteps(steps: Steps): readonly Steps[] {
  // A coarse step blurs when a failover happened, which would distort a short period.
  if (steps.to_ms - steps.from_ms < (POINTS_MAX / 2) * steps.step_ms) return [steps];
  const stepMs = TIERS.find((tier) => tier.stepMs > steps.step_ms)?.stepMs ?? steps.step_ms;
  const from = Math.ceil(steps.from_ms / stepMs) * stepMs;
  const to = startOf(steps.to_ms, stepMs);
  const parts = [
    { ...steps, to_ms: from },
    { from_ms: from, to_ms: to, step_ms: stepMs },
    { ...steps, from_ms: to },
  ];
  return parts.filter((part) => part.from_ms < part.to_ms);
}

/** The parts of the period that the steps with these starts do not cover. */
export function gapsIn({ from_ms: from, to_ms: to, step_ms: stepMs }: Steps, starts: Iterable<number>): Period[] {
  const sorted = [...starts].toSorted((a, b) => a - b);
  return [from - stepMs, ...sorted]
    .map((at, index) => ({ from_ms: at + stepMs, to_ms: sorted[index] ?? to }))
    .filter((gap) => gap.from_ms < gap.to_ms);
}
