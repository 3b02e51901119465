// A whole configuration as it may be shown, and the way back for one that was read, changed and handed in again.
import { HIDDEN, masked } from './mask.ts';
import { isRecord } from '../model/json-record.ts';
import type { SettingMap } from './read-settings.ts';

/** Narrower than for a message: programs compare what they read with what they want. */
const SECRET_KEY =
  /(^|[_.-])((ssl)?pass(word|wd|phrase)?|secret|token|(api|access|secret|license)[-_]?key)$|^auth(orization)?$|passphrase_command$/i;
const DEPTH_MAX = 32;

type Change = (value: string | number, path: readonly string[]) => unknown;

export function withoutSecrets(document: SettingMap): SettingMap {
  return changedMap(document, [], shown);
}

/** Puts back what was hidden of `stored`. `unknown` names the places whose stars stand for nothing, or for one of several. */
export function withSecretsOf(
  stored: SettingMap,
  given: SettingMap,
): { readonly value: SettingMap; readonly unknown: readonly string[] } {
  const behind = new Map<string, Set<unknown>>();
  const places = new Set<string>();
  changedMap(stored, [], (value, path) => {
    const key = JSON.stringify([path, shown(value, path)]);
    if (shown(value, path) !== value) places.add(path.join('.'));
    return behind.set(key, (behind.get(key) ?? new Set()).add(value));
  });
  const unknown: string[] = [];
  const value = changedMap(given, [], (text, path) => {
    if (!places.has(path.join('.')) || !String(text).includes(HIDDEN)) return text;
    const [secret, other] = behind.get(JSON.stringify([path, text])) ?? [];
    if (secret === undefined || other !== undefined)
      unknown.push(`${path.join('.')}: ${HIDDEN} stands where a secret was; write it out`);
    return secret ?? text;
  });
  return { value, unknown };
}

function shown(value: string | number, path: readonly string[]): string | number {
  if (SECRET_KEY.test(path.at(-1) ?? '')) return HIDDEN;
  return typeof value === 'string' ? masked(value) : value;
}

function changedMap(map: SettingMap, path: readonly string[], change: Change, depth = 0): SettingMap {
  return Object.fromEntries(
    Object.entries(map).map(([key, value]) => [key, changedValue(value, [...path, key], change, depth + 1)]),
  );
}

/** Items of a list have the path of the list: they may have been moved. */
function changedValue(value: unknown, path: readonly string[], change: Change, depth: number): unknown {
  if (typeof value === 'string' || typeof value === 'number') return change(value, path);
  if (depth > DEPTH_MAX) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => changedValue(item, path, change, depth + 1));
  return isRecord(value) ? changedMap(value, path, change, depth) : value;
}
