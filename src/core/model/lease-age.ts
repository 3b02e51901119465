import type { LeaseAge, Rearm } from './leader-signs.ts';
import { renewalTry } from './renewal-try.ts';

/** etcd reports the remaining time in whole seconds, rounded down. */
export const LEASE_ROUNDING_MS = 1_000;
/** How late a renewal may be. */
const RENEWAL_LATE_MS = 250;
/** If two answers are further apart, the lease may have been renewed and have aged again between them. */
const GAP_MS_MAX = 500;

export interface LeaseAnswerSeen {
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly grantedMs: number;
  readonly remainingMs: number;
  /** When the first of the unanswered requests directly before this one was sent. */
  readonly outageSinceMs?: number | undefined;
}

export interface LeaseAgeSeen extends LeaseAge {
  readonly answeredMs: number;
}

/**
 * Updates the age of the last renewal with one more answer. A single answer has a resolution of one second. Consecutive answers are
 * more precise, because the age only grows until a renewal resets it to under a second, which the next answer shows.
 */
export function leaseAgeAfter(before: LeaseAgeSeen | undefined, answer: LeaseAnswerSeen): LeaseAgeSeen {
  const { askedMs, answeredMs, grantedMs, remainingMs } = answer;
  const reportedAgeMs = Math.max(0, grantedMs - remainingMs - LEASE_ROUNDING_MS);
  const isUnbroken =
    before !== undefined &&
    before.minAgeMs >= LEASE_ROUNDING_MS &&
    reportedAgeMs > 0 &&
    askedMs - before.answeredMs <= GAP_MS_MAX;
  const grown = isUnbroken ? before.minAgeMs + Math.max(0, askedMs - before.answeredMs) : 0;
  return { askedMs, answeredMs, minAgeMs: Math.max(reportedAgeMs, grown), rearm: rearmAfter(before, answer) };
}

/** A new etcd leader resets each lease to its TTL plus an election timeout. After a renewal, etcd reports less than the full TTL. */
function rearmAfter(before: LeaseAgeSeen | undefined, answer: LeaseAnswerSeen): Rearm | undefined {
  const { askedMs, answeredMs, grantedMs, remainingMs, outageSinceMs } = answer;
  const last = before?.rearm;
  if (remainingMs < grantedMs) return last && { endedMs: answeredMs, ...last };
  const isUnbroken = before !== undefined && askedMs - before.answeredMs <= GAP_MS_MAX;
  return (isUnbroken ? standingRearm(before) : undefined) ?? { grantedMs, sinceMs: answeredMs, outageSinceMs };
}

/** The reset caused by an etcd election, if the last answer still showed it. */
export function standingRearm(lease: LeaseAge | undefined): Rearm | undefined {
  return lease?.rearm?.endedMs === undefined ? lease?.rearm : undefined;
}

/** How much older the lease must get until a live leader would have renewed it. Zero or less once it is overdue. */
export function untilOverdueMs({ minAgeMs }: LeaseAge, renewMs: number): number {
  return renewMs + RENEWAL_LATE_MS - minAgeMs;
}

/** The time from which a reset that still stands shows that the leader is not renewing its lease. */
export function rearmOverdueMs({ grantedMs, sinceMs, outageSinceMs = sinceMs }: Rearm, renewMs: number): number {
  // A leader whose renewal failed during the etcd election has retried by then.
  const { requestMs, pauseMs } = renewalTry(grantedMs);
  // After a transfer of etcd's leadership no renewal has failed, and the next one may not be due yet.
  return Math.max(sinceMs + requestMs + pauseMs, outageSinceMs + renewMs + RENEWAL_LATE_MS);
}
