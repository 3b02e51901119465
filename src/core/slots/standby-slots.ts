import { slotNameOf } from '../basics/slot-name.ts';
import { parseSyncNames } from '../sync/sync-names.ts';

/**
 * The slots for `synchronized_standby_slots`. They follow `synchronous_standby_names` in the same reload, so they change in the
 * same safe order, and commits wait for nothing more. A listed slot that does not exist would stop every failover slot's consumer.
 */
export function standbySlotsFor(syncNames: string, existing: readonly string[]): readonly string[] {
  const wanted = new Set(parseSyncNames(syncNames).names.map(slotNameOf));
  return existing.filter((name) => wanted.has(name)).toSorted();
}
