import type { KeyTree } from '../settings/known-keys.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';

export const UNKNOWN_KEY = 'is an unknown key and has no effect';

/** Suggests a fix for an unknown key: a similar key in the same section, or the same key in a subsection or elsewhere in `root`. */
export function suggestedKey(path: readonly string[], siblings: KeyTree, root: KeyTree): string | undefined {
  const key = path.at(-1) ?? '';
  const near = nearestName(key, Object.keys(siblings));
  if (near !== undefined) return `did you mean ${near}?`;
  // The names in `kornak.admin`, such as pgbackrest, mean something else in Patroni's sections.
  const fits = (place: string): boolean => path[0] === 'kornak' || !/(^|\.)kornak\.admin(\.|$)/.test(place);
  const elsewhere = [...placesOf(key, siblings, path.slice(0, -1)), ...placesOf(key, root, [])].find(fits);
  return elsewhere === undefined ? undefined : `it belongs at ${elsewhere}`;
}

/** The paths of the known keys with exactly this name. */
function placesOf(key: string, tree: KeyTree, path: readonly string[]): readonly string[] {
  const below = Object.entries(tree).flatMap(([name, { inner = {} }]) => placesOf(key, inner, [...path, name]));
  return path.length > 0 && Object.hasOwn(tree, key) ? [[...path, key].join('.'), ...below] : below;
}
