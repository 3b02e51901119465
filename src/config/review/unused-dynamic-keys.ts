import { NAMED_MAX } from '../../core/basics/first-few.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { maskedKey } from '../../core/settings/mask.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { overridesStandbySlots, SLOT_SETTINGS } from '../../core/settings/slot-settings.ts';
import { DYNAMIC_KEYS, type KeyTree, LOCAL_ONLY } from '../settings/known-keys.ts';
import { looksLikeSecurity, UNKNOWN_SECURITY_KEY } from './security-keys.ts';
import { suggestedKey, UNKNOWN_KEY } from './suggested-key.ts';

const SHOWN_KEY_LENGTH_MAX = 80;

/**
 * One line for each key of a dynamic configuration that has no effect, with a suggestion. After the first few, only a count. Values are
 * omitted, because one may be a password under a misspelled key. As in Patroni, such keys stay in /config.
 */
export function unusedDynamicKeys(document: unknown): readonly string[] {
  const unused = isRecord(document) ? [...lackingPrerequisite(document), ...unusedIn(document, DYNAMIC_KEYS, [])] : [];
  const more = unused.length - NAMED_MAX;
  // Compute suggestions only for the lines that are shown. For thousands of keys it would take seconds.
  const lines = unused.slice(0, NAMED_MAX).map((format) => format());
  return more > 0 ? [...lines, `and ${more} more keys that have no effect`] : lines;
}

/** A standby cluster is never synchronous, but keeps the setting for its promotion. */
function lackingPrerequisite(document: SettingMap): readonly (() => string)[] {
  const { config } = decodeDynamicConfig({ ...document, standby_cluster: null });
  if (!config.managesStandbySlots || overridesStandbySlots(config)) return [];
  const reason = 'has no effect without synchronous_mode and postgresql.use_slots';
  return [() => line([SLOT_SETTINGS.managesStandbySlots.key], reason, undefined)];
}

function unusedIn(map: SettingMap, tree: KeyTree, path: readonly string[]): readonly (() => string)[] {
  return Object.entries(map).flatMap(([key, value]) => {
    if (value === null) return [];
    const known = Object.hasOwn(tree, key) ? tree[key] : undefined;
    const below = [...path, key];
    if (known === undefined) return unknownAt(below, value, tree);
    return known.inner !== undefined && isRecord(value) ? unusedIn(value, known.inner, below) : [];
  });
}

function unknownAt(path: readonly string[], value: unknown, siblings: KeyTree): readonly (() => string)[] {
  const key = path.at(-1) ?? '';
  const isOfPostgresql = path.length === 2 && path[0] === 'postgresql';
  if (isOfPostgresql && LOCAL_ONLY.includes(key))
    return [() => line(path, "has no effect in /config; set it in each member's file", undefined)];
  const isMethod = isOfPostgresql && isRecord(value) && Object.hasOwn(value, 'command');
  const reason = looksLikeSecurity(key, value) ? UNKNOWN_SECURITY_KEY : UNKNOWN_KEY;
  return isMethod ? [] : [() => line(path, reason, suggestedKey(path, siblings, DYNAMIC_KEYS))];
}

function line(path: readonly string[], reason: string, hint: string | undefined): string {
  const shown = path.map(maskedKey).join('.').replaceAll(/\p{C}/gu, '?').slice(0, SHOWN_KEY_LENGTH_MAX);
  return [`${shown}: ${reason}`, ...(hint === undefined ? [] : [hint])].join('; ');
}
