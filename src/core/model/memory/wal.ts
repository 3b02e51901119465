import type { WalPosition } from '../lsn.ts';
import type { ReadableWal } from '../wal-report.ts';

/** Proof that a former primary went backwards. */
export interface WalLoss {
  readonly end: WalPosition;
  /** The highest position that it is known to have flushed. */
  readonly flushed: WalPosition;
}

/** Streaming from another standby during the election that follows `term`. */
export interface WalFetch {
  readonly term: number;
  readonly source: string | undefined;
  /** When `source` was chosen or given up. */
  readonly sinceMs: number;
  /** The members that sent nothing. */
  readonly failed: readonly string[];
}

/** What is known about the integrity of the local WAL. */
export interface WalMemory {
  /** The cluster that these facts describe. A major upgrade changes it, and starts again at timeline 1. */
  readonly walSystemId: string | undefined;
  /** The highest position at which this agent has seen the local server. */
  readonly flushed: WalPosition | undefined;
  /** The standbys that were streaming when this server last answered as a primary. */
  readonly lastStandbys: readonly string[];
  /** The WAL has been checked since the server last ran. */
  readonly isWalChecked: boolean;
  /** When the last check ended. */
  readonly walCheckedMs: number;
  /** The result of that check. `isRecovered`: crash recovery has since appended to the WAL. */
  readonly crashedWal: (ReadableWal & { readonly isRecovered?: true }) | undefined;
  /** When the last check failed. Unlike a result, this is kept after the recovery. */
  readonly walCheckFailedMs: number | undefined;
  /** The timeline that this member was writing before a check failed, until it serves or has caught up again. */
  readonly uncheckedTimeline: number | undefined;
  readonly walLoss: WalLoss | undefined;
  readonly walFetch: WalFetch | undefined;
  readonly unreadableSinceMs: number | undefined;
}

/** The check was tried since the server last ran, and gave no result. */
export function hasWalCheckFailed({ isWalChecked, walCheckFailedMs }: WalMemory): boolean {
  return isWalChecked && walCheckFailedMs !== undefined;
}

export const INITIAL_WAL_MEMORY: WalMemory = {
  walSystemId: undefined,
  flushed: undefined,
  lastStandbys: [],
  isWalChecked: false,
  walCheckedMs: 0,
  crashedWal: undefined,
  walCheckFailedMs: undefined,
  uncheckedTimeline: undefined,
  walLoss: undefined,
  walFetch: undefined,
  unreadableSinceMs: undefined,
};
