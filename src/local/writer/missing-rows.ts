import { channel } from 'node:diagnostics_channel';

/** Carries the ids of each check that finds rows missing. Tests use it to tell a lost commit from other failures. */
export const MISSING_ROWS = channel('kornak:missing-rows');

/** The acknowledged ids that are not stored. Read `acknowledged` first, or a row that commits in between seems lost. */
export function missingRows<Id>(acknowledged: readonly Id[], stored: Iterable<Id>): readonly Id[] {
  const present = new Set(stored);
  const missing = acknowledged.filter((id) => !present.has(id));
  if (missing.length > 0) MISSING_ROWS.publish(missing);
  return missing;
}
