import type { Unfit } from './server.ts';

/** This member's own terms as leader. */
export interface LeaderMemory {
  /** The term in which this agent promoted PostgreSQL or started it as primary. */
  readonly servingReign: number | undefined;
  /** Failed promotions under the current lease. */
  readonly promoteTries: number;
  /** The term in which `pre_promote` allowed the promotion. */
  readonly prePromotedReign: number | undefined;
  /** The term in which `pre_promote` refused it. */
  readonly prePromoteRefused: number | undefined;
  /** The term for which /history is up to date. */
  readonly historyReign: number | undefined;
  /** The term whose checkpoint after the promotion has completed. */
  readonly checkpointReign: number | undefined;
  /** When /status was last written. */
  readonly statusAtMs: number;
  /** The timeout last requested from the watchdog. The device may have chosen a shorter one. */
  readonly watchdogSetS: number | undefined;
  /** The term that is being ended because PostgreSQL is unfit to lead. */
  readonly yielding: (Unfit & { readonly reign: number }) | undefined;
  /** After a failed switchover for lack of disk space: the earliest time for the next try. */
  readonly handOverAgainMs: number;
  /** The term whose release has been reported. */
  readonly releaseTold: number | undefined;
  /** The term whose loss has been reported. */
  readonly lossTold: number | undefined;
}

export const INITIAL_LEADER_MEMORY: LeaderMemory = {
  servingReign: undefined,
  promoteTries: 0,
  prePromotedReign: undefined,
  prePromoteRefused: undefined,
  historyReign: undefined,
  checkpointReign: undefined,
  statusAtMs: 0,
  watchdogSetS: undefined,
  yielding: undefined,
  handOverAgainMs: 0,
  releaseTold: undefined,
  lossTold: undefined,
};
