import type { SettingMap } from '../../core/settings/read-settings.ts';
import { postgresqlKeys } from '../sections/postgresql.ts';

/** Keys of `postgresql` that decide whether PostgreSQL starts, or must change together with those. */
const OF_SERVER = postgresqlKeys(({ isTried }) => isTried === true);

/** Selects those keys from a `postgresql` section. They are tested first, and applied together or not at all. */
export function serverLayer(section: SettingMap): SettingMap {
  return Object.fromEntries(Object.entries(section).filter(([key]) => OF_SERVER.includes(key)));
}

/**
 * Replaces those keys with the ones in `layer`. Its other keys are ignored, because it may come from a file that PostgreSQL's account
 * can replace.
 */
export function withServerLayer(section: SettingMap, layer: SettingMap): SettingMap {
  return {
    ...Object.fromEntries(Object.entries(section).filter(([key]) => !OF_SERVER.includes(key))),
    ...serverLayer(layer),
  };
}
