import type { KeyTree } from '../settings/known-keys.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';

export const UNKNOWN_KEY = 'is an unknown key and has no effect';

/** Suggests a fix for an unknown key: a similar key in the same section, or the same key in a subsection or elsewhere in `root`. */
export function suggestedKey(path: readonly string[], siblings: KeyTree, root: KeyTree): string | undefined {
  const key = path.at(-1) ?? '';
  const near = nearestName(key, Object.keys(siblings));
  if (near !== undefined) return `did you mean ${near}?`;
  const elsewhere = placeOf(key, siblings, path.slice(0, -1)) ?? placeOf(key, root, []);
  return elsewhere === undefined ? undefined : `it belongs at ${elsewhere}`;
}

/** The path of a known key with exactly this name. */
function placeOf(key: string, tree: KeyTree, path: readonly string[]): string | undefined {
  if (path.length > 0 && Object.hasOwn(tree, key)) return [...path, key].join('.');
  for (const [name, { inner }] of Object.entries(tree)) {
    const found = inner === undefined ? undefined : placeOf(key, inner, [...path, name]);
    if (found !== undefined) return found;
  }
  return undefined;
}
