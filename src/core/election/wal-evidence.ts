// What proves that WAL was lost (docs/adr/0039-check-wal-before-recovery.md).
import type { ClusterView } from '../model/cluster.ts';
import { comparePositions, type Lsn, type WalPosition } from '../model/lsn.ts';
import type { ReadableWal } from '../model/wal-report.ts';

const PAGE_BYTES = 8_192n;
const LONG_HEADER_BYTES = 40n;

/** PostgreSQL flushes and sends WAL up to the end of a record or of a page. Only the latter can lie inside a record. */
export function isRecordEnd(flushed: Lsn): boolean {
  return flushed % PAGE_BYTES > LONG_HEADER_BYTES;
}

/** Whether WAL that once reached `flushed` had a complete record beyond `end`. */
export function lacksRecord(end: ReadableWal, flushed: WalPosition): boolean {
  if (comparePositions(end, flushed) >= 0) return false;
  if (isRecordEnd(flushed.lsn)) return true;
  const page = flushed.lsn - (flushed.lsn % PAGE_BYTES);
  return end.nextEndLsn !== undefined && end.lsn < page && end.nextEndLsn <= page;
}

export function highest(positions: readonly (WalPosition | undefined)[]): WalPosition | undefined {
  return positions
    .filter((each) => each !== undefined)
    .toSorted(comparePositions)
    .at(-1);
}

/** The last position recorded as confirmed by the synchronous standbys. Without damage, no winner of an election is behind it. */
export function confirmedPosition({ last, term, sync, initialize }: ClusterView): WalPosition | undefined {
  // /initialize is written again after a pg_upgrade by hand, which starts at timeline 1.
  if (sync.value.leader === undefined || initialize.revision > Math.max(last.revision, term.revision)) return undefined;
  return last.value?.term === term.revision ? last.value.confirmed : term.value?.wal?.confirmed;
}

/** The latest position that a winner should have had, and that its timeline began before. */
export function missedPosition({ term, history }: ClusterView): WalPosition | undefined {
  const { expected, missed } = term.value?.wal ?? {};
  // Until the winner rewrites /history, it describes an earlier leader.
  if (expected === undefined || history.revision < term.revision) return missed;
  const fork = history.value?.find(({ timeline }) => timeline === expected.timeline);
  return fork !== undefined && lacksRecord(fork, expected) ? expected : missed;
}
