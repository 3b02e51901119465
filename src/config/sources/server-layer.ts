import type { SettingMap } from '../../core/settings/read-settings.ts';
import { postgresqlKeys } from '../sections/postgresql.ts';

/** Keys of `postgresql` that decide whether PostgreSQL starts, or must change together with those. */
const OF_SERVER = postgresqlKeys(({ isTried }) => isTried === true);

/** Those keys of a section `postgresql`: they are tried before they count, and count together or not at all. */
export function serverLayer(section: SettingMap): SettingMap {
  return Object.fromEntries(Object.entries(section).filter(([key]) => OF_SERVER.includes(key)));
}

/** The section with that layer in place of its own. Nothing else comes in by it: it may be from a file that PostgreSQL's account can replace. */
export function withServerLayer(section: SettingMap, layer: SettingMap): SettingMap {
  return {
    ...Object.fromEntries(Object.entries(section).filter(([key]) => !OF_SERVER.includes(key))),
    ...serverLayer(layer),
  };
}
