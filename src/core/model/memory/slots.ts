import type { Slot } from '../local-postgres.ts';
import type { Lsn, WalPosition } from '../lsn.ts';

/** Slot state that is kept between cycles. Times are on the boot clock. */
export interface SlotMemory {
  /** undefined unless this member is the leader. */
  readonly membersSeen: MemberSlotsSeen | undefined;
  /** When slots were last created, dropped or advanced. A failed step is not retried immediately. */
  readonly triedMs: number;
  /** When logical slots were last created or advanced. */
  readonly tendedMs: number;
  /** Since when logical slots have been waiting to be copied from the leader; undefined if none is waiting. */
  readonly copyWantedMs: number | undefined;
  /** Since when the copy has waited only for this member to leave /sync. */
  readonly copyTurnMs?: number | undefined;
  /** The number of recent copy attempts. Each one increases the delay before the next. */
  readonly copies: number;
  readonly copyHoldOffMs: number;
  /**
   * The permanent slots are copies: this member was a replica with `use_slots` on, and has not been leader or primary
   * since.
   */
  readonly hasCopies: boolean;
  /** The slots of a server that this agent took over are in `ignore_slots`. */
  readonly hasKeptExisting: boolean;
  /** The conflicts that were last reported. */
  readonly clashesReported: string;
  /** The readiness of a standby's copied slots; undefined if it has none. */
  readonly readiness: SlotReadiness | undefined;
  /** The carried slots while slots were last managed. A standby drops its copies if `use_slots` is turned off. */
  readonly carriedCopies?: readonly string[];
  /** On a primary: the logical slots that make no progress. */
  readonly stalls?: SlotStalls | undefined;
  /** As last seen on this member as a standby: all its slots, and its copies of slots that were dropped on the primary. */
  readonly promotedWith?: readonly string[];
  readonly staleCopies?: readonly Slot[];
  /** Where the WAL ended at this member's last crash as the primary. It outlasts a rewind. */
  readonly crashEnd?: WalPosition | undefined;
}

export const NO_SLOT_MEMORY: SlotMemory = {
  membersSeen: undefined,
  triedMs: 0,
  tendedMs: 0,
  copyWantedMs: undefined,
  copies: 0,
  copyHoldOffMs: 0,
  hasCopies: false,
  hasKeptExisting: false,
  clashesReported: '',
  readiness: undefined,
};

/** When the leader last saw each member whose slot it keeps, by slot name. Valid for one term. */
export interface MemberSlotsSeen {
  readonly term: number;
  readonly atMs: Readonly<Record<string, number>>;
}

/**
 * Whether a standby's copied logical slots are usable. A copy can be decoded from only if the leader has retained the
 * catalog rows that it needs from the start. The slot file does not show that.
 */
export interface SlotReadiness {
  /** A new term or a server restart resets the state. */
  readonly term: number;
  readonly startedAt: string;
  /** By slot: the `catalog_xmin` of the leader's slot when the leader was first seen to retain rows for this standby. */
  readonly floors: Readonly<Record<string, number>>;
  /** Usable after a failover. */
  readonly ready: readonly string[];
  /** Not known to be usable. */
  readonly unready: readonly string[];
}

/** Since when a slot has had WAL to read, without its consumer confirming any. */
export interface SlotStall {
  readonly lsn: Lsn;
  readonly sinceMs: number;
  /** The primary's position at that time. */
  readonly flushLsn: Lsn;
}

export type SlotStalls = ReadonlyMap<string, SlotStall>;
