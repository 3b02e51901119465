import type { SettingMap } from '../../core/settings/read-settings.ts';

/** Keys of `postgresql` that decide whether the server starts, or go with those that do. */
const OF_SERVER =
  /^((parameters|pg_hba|pg_ident)(_primary|_replica|_standby_leader)?|recovery_conf|custom_conf|listen|connect_address)$/;

/** Those keys of a section `postgresql`: they are tried before they count, and count together or not at all. */
export function serverLayer(section: SettingMap): SettingMap {
  return Object.fromEntries(Object.entries(section).filter(([key]) => OF_SERVER.test(key)));
}

/** The section with that layer in place of its own. Nothing else comes in by it: it may be from a file that PostgreSQL's account can replace. */
export function withServerLayer(section: SettingMap, layer: SettingMap): SettingMap {
  return {
    ...Object.fromEntries(Object.entries(section).filter(([key]) => !OF_SERVER.test(key))),
    ...serverLayer(layer),
  };
}
