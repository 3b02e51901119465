import { type RenewalTry, renewalTry } from '../../core/model/renewal-try.ts';

/** The time from the decision to kill until no PostgreSQL process runs. */
const KILL_MS = 200;

/** Two time daemons may each slew their clock by a twelfth. */
const CLOCK_ERROR = 1 / 6;

/**
 * The boot-clock time after which PostgreSQL must not accept writes under this lease. It counts from when the grant or renewal
 * request was sent, less the possible clock error and the time a kill takes.
 */
export function deadlineMs(sentAtMs: number, ttlMs: number): number {
  return sentAtMs + ttlMs - ttlMs * CLOCK_ERROR - KILL_MS;
}

/**
 * A loop that makes no decision for this long is considered hung. On an overloaded machine a healthy cycle can take seconds, and by
 * default PostgreSQL may be unresponsive for the same time.
 */
const LOOP_SILENT_MS = 5_000;

export interface RenewalPace extends RenewalTry {
  /** The time between sending one renewal and sending the next. */
  readonly intervalMs: number;
  /** A verdict older than this means that the loop hangs. */
  readonly verdictAgeMaxMs: number;
}

export function renewalPace(ttlMs: number, isFrequent = false): RenewalPace {
  const verdictAgeMaxMs = Math.max((ttlMs * 2) / 3, LOOP_SILENT_MS);
  const { requestMs, pauseMs } = renewalTry(ttlMs, isFrequent);
  return { intervalMs: ttlMs / 3, requestMs, pauseMs, verdictAgeMaxMs };
}

/** An etcd election with default settings is over by now. If renewals still fail, etcd may just be slow. */
const ELECTION_MS = 3_500;

/** The timeout for one request of a renewal. It grows when quick tries keep failing, but leaves room for more before the deadline. */
export function requestTimeoutMs(ttlMs: number, failingForMs: number, leftMs: number, isFrequent: boolean): number {
  const { requestMs } = renewalTry(ttlMs, isFrequent);
  const patientMs = failingForMs < ELECTION_MS ? 0 : Math.min(ttlMs / 6, leftMs / 3);
  return Math.min(Math.max(requestMs, patientMs), Math.max(1, leftMs));
}
