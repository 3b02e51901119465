import { type RenewalTry, renewalTry } from '../core/model/renewal-try.ts';

/** Time it takes from the decision to kill until no process of PostgreSQL works. */
const KILL_MS = 200;

/** Two time daemons may each slew their clock by a twelfth. */
const CLOCK_ERROR = 1 / 6;

/**
 * Boot-clock time past which PostgreSQL must not accept a write under this lease: counted from the sending of the request that
 * granted or renewed it, and early by what clocks may err and a kill takes.
 */
export function deadlineMs(sentAtMs: number, ttlMs: number): number {
  return sentAtMs + ttlMs - ttlMs * CLOCK_ERROR - KILL_MS;
}

/**
 * A loop that says nothing for so long hangs. On a starved machine a cycle takes seconds and is none the worse for it; PostgreSQL may
 * be silent for as long by default.
 */
const LOOP_SILENT_MS = 5_000;

export interface RenewalPace extends RenewalTry {
  /** From the sending of one renewal to the next. */
  readonly intervalMs: number;
  /** A verdict older than this says that the loop hangs. */
  readonly verdictAgeMaxMs: number;
}

export function renewalPace(ttlMs: number, isFrequent = false): RenewalPace {
  const verdictAgeMaxMs = Math.max((ttlMs * 2) / 3, LOOP_SILENT_MS);
  const { requestMs, pauseMs } = renewalTry(ttlMs, isFrequent);
  return { intervalMs: ttlMs / 3, requestMs, pauseMs, verdictAgeMaxMs };
}

/** After this long, the cause of failing renewals is no stock etcd election any more, and etcd may just be slow. */
const ELECTION_MS = 3_500;

/** The timeout for one request of a renewal. It grows when quick tries keep failing, but leaves room for more before the deadline. */
export function requestTimeoutMs(ttlMs: number, failingForMs: number, leftMs: number, isFrequent: boolean): number {
  const { requestMs } = renewalTry(ttlMs, isFrequent);
  const patientMs = failingForMs < ELECTION_MS ? 0 : Math.min(ttlMs / 6, leftMs / 3);
  return Math.min(Math.max(requestMs, patientMs), Math.max(1, leftMs));
}
