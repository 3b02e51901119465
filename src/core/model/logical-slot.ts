import type { Lsn } from './lsn.ts';

export interface LogicalSlot {
  readonly name: string;
  readonly database: string;
  readonly plugin: string;
}

/** Advances a logical slot to `to`, or creates it if `to` is undefined. */
export interface LogicalSlotWork extends LogicalSlot {
  readonly to: Lsn | undefined;
}

/** A slot to copy. `isThere`: an unusable copy exists, and is worth replacing only with one whose WAL this member has. */
export interface LogicalSlotCopy extends LogicalSlot {
  readonly isThere: boolean;
}

/** Whether a subscriber created this slot for the first copy of a table. PostgreSQL names it pg_SUBSCRIPTION_sync_TABLE_SYSTEMID. */
export function isTableSyncSlot(name: string): boolean {
  return /^pg_\d+_sync_\d+_\d+$/.test(name);
}

/** What a member publishes about its logical slots. Empty lists are left out. */
export interface SlotReport {
  /** On a primary: the slots that replicas should have a copy of, and the others. */
  readonly carried?: readonly string[] | undefined;
  readonly uncarried?: readonly string[] | undefined;
  /** On a standby: the copies that are usable after a promotion, and those that may lack catalog rows. */
  readonly ready?: readonly string[] | undefined;
  readonly unproven?: readonly string[] | undefined;
  /** On a standby: the slots that it is about to load, or is loading, with a restart. */
  readonly loading?: readonly string[] | undefined;
}
