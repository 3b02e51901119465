// The value of `synchronized_standby_slots`. It follows `synchronous_standby_names` in the same reload, so it changes in the same safe
// order, and commits wait for nothing more.
import { slotNameOf } from '../basics/slot-name.ts';
import type { StandbySlotsMode } from '../model/job.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import { overridesStandbySlots } from '../settings/slot-settings.ts';
import { parseSyncNames, STRICT_PLACEHOLDER } from '../sync/sync-names.ts';
import { carriesSlots } from './carried-slots.ts';

/** undefined: the parameter is left to the user. */
export function standbySlotsMode(config: DynamicConfig): StandbySlotsMode | undefined {
  if (overridesStandbySlots(config)) return 'override';
  return carriesSlots(config) ? 'default' : undefined;
}

/**
 * A listed slot that does not exist stops every failover slot's consumer. The default avoids that. With `override`, the user has asked
 * that consumers wait whenever commits do, so a missing slot is listed too, and the placeholder stands for a standby that has no name yet.
 */
export function standbySlotsFor(
  mode: StandbySlotsMode,
  syncNames: string,
  existing: readonly string[],
): readonly string[] {
  const wanted = [...new Set(parseSyncNames(syncNames).names.map(slotNameOf))].toSorted();
  if (mode === 'default') return wanted.filter((name) => existing.includes(name));
  return wanted.length === 0 && syncNames !== '' ? [STRICT_PLACEHOLDER] : wanted;
}
