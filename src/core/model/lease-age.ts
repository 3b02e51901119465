import type { LeaseAge, Rearm } from './leader-signs.ts';

/** etcd reports the remaining time in whole seconds, rounded down. */
export const LEASE_ROUNDING_MS = 1_000;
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
