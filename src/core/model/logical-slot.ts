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
