// Flat lists of the declared settings, from which defaults, environment variables and the reference are derived.
import { DYNAMIC_SECTION, withAliases } from '../sections/dynamic.ts';
import { MEMBER_FILE } from '../sections/member-file.ts';
import type { Path } from '../finding.ts';
import type { Effect, LocalInfo } from './declaration.ts';

export interface CatalogEntry extends LocalInfo {
  readonly path: Path;
  /** `path` joined with dots. */
  readonly name: string;
  readonly effect: Effect;
}

function leaves(section: LocalInfo, above: Path, inherited: Effect): readonly CatalogEntry[] {
  return withAliases(section).flatMap((info) => {
    const path = [...above, info.key];
    const effect = info.effect ?? inherited;
    return info.settings === undefined ? [{ ...info, path, name: path.join('.'), effect }] : leaves(info, path, effect);
  });
}

/** The settings of a member's file, without those below `bootstrap.dcs`. */
export const LOCAL_CATALOG = leaves(MEMBER_FILE, [], 'reload').filter(({ name }) => !name.startsWith('bootstrap.dcs.'));

/** The settings of /config, including the keys of `postgresql` that it may set for every member. */
export const DYNAMIC_CATALOG = leaves(DYNAMIC_SECTION, [], 'reload');

function defaultsOf(entries: readonly CatalogEntry[]): Readonly<Record<string, unknown>> {
  const isShown = (value: unknown): boolean => value !== undefined && !['{}', '[]'].includes(JSON.stringify(value));
  return Object.fromEntries(entries.flatMap((entry) => (isShown(entry.default) ? [[entry.name, entry.default]] : [])));
}

/** Defaults as users would write them, by dotted name. */
export const LOCAL_DEFAULTS = defaultsOf(LOCAL_CATALOG);
export const SHARED_DEFAULTS = defaultsOf(DYNAMIC_CATALOG.filter(({ name }) => !(name in LOCAL_DEFAULTS)));

/** Settings that the agent reads once, cut to two levels: `postgresql.bin_name` stands for all of its keys. */
export const READ_AT_START: readonly string[] = [
  ...new Set(
    LOCAL_CATALOG.filter(({ effect }) => effect === 'agent restart').map(({ path }) => path.slice(0, 2).join('.')),
  ),
];
