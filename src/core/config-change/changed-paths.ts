import { compactJson, contentEquals } from '../layout/compact-json.ts';
import { isRecord } from '../basics/json-record.ts';
import type { SettingMap } from '../settings/read-settings.ts';

/** The dotted paths at which two configurations differ, down to single parameters. Values are omitted because they may be secrets. */
export function changedPaths(before: SettingMap, after: SettingMap, depth = 3): readonly string[] {
  return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap((key) => {
    const was = before[key] === undefined ? {} : before[key];
    const is = after[key] === undefined ? {} : after[key];
    if (depth > 1 && isRecord(was) && isRecord(is))
      return changedPaths(was, is, depth - 1).map((path) => `${key}.${path}`);
    return contentEquals(compactJson(was), compactJson(is)) ? [] : [key];
  });
}
