/** The primary went down unexpectedly in this member's term, and has not answered since. */
export interface Crash {
  readonly sinceMs: number;
  /** The postmaster exited by itself because one of its processes crashed. */
  readonly isBackend: boolean;
  /** How often the WAL check or the recovery was ended for a handover. */
  readonly interruptions: number;
}

/** When another member's primary was first and last seen recovering from a series of crashes. */
export interface LeaderCrashes {
  readonly term: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** What the rules need to know during and after the crash of a primary. */
export interface CrashMemory {
  readonly crash: Crash | undefined;
  /** `full_page_writes` as the local primary last reported it. */
  readonly fullPageWrites: boolean;
  /** The previous leader, until it has streamed in this member's term. */
  readonly formerPrimary: string | undefined;
  /** When the primary first answered after a restart within its term; `pending` until then. */
  readonly reopenedMs: number | 'pending' | undefined;
  readonly leaderCrashes: LeaderCrashes | undefined;
}

export const INITIAL_CRASH_MEMORY: CrashMemory = {
  crash: undefined,
  fullPageWrites: true,
  formerPrimary: undefined,
  reopenedMs: undefined,
  leaderCrashes: undefined,
};
