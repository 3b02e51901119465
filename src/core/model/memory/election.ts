import type { Holding } from '../job.ts';
import type { Lsn, WalPosition } from '../lsn.ts';

/** Streaming up to `lsn` from a replica that has more of the suspected leader's WAL. */
export interface CatchUp {
  readonly source: string;
  readonly lsn: Lsn;
  readonly sinceMs: number;
}

/** The leader shows no sign of life, so its synchronous standbys may replace it before its lease expires. */
export interface Suspicion {
  readonly leader: string;
  readonly term: number;
  readonly sinceMs: number;
  /** When the last sign of life came. */
  readonly heardMs: number;
  /** Raised without the age of the lease: the leader's host refused connections, or etcd had just held an election. */
  readonly isAtOnce: boolean;
  /** Its host neither answers nor refuses connections, so it may only be paused. */
  readonly isSilent?: boolean;
  /** etcd has just held an election, and a live leader may not have renewed its lease since. Its lock cannot be taken yet. */
  readonly isEarly?: boolean;
  readonly catchUp?: CatchUp;
  readonly why: string;
}

/** This member as a voter and candidate. */
export interface ElectionMemory {
  /** This member's vote, which may exist in etcd even if the cached view does not show it. */
  readonly vote: { readonly term: number; readonly position: WalPosition } | undefined;
  /** Since when the leader key has been absent. */
  readonly candidateSinceMs: number | undefined;
  /** Cleared by the first sign of life, and when the term ends. */
  readonly suspicion: Suspicion | undefined;
  /** On a replica outside /sync: since when a synchronous standby has suspected the leader. */
  readonly suspicionReportedMs: number | undefined;
  /** The other members that streamed directly from the leader when this member last did. */
  readonly streamingPeers: { readonly term: number; readonly names: readonly string[] } | undefined;
  /** The last term whose leader reported that its commits wait for standbys. A leader without the lock no longer reports it. */
  readonly waitingTerm: number | undefined;
  /** What this standby had in the current election, or in the one that it has just won. Undefined if it may lack commits. */
  readonly holds: Holding | undefined;
  /** The better candidate that this member is waiting for in the current election, and since when. */
  readonly better: { readonly name: string; readonly sinceMs: number } | undefined;
  /** After a failed promotion: other candidates go first until this time. */
  readonly standAsideUntilMs: number;
  /** When this member last asked its peers for their status. */
  readonly probedMs: number;
}

export const INITIAL_ELECTION_MEMORY: ElectionMemory = {
  vote: undefined,
  candidateSinceMs: undefined,
  suspicion: undefined,
  suspicionReportedMs: undefined,
  streamingPeers: undefined,
  waitingTerm: undefined,
  holds: undefined,
  better: undefined,
  standAsideUntilMs: 0,
  probedMs: 0,
};
