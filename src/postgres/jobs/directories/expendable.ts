// Decides whether a data directory may be deleted without keeping a copy.
import type { DivergenceRecord } from '../../../core/model/divergence-record.ts';
import { lsnFromText } from '../../../core/model/lsn.ts';

type Facts = Pick<DivergenceRecord, 'verdict' | 'mayBeAhead' | 'state' | 'cause' | 'fork' | 'end' | 'kept'>;

/** The leader has all of this member's history, or all WAL that it lacks was saved, or an operator discarded the record. */
export function isExpendable(record: Facts | undefined): boolean {
  if (record === undefined) return false;
  if (record.state === 'discarded') return true;
  if (record.verdict === 'none') return record.mayBeAhead !== true;
  // The WAL of data that could not be recovered ("reclone") may extend beyond what was saved.
  return record.cause !== 'reclone' && isAllWalSaved(record);
}

/** Segments that were recycled before the record was made are missing. Their commits exist only in the data files. */
function isAllWalSaved({ fork, end, kept }: Facts): boolean {
  const from = lsnFromText(fork?.lsn ?? '');
  const to = lsnFromText(end);
  if (kept === null || from === undefined || to === undefined) return false;
  const segmentBytes = kept.bytes / kept.files.length;
  if (!Number.isInteger(segmentBytes) || segmentBytes === 0) return false;
  const needed = (to - 1n) / BigInt(segmentBytes) - from / BigInt(segmentBytes) + 1n;
  // A segment in which the timeline changes is saved under both timelines.
  const saved = new Set(kept.files.map((name) => name.slice(8)));
  return saved.size >= needed;
}
