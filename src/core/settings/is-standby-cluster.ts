import { isRecord } from '../basics/json-record.ts';
import type { SettingMap } from './read-settings.ts';

/** Whether the document configures a standby cluster. */
export function isStandbyCluster(document: SettingMap): boolean {
  const section = Object.hasOwn(document, 'standby_cluster') ? document['standby_cluster'] : undefined;
  return isRecord(section) && ['host', 'port', 'restore_command'].some((key) => Boolean(section[key]));
}
