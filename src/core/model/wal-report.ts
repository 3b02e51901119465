import type { Lsn, WalPosition } from './lsn.ts';

/** How far the WAL on disk can be read. */
export interface ReadableWal extends WalPosition {
  /** Where the first unreadable record would end, according to its length field. Equal to `lsn` if no record begins there. */
  readonly nextEndLsn?: Lsn | undefined;
}

export const WAL_STATES = ['unverified', 'unreadable', 'incomplete', 'lost', 'ahead', 'held'] as const;
export type WalState = (typeof WAL_STATES)[number];

/** What a member publishes while its WAL is damaged or in doubt. */
export interface WalReport {
  readonly state: WalState;
  /** The end of its readable WAL, if known. */
  readonly end?: WalPosition | undefined;
}

/** Why a member in each state does not lead. `unverified` is routine: a restarted member compares its WAL before it votes. */
export const WAL_PROBLEMS: Readonly<Record<WalState, string | undefined>> = {
  unverified: undefined,
  unreadable: 'it cannot read WAL that it has received',
  incomplete: 'it lacks WAL that the synchronous standbys had confirmed',
  lost: 'it cannot read WAL that it had flushed as the primary',
  ahead: 'it has replayed WAL that its primary lost',
  held: 'it has WAL that the leader should have had',
};
