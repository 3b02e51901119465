import type { Unfit } from './server.ts';

/** The synchronous standbys as last read from /sync, kept for when etcd is unreachable. */
export interface Voters {
  readonly quorum: number;
  readonly members: readonly { readonly name: string; readonly apiUrl: string | undefined }[];
}

/** Exists while the lease cannot be renewed. */
export interface Isolation {
  /** Since when the synchronous standbys have been unreachable too. */
  readonly sinceMs: number;
  /** The first cycle that saw a renewal fail. The standbys were not asked before. */
  readonly noticedMs: number;
  /** The sum of the positions that they have confirmed. */
  readonly confirmed: bigint;
}

/** A term that is being ended because PostgreSQL is unfit to lead, or its standbys cannot get its WAL (`link`). */
export interface Yielding {
  readonly kind: Unfit['kind'] | 'link';
  readonly why: string;
  readonly term: number;
  readonly hasLostFiles?: true;
}

/** This member's own terms as leader. */
export interface LeaderMemory {
  /** The term in which this agent promoted PostgreSQL or started it as primary. */
  readonly servingTerm: number | undefined;
  /** Failed promotions under the current lease. */
  readonly promoteTries: number;
  /** The term in which `pre_promote` allowed the promotion. */
  readonly prePromotedTerm: number | undefined;
  /** The term in which `pre_promote` refused it. */
  readonly prePromoteRefused: number | undefined;
  /** The term for which /history is up to date. */
  readonly historyTerm: number | undefined;
  /** The term whose checkpoint after the promotion has completed. */
  readonly checkpointTerm: number | undefined;
  /** When a spread checkpoint was last hurried for a synchronous standby. */
  readonly checkpointHurriedMs: number | undefined;
  /** Since when the checkpoint after promotion has been deferred. */
  readonly checkpointDue: { readonly term: number; readonly sinceMs: number } | undefined;
  /** When /status was last written. */
  readonly statusAtMs: number;
  /** The watchdog device was unusable and has not been armed since. */
  readonly watchdogFailed: boolean;
  readonly voters: Voters;
  readonly isolation: Isolation | undefined;
  readonly yielding: Yielding | undefined;
  /** Since when this primary has refused the logins of all its standbys. */
  readonly lockedOutMs: number | undefined;
  /** After a failed switchover for lack of disk space: the earliest time for the next try. */
  readonly handOverAgainMs: number;
  /** The term that this member gave up because its PostgreSQL could not serve. */
  readonly resignedTerm: number | undefined;
  /** The term whose release has been reported. */
  readonly releaseReported: number | undefined;
  /** The start of the period in failsafe mode that has been reported. */
  readonly failsafeReportedMs: number | undefined;
  /** The term whose loss has been reported. */
  readonly lossReported: number | undefined;
}

export const INITIAL_LEADER_MEMORY: LeaderMemory = {
  servingTerm: undefined,
  promoteTries: 0,
  prePromotedTerm: undefined,
  prePromoteRefused: undefined,
  historyTerm: undefined,
  checkpointTerm: undefined,
  checkpointHurriedMs: undefined,
  checkpointDue: undefined,
  statusAtMs: 0,
  watchdogFailed: false,
  voters: { quorum: 0, members: [] },
  isolation: undefined,
  yielding: undefined,
  lockedOutMs: undefined,
  handOverAgainMs: 0,
  resignedTerm: undefined,
  releaseReported: undefined,
  failsafeReportedMs: undefined,
  lossReported: undefined,
};
