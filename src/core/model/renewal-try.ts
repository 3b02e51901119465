/** The timing of one try to renew the leader lease. Standbys that suspect the leader rely on it too. */
export interface RenewalTry {
  /** Timeout for each of a renewal's two requests. */
  readonly requestMs: number;
  /** Pause between a failed try and the next. */
  readonly pauseMs: number;
}

/** Up to this length the timing scales with the lease, so that two tries fit before the deadline. */
const SCALED_MS_MAX = 6_000;
/**
 * A live leader with a longer lease still renews within 600 ms after an etcd election. That is how standbys distinguish it from a
 * dead one.
 */
const QUICK: RenewalTry = { requestMs: 500, pauseMs: 100 };

/** `isFrequent`: the lease is renewed every second, as it always is while standbys watch it. */
export function renewalTry(ttlMs: number, isFrequent = true): RenewalTry {
  return isFrequent && ttlMs > SCALED_MS_MAX ? QUICK : { requestMs: ttlMs / 6, pauseMs: ttlMs / 30 };
}
