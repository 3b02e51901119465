// Translates a server's synchronous_standby_names. A copy would make commits hang, because each standby gets its member's name.
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { isSameName, parseSyncNames } from '../../core/sync/sync-names.ts';

/**
 * The dynamic settings that replace `text`, or undefined if it can be copied. That is so if it matches any name, or names only
 * `otherReceivers`, such as pg_receivewal, which no agent renames.
 */
export function synchronousSettings(text: string, otherReceivers: readonly string[]): SettingMap | undefined {
  const { names, count, method } = parseSyncNames(text);
  const standbys = names.filter((name) => !otherReceivers.some((other) => isSameName(other, name)));
  if (standbys.length === 0) return undefined;
  // Only members can be synchronous from now on.
  const nodes = Math.min(count, standbys.length);
  return { synchronous_mode: method === 'any' ? 'quorum' : true, ...(nodes > 1 && { synchronous_node_count: nodes }) };
}
