// Reads and changes nested settings by their path. A key may contain dots, as the names of parameters do.
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';

export type Path = readonly string[];

export function valueAt(map: JsonRecord, path: Path): unknown {
  return path.reduce<unknown>((value, key) => (isRecord(value) ? value[key] : undefined), map);
}

/** Empty if there is no map at the path. */
export function mapAt(map: JsonRecord, path: Path): JsonRecord {
  const value = valueAt(map, path);
  return isRecord(value) ? value : {};
}

export function withValue(map: JsonRecord, [key = '', ...rest]: Path, value: unknown): JsonRecord {
  return { ...map, [key]: rest.length === 0 ? value : withValue(mapAt(map, [key]), rest, value) };
}

export function withoutPaths(map: JsonRecord, paths: readonly Path[]): JsonRecord {
  const entries = Object.entries(map).flatMap(([key, value]) => {
    const below = paths.filter(([first]) => first === key).map((path) => path.slice(1));
    if (below.some((path) => path.length === 0)) return [];
    return [[key, isRecord(value) ? withoutPaths(value, below) : value] as const];
  });
  return Object.fromEntries(entries);
}

/** A list counts as one value. */
export function leafPaths(value: unknown, path: Path = []): readonly Path[] {
  return isRecord(value) ? Object.entries(value).flatMap(([key, inner]) => leafPaths(inner, [...path, key])) : [path];
}

/** For paths whose keys have no dots. */
export function pathsOf(...dotted: readonly string[]): readonly Path[] {
  return dotted.map((path) => path.split('.'));
}

export function withoutEmpty(map: JsonRecord): JsonRecord {
  const entries = Object.entries(map).map(
    ([key, value]) => [key, isRecord(value) ? withoutEmpty(value) : value] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => !['""', '[]', '{}'].includes(JSON.stringify(value ?? ''))));
}
