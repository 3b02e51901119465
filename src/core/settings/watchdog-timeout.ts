export interface WatchdogTimings {
  readonly ttlMs: number;
  /** The leader lease that the watchdog protects. */
  readonly leaseMs: number;
  /** `kornak.leader_ttl` is set. */
  readonly isLeaseExplicit: boolean;
  /** `watchdog.safety_margin`; -1: half of `ttl`. */
  readonly safetyMarginS: number;
}

export type WatchdogTimeout =
  | { readonly kind: 'fits'; readonly timeoutS: number }
  | { readonly kind: 'unfit'; readonly why: string };

/** Between the lease deadline and the reset: time to kill PostgreSQL and disarm the device. */
export const RESET_AFTER_DEADLINE_MS = 700;
/** A smaller safety margin would leave no time to feed the device after a renewal. */
const MARGIN_MS_MIN = 2_000;

/**
 * The latest time at which the machine must be reset if nothing has killed PostgreSQL, for a lease renewed at `sentAtMs`. Half of
 * the margin between timeout and lease is the window for feeding the device, and half allows for clock drift.
 */
export function resetByMs(sentAtMs: number, leaseMs: number, timeoutMs = 0): number {
  return sentAtMs + Math.max((leaseMs * 5) / 6, (leaseMs + timeoutMs) / 2);
}

/** The device timeout in whole seconds: `ttl - safety_margin` as in Patroni, but at most two thirds of a lease other than `ttl`. */
export function watchdogTimeout({ ttlMs, leaseMs, isLeaseExplicit, safetyMarginS }: WatchdogTimings): WatchdogTimeout {
  const wantedS = safetyMarginS === -1 ? Math.floor(ttlMs / 2000) : Math.floor(ttlMs / 1000) - safetyMarginS;
  if (wantedS < 1)
    return { kind: 'unfit', why: `safety_margin ${safetyMarginS} s must be less than ttl (${ttlMs / 1000} s)` };
  const capMs = isLeaseExplicit || leaseMs < ttlMs ? (leaseMs * 2) / 3 : leaseMs - MARGIN_MS_MIN;
  const timeoutS = Math.min(wantedS, Math.floor(capMs / 1000));
  // One retry of a renewal must fit before the deadline.
  const leftMs = resetByMs(0, leaseMs) - RESET_AFTER_DEADLINE_MS - leaseMs / 3;
  if (leftMs >= leaseMs / 6 && timeoutS >= 1) return { kind: 'fits', timeoutS };
  return { kind: 'unfit', why: `a leader_ttl of ${leaseMs / 1000} s is too short for a watchdog; 3 s is enough` };
}
