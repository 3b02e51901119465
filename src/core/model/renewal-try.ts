/** The times of one try to renew a leader lease: its holder keeps to them, and whoever suspects the holder counts on that. */
export interface RenewalTry {
  /** For each of a renewal's two requests, so that two tries fit before the deadline. */
  readonly requestMs: number;
  /** Between a failed try and the next. */
  readonly pauseMs: number;
}

export function renewalTry(ttlMs: number): RenewalTry {
  return { requestMs: ttlMs / 6, pauseMs: ttlMs / 30 };
}
