import { isRecord } from '../basics/json-record.ts';
import type { SettingMap } from './read-settings.ts';

interface Patched {
  readonly value: SettingMap;
  readonly changed: boolean;
}

function sameText(a: unknown, b: unknown): boolean {
  const text = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
  return text(a) === text(b);
}

/**
 * Merges `patch` into `target`, for `PATCH /config` and for configuration layers. null deletes a key, maps are merged and lists are
 * replaced. A value is unchanged if only its type differs ('5' and 5).
 */
export function mergePatch(target: SettingMap, patch: SettingMap): Patched {
  const merged = new Map(Object.entries(target));
  let changed = false;
  for (const [key, value] of Object.entries(patch)) {
    const old = merged.get(key);
    if (value === null) {
      changed = merged.delete(key) || changed;
    } else if (isRecord(old) && isRecord(value)) {
      const inner = mergePatch(old, value);
      merged.set(key, inner.value);
      changed ||= inner.changed;
    } else if (!merged.has(key) || !sameText(old, value)) {
      merged.set(key, value);
      changed = true;
    }
  }
  return { value: Object.fromEntries(merged), changed };
}
