import type { Lsn } from '../lsn.ts';

/**
 * A WAL position taken after a value of `synchronous_standby_names` took effect.
 * A standby that has flushed this position has every earlier commit.
 */
export interface SyncMark {
  readonly names: string;
  readonly lsn: Lsn;
}

/** A synchronous standby that makes no progress. */
export interface SyncStall {
  /** The position at which it stopped. */
  readonly lsn: Lsn;
  readonly sinceMs: number;
  /** Its agent did not answer either. */
  readonly dead: boolean;
}

export interface SyncWatch {
  /** By member name. */
  readonly stalls: ReadonlyMap<string, SyncStall>;
  /** Strict mode has no standby to wait for, and this has been reported. */
  readonly strictHeld: boolean;
  /** A server process has not applied the new `synchronous_standby_names`: which, since when, and whether that was reported. */
  readonly unread?: { readonly why: string; readonly sinceMs: number; readonly isReported: boolean } | undefined;
  /** This member is about to stop, and has waited since then for another replica to start streaming. */
  readonly spareAwaitedMs?: number | undefined;
  /** This member asks to be removed from /sync: since when, and when it last asked. */
  readonly leaving: { readonly sinceMs: number; readonly atMs: number } | undefined;
}

/** A standby that has not confirmed all WAL. */
export interface StandbyLag {
  readonly lsn: Lsn;
  /** A position that the standby has yet to reach, and when the primary was seen at it. */
  readonly dueLsn: Lsn;
  readonly dueSinceMs: number;
  /** Since when it has confirmed nothing and made commits wait, while another standby kept up. */
  readonly blocksSinceMs: number | undefined;
  /** Since when its agent has been probed, because it confirmed nothing while a spare standby reached `dueLsn`. */
  readonly probedMs?: number | undefined;
}

/** A standby that is passed over while others can take its place. */
export interface Laggard {
  readonly cause: 'stalled' | 'slow' | 'silent';
  /** When it last failed to keep up. */
  readonly behindMs: number;
}

/** How well the standbys keep up in one term. The maps are by member name. */
export interface LagWatch {
  readonly term: number | undefined;
  readonly lags: ReadonlyMap<string, StandbyLag>;
  /** The last speed check. It is open until the late standbys have been recorded. */
  readonly check: { readonly lsn: Lsn; readonly atMs: number; readonly isOpen: boolean } | undefined;
  readonly late: readonly { readonly name: string; readonly atMs: number }[];
  readonly laggards: ReadonlyMap<string, Laggard>;
  /** The times of recent replacements. */
  readonly replacedMs: readonly number[];
}

export const NO_LAG: LagWatch = {
  term: undefined,
  lags: new Map(),
  check: undefined,
  late: [],
  laggards: new Map(),
  replacedMs: [],
};

/** A standby that has not flushed all WAL, and has been at `lsn` since `sinceMs`. */
export interface VoterStall {
  readonly lsn: Lsn;
  readonly sinceMs: number;
  /** Since when enough other voters have been ahead of it and working. */
  readonly aloneSinceMs: number | undefined;
}

/** Why a standby is kept out of /sync, and when it last showed a fault. */
export interface Removal {
  readonly cause: 'stalled' | 'silent';
  readonly failedMs: number;
}

/** Which standbys could not vote in an election, in one term in quorum mode. The maps are by member name. */
export interface VoterWatch {
  readonly term: number | undefined;
  readonly stalls: ReadonlyMap<string, VoterStall>;
  readonly removed: ReadonlyMap<string, Removal>;
  /** The recent removals. */
  readonly removedMs: readonly { readonly name: string; readonly atMs: number }[];
}

export const NO_FAILING_VOTERS: VoterWatch = { term: undefined, stalls: new Map(), removed: new Map(), removedMs: [] };

/** Synchronous replication. */
export interface SyncMemory {
  readonly syncMark: SyncMark | undefined;
  /** The value of `synchronous_standby_names` that the core last set. */
  readonly syncNamesSet: string | undefined;
  /** When the core last changed it on a running primary. */
  readonly syncNamesSetMs: number | undefined;
  /** The value that the primary last reported under the current lease. */
  readonly syncNamesSeen: string | undefined;
  /** `synchronous_commit` as the local primary last reported it. */
  readonly synchronousCommit: string | undefined;
  readonly syncWatch: SyncWatch;
  readonly lagWatch: LagWatch;
  readonly voterWatch: VoterWatch;
  /** Since when a primary that cannot be queried has had too few streaming standbys in /sync. */
  readonly votersMissedMs: number | undefined;
  /** The sum of those standbys' replay positions, and since when it has been the same. */
  readonly votersReplay: { readonly sum: bigint; readonly sinceMs: number } | undefined;
  /** The standbys in /sync that are known to vote, which Patroni members do not. */
  readonly votingStandbys: readonly string[];
}

export const INITIAL_SYNC_MEMORY: SyncMemory = {
  syncMark: undefined,
  syncNamesSet: undefined,
  syncNamesSetMs: undefined,
  syncNamesSeen: undefined,
  synchronousCommit: undefined,
  syncWatch: { stalls: new Map(), strictHeld: false, leaving: undefined },
  lagWatch: NO_LAG,
  voterWatch: NO_FAILING_VOTERS,
  votersMissedMs: undefined,
  votersReplay: undefined,
  votingStandbys: [],
};
