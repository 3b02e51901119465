import { isRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type Finding, finding, type FindingDetails, type Location, type Path, pathKey } from '../finding.ts';

/** All files and the environment merged, before decoding, with the position of each value. */
export interface ConfigDocument {
  readonly map: SettingMap;
  readonly places: ReadonlyMap<string, Location>;
  /** The keys of `postgresql` that were written as file names, such as `pg_hba.conf`. `map` has them under their correct names. */
  readonly misspelledFiles?: readonly string[];
}

export const EMPTY_DOCUMENT: ConfigDocument = { map: {}, places: new Map() };

export function overlay(below: ConfigDocument, above: ConfigDocument): ConfigDocument {
  return { map: mergePatch(below.map, above.map).value, places: new Map([...below.places, ...above.places]) };
}

/** The position of the value, or of the nearest map that contains it. */
export function locate(document: ConfigDocument, path: Path): Location | undefined {
  for (let length = path.length; length > 0; length -= 1) {
    const place = document.places.get(pathKey(path.slice(0, length)));
    if (place !== undefined) return place;
  }
  return undefined;
}

export function valueAt(document: ConfigDocument, path: Path): unknown {
  let value: unknown = document.map;
  for (const key of path) {
    if (Array.isArray(value)) value = value[Number(key)];
    else value = isRecord(value) && Object.hasOwn(value, key) ? value[key] : undefined;
  }
  return value;
}

/** The map at a path; empty where there is none. */
export function mapAt(document: ConfigDocument, path: Path): SettingMap {
  const value = valueAt(document, path);
  return isRecord(value) ? value : {};
}

/** A finding about the value at a path, with that value and its place. */
export function findingAt(document: ConfigDocument, details: Omit<FindingDetails, 'value' | 'location'>): Finding {
  return finding({ ...details, value: valueAt(document, details.path), location: locate(document, details.path) });
}
