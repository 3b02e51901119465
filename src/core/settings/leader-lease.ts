// The length of the leader lease. It is a trade: a primary survives disturbances shorter than its lease, and where the lease is the
// only way to detect a failure, a dead primary is replaced only after it. See docs/availability/fencing.md#the-leader-lease.

export interface LeaseSettings {
  /** `kornak.leader_ttl`; undefined: not set. */
  readonly leaderTtlMs: number | undefined;
  readonly ttlMs: number;
  readonly pauseToleranceMs: number;
  readonly retryTimeoutMs: number;
  readonly failsafeMode: boolean;
  readonly synchronousMode: string;
  readonly standbyCluster: object | undefined;
}

/** What a member knows beyond the configuration. */
export interface LeaseConditions {
  /** The shortest lease that etcd grants, which is 1.5 times its election timeout, rounded up to a second. */
  readonly etcdMinimumMs?: number | undefined;
  readonly usesWatchdog?: boolean;
}

/** With stock timers an etcd election takes up to 2.9 s. This lease outlasts one that begins just before a renewal. */
export const OUTLASTS_ELECTION_MS = 6_000;
const FAILSAFE_GRANT_MS = 3_000;
const STOCK_ETCD_MINIMUM_MS = 2_000;
/** An election with one split vote takes up to 2.9 election timeouts. */
const ELECTION_PER_MINIMUM = 2.9 / 1.5;
/** Beyond the outage itself: the time since the last renewal, the retries after it, and the time to kill PostgreSQL. */
const OUTAGE_MARGIN_MS = 4_000;

/** The lease that outlasts an outage. A primary must stop after five sixths of its lease, to allow for clock drift. etcd counts in whole seconds. */
export function leaseOutlastingMs(outageMs: number): number {
  return Math.ceil(((outageMs + OUTAGE_MARGIN_MS) * 6) / 5_000) * 1_000;
}

/** The lease to ask etcd for. */
export function leaderLeaseMs(settings: LeaseSettings, conditions: LeaseConditions = {}): number {
  const { leaderTtlMs, pauseToleranceMs } = settings;
  const forPauseMs = leaderTtlMs === undefined && pauseToleranceMs > 0 ? leaseOutlastingMs(pauseToleranceMs) : 0;
  return Math.max(leaseForEtcdOutagesMs(settings, conditions), forPauseMs);
}

function leaseForEtcdOutagesMs(settings: LeaseSettings, conditions: LeaseConditions): number {
  const { leaderTtlMs, ttlMs, retryTimeoutMs, failsafeMode, synchronousMode, standbyCluster } = settings;
  const { etcdMinimumMs = STOCK_ETCD_MINIMUM_MS, usesWatchdog = false } = conditions;
  // A standby leader accepts no writes, so losing its lease stops nothing.
  if (leaderTtlMs !== undefined || standbyCluster !== undefined) return shortLeaseMs(settings);
  // Synchronous standbys replace a dead leader without waiting for its lease.
  if (synchronousMode !== 'off' || usesWatchdog) return ttlMs;
  const forRetryTimeoutMs = Math.min(leaseOutlastingMs(retryTimeoutMs), ttlMs);
  if (!failsafeMode) return forRetryTimeoutMs;
  // Failsafe mode covers longer outages, unless a member is lost too. That member's host may be the one that ran etcd's leader.
  if (etcdMinimumMs <= STOCK_ETCD_MINIMUM_MS) return OUTLASTS_ELECTION_MS;
  return Math.min(leaseOutlastingMs(etcdMinimumMs * ELECTION_PER_MINIMUM), forRetryTimeoutMs);
}

/**
 * The length of a failsafe grant. Members also assume this length for a stored term
 * record that has none, and for grants that they cannot read back. It must therefore never increase.
 */
export function shortLeaseMs({ leaderTtlMs, failsafeMode }: LeaseSettings): number {
  return leaderTtlMs ?? (failsafeMode ? FAILSAFE_GRANT_MS : OUTLASTS_ELECTION_MS);
}
