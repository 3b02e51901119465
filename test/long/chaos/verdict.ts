import type { Ack } from '../../../src/local/writer/ledger.ts';
import { LOST_COMMIT, SECOND_PRIMARY } from '../../support/violations.ts';

/** Two members that acknowledged an insert within the same time slice. */
export interface Overlap {
  readonly first: Ack;
  readonly second: Ack;
  /** The survivor has both rows, so nothing was lost. */
  readonly isHeld: boolean;
}

export const SLICE_MS = 100;

/** Answers of different members less than a slice apart, one per pair of members and slice. */
export function overlapsOf(answers: readonly Ack[], held: ReadonlySet<number>): readonly Overlap[] {
  const sorted = answers.toSorted((a, b) => a.atMs - b.atMs);
  const overlaps: Overlap[] = [];
  let lastMs = Number.NEGATIVE_INFINITY;
  sorted.forEach((first, at) => {
    const second = sorted[at + 1];
    if (second === undefined || second.member === first.member || second.atMs - first.atMs >= SLICE_MS) return;
    const isHeld = held.has(first.id) && held.has(second.id);
    if (isHeld && first.atMs - lastMs < SLICE_MS) return;
    lastMs = first.atMs;
    overlaps.push({ first, second, isHeld });
  });
  return overlaps;
}

/** The lines that make a round in a synchronous mode block a release. */
export function violationLines(lost: readonly unknown[], overlaps: readonly Overlap[]): string {
  const hasConflict = overlaps.some(({ isHeld }) => !isHeld);
  return (lost.length > 0 ? `${LOST_COMMIT}\n` : '') + (hasConflict ? `${SECOND_PRIMARY}\n` : '');
}

/** The longest time without any answer between two moments. */
export function longestSilence(
  answers: readonly Ack[],
  fromMs: number,
  toMs: number,
): { readonly fromMs: number; readonly ms: number } {
  const times = answers.map(({ atMs }) => atMs).filter((atMs) => atMs >= fromMs && atMs <= toMs);
  const marks = [fromMs, ...times.toSorted((a, b) => a - b), toMs];
  const gaps = marks.slice(1).map((mark, at) => ({ fromMs: marks[at] ?? mark, ms: mark - (marks[at] ?? mark) }));
  return gaps.reduce((longest, gap) => (gap.ms > longest.ms ? gap : longest), { fromMs, ms: 0 });
}
