// A standby that has received all WAL must still replay it before it can be promoted.

/** Why replay is not running: a query conflicts with it, it was paused, or recovery_min_apply_delay holds it back. */
export const REPLAY_STALLS = ['blocked', 'paused', 'delayed'] as const;
export type ReplayStall = (typeof REPLAY_STALLS)[number];

/** How soon a standby can be promoted. */
export interface Readiness {
  /** WAL that is received but not replayed. */
  readonly backlogBytes: number;
  readonly isStalled: boolean;
}

/** How long a switchover waits for its candidate to replay the WAL that was written before the request. */
export const REPLAY_WAIT_MS = 30_000;
