// Checks that the survivor has every acknowledged row of a round, and no row whose deletion was acknowledged.
import type { Ack } from '../../../../src/local/writer/ledger.ts';
import { type Overlap, overlapsOf } from '../verdict.ts';
import { missingRows } from '../../../../src/local/writer/missing-rows.ts';

/** The responses that the clients of a round received. */
export interface RowAnswers {
  readonly inserted: readonly Ack[];
  readonly deleted: readonly number[];
  /** Rows whose deletion has an unknown outcome. */
  readonly doubtful: readonly number[];
}

export interface RowFindings {
  /** Acknowledged and never deleted, but missing on the primary after recovery. */
  readonly lost: readonly number[];
  /** Acknowledged as deleted, but present on the primary after recovery. */
  readonly resurrected: readonly number[];
  readonly overlaps: readonly Overlap[];
}

/** `held`: the rows of the survivor. */
export function checkRows({ inserted, deleted, doubtful }: RowAnswers, held: ReadonlySet<number>): RowFindings {
  const gone = new Set([...deleted, ...doubtful]);
  const expected = inserted.map(({ id }) => id).filter((id) => !gone.has(id));
  return {
    lost: missingRows(expected, held),
    resurrected: deleted.filter((id) => held.has(id)),
    // A row that was deleted later counts as present.
    overlaps: overlapsOf(inserted, new Set([...held, ...gone])),
  };
}

/** Finds rounds whose rows have changed since they ended. Both maps are keyed by round number. */
export function changedRounds(
  settled: ReadonlyMap<number, string>,
  now: ReadonlyMap<number, string>,
): readonly string[] {
  return [...settled]
    .filter(([round, digest]) => now.get(round) !== digest)
    .map(([round, digest]) => `round ${round} had ${digest}, now ${now.get(round) ?? 'nothing'}`);
}
