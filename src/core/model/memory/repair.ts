import type { Problem } from '../../../errors/problem.ts';
import type { Bypass, Detour, Healing, Reclone, Recorded } from '../healing.ts';
import type { Lsn } from '../lsn.ts';

/** A running standby has asked for its turn to be cloned. */
export interface CloneTurn {
  readonly askedMs: number;
  /** The member that goes first, and its last sign of progress. */
  readonly first:
    | { readonly name: string; readonly state: string; readonly advancedMs: number; readonly hasBegun: boolean }
    | undefined;
  /** In strict mode: the other replicas that publish `nosync`, and since when. */
  readonly nosync: readonly { readonly name: string; readonly sinceMs: number }[];
}

/** Creating and repairing the data directory: bootstrap, clone, crash recovery and rewind. */
export interface RepairMemory {
  /** The id of a running `kornakctl bootstrap` request, which is answered when the bootstrap ends. */
  readonly bootstrapRequest: number | undefined;
  /** This agent's bootstrap failed and must be cleaned up. */
  readonly bootstrapFailed: boolean;
  /** The server that this agent's bootstrap left running, and when the bootstrap ended. */
  readonly bootstrapServer: { readonly pid: number; readonly sinceMs: number } | undefined;
  /** Tries in the current repair. After a bounded number it moves on to the next method. */
  readonly rewindTries: number;
  /** Consecutive rewinds that failed before pg_rewind could start. */
  readonly unstartedRewinds: number;
  /** Completed clones since this member last streamed. */
  readonly unprovenClones: number;
  readonly cloneTries: number;
  readonly crashRecovered: boolean;
  /** How often crash recovery of the current data has failed, and the last error. */
  readonly crashRecoveryFailure: { readonly tries: number; readonly problem: Problem } | undefined;
  /** Since when this member has been waiting for its slot on the leader before it clones. */
  readonly cloneWantedMs: number | undefined;
  /** The repair in progress; undefined if this member is replicating or is the leader. */
  readonly healing: Healing | undefined;
  readonly reclone: Reclone | undefined;
  readonly cloneTurn: CloneTurn | undefined;
  /** The replay position at which PostgreSQL was last restarted to fetch damaged WAL again. */
  readonly refetchedLsn: Lsn | undefined;
  /** Since this member last streamed, PostgreSQL has been restarted to load its WAL receiver. */
  readonly restartedForLibrary: boolean;
  readonly detour: Detour | undefined;
  readonly bypass: Bypass | undefined;
  /** The divergence record of the current repair, written before any data is discarded. */
  readonly recorded: Recorded | undefined;
  /** Why the last attempt to move the data directory aside failed. */
  readonly asideRefused: string | undefined;
}

export const INITIAL_REPAIR_MEMORY: RepairMemory = {
  bootstrapRequest: undefined,
  bootstrapFailed: false,
  bootstrapServer: undefined,
  rewindTries: 0,
  unstartedRewinds: 0,
  unprovenClones: 0,
  cloneTries: 0,
  crashRecovered: false,
  crashRecoveryFailure: undefined,
  cloneWantedMs: undefined,
  healing: undefined,
  reclone: undefined,
  cloneTurn: undefined,
  refetchedLsn: undefined,
  restartedForLibrary: false,
  detour: undefined,
  bypass: undefined,
  recorded: undefined,
  asideRefused: undefined,
};
