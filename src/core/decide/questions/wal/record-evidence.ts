// The positions that a leader records in etcd, so that a later loss of WAL can be proven.
import { containsName } from '../../../election/sync-set.ts';
import { confirmedPosition, highest, isRecordEnd, missedPosition } from '../../../election/wal-evidence.ts';
import type { ClusterView, WalEvidence } from '../../../model/cluster.ts';
import { comparePositions, LSN_ZERO, type WalPosition } from '../../../model/lsn.ts';
import { parseSyncNames } from '../../../sync/sync-names.ts';
import type { Context } from '../../context/context.ts';
import { positionOf } from '../election/vacant.ts';
import { forcedCandidate, isStuckAtLostFiles } from './wal-state.ts';

/**
 * Takes the slowest of all standbys that are in /sync or are being added to it. Any standby that is added later must first pass
 * a later position, so the result stays true while /sync changes.
 */
export function confirmedNow({ primary, me }: Context, view: ClusterView): WalPosition | undefined {
  const { leader, voters } = view.sync.value;
  if (primary === undefined || leader !== me || voters.length === 0) return undefined;
  const lsn = [...voters, ...parseSyncNames(primary.sync.names).names]
    .flatMap((name) => {
      const senders = primary.senders.filter((sender) => containsName([name], sender.name));
      return senders.length === 0
        ? [LSN_ZERO]
        : senders.map(({ state, flushLsn = LSN_ZERO }) => (state === 'streaming' ? flushLsn : LSN_ZERO));
    })
    .reduce((least, each) => (each < least ? each : least), primary.flushLsn);
  // A standby that has not passed the fork is still on the previous timeline.
  const isOnTimeline = lsn > (view.term.value?.from?.lsn ?? LSN_ZERO);
  return isOnTimeline && isRecordEnd(lsn) ? { timeline: primary.timeline, lsn } : confirmedPosition(view);
}

/** For the term record of an election's winner. */
export function evidenceOfWinner(ctx: Context, view: ClusterView): WalEvidence | undefined {
  const { standby, config, mem, me } = ctx;
  if (standby === undefined || config.standbyCluster !== undefined) return undefined;
  if (forcedCandidate(view) === me || isStuckAtLostFiles(ctx, view)) return undefined;
  const position = positionOf(standby);
  const confirmed = confirmedPosition(view);
  return {
    confirmed: confirmed !== undefined && comparePositions(confirmed, position) <= 0 ? confirmed : undefined,
    expected: highest([position, confirmed, mem.walLoss?.flushed, standby.mayLackWal && mem.flushed]),
    missed: missedPosition(view),
  };
}

/** For the term record of a primary that re-creates its leader key. */
export function evidenceCarriedOver(view: ClusterView): WalEvidence {
  return { ...view.term.value?.wal, confirmed: confirmedPosition(view), missed: missedPosition(view) };
}
