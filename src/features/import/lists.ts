import { namesText } from '../../core/basics/first-few.ts';

/** One item about all the names, or none if there are no names. */
export function ifAny<T>(names: readonly string[], describe: (names: string) => T): readonly T[] {
  return names.length === 0 ? [] : [describe(namesText(names))];
}

export function chunksOf<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

export function groupedBy<T>(items: readonly T[], keyOf: (item: T) => string): ReadonlyMap<string, readonly T[]> {
  const groups = new Map<string, T[]>(items.map((item) => [keyOf(item), []]));
  for (const item of items) groups.get(keyOf(item))?.push(item);
  return groups;
}
