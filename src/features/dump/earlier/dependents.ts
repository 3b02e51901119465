// Decides which of the objects that were dropped with the tables return with them. Pure.
import { namesText } from '../../../core/basics/first-few.ts';
import { groupedBy, ifAny } from '../../import/lists.ts';
import type { Entries } from '../../import/load/archive.ts';
import { usageError } from '../../restore/request.ts';
import type { Dropped, DroppedObject } from './dropped.ts';

interface Facts extends Dropped {
  /** The tables with their partitions, indexes and sequences. */
  readonly own: ReadonlySet<string>;
  /** The names that the live database has. */
  readonly present: ReadonlySet<string>;
  readonly entries: Entries;
  readonly excluded: readonly string[];
}

export interface Dependents {
  /** Views, functions, places in publications and the like, with their parts. Creating them blocks nobody. */
  readonly standalone: readonly DroppedObject[];
  /** The triggers, rules, policies and defaults of live tables. */
  readonly attached: readonly DroppedObject[];
  /** All foreign keys between the tables and others, and those of them that return. */
  readonly crossing: readonly DroppedObject[];
  readonly keys: readonly DroppedObject[];
  /** Of all that return, without the parts of views. */
  readonly names: readonly string[];
  readonly notes: readonly string[];
}

type Kind = 'standalone' | 'part' | 'attached' | 'key' | 'lost' | 'other';

export const DEFAULT_VALUE = 'default value';
const ATTACHED = new Set(['trigger', 'rule', 'policy', DEFAULT_VALUE]);
/** They have values of their own, or their creation would scan other tables. */
const LOST = /^(table|foreign table|sequence|domain constraint)$/;

export function chooseDependents(facts: Facts): Dependents {
  const { objects, own, present, excluded } = facts;
  const kindOf = kindFinder(facts);
  const byObject = new Map(objects.map((it) => [it.object, it]));
  const isPresent = (it: DroppedObject): boolean => {
    if (own.has(it.object) || own.has(it.holder ?? '')) return false;
    // A view that was created again keeps the parts that it has now.
    return present.has(it.name) || present.has(byObject.get(it.holder ?? '')?.name ?? '');
  };
  const missing = objects.filter((it) => !isPresent(it));
  const named = missing.filter((it) => ['standalone', 'attached', 'key'].includes(kindOf(it)));
  const unknown = excluded.find((name) => !named.some((it) => it.name === name));
  if (unknown !== undefined)
    throw usageError(
      `--exclude-object "${unknown}" is not among the objects that would return: ${namesText(named.map(({ name }) => name)) || 'none'}`,
    );
  const lost = missing.filter((it) => kindOf(it) === 'lost');
  const blocked = blockedAmong(missing, facts, [...lost, ...named.filter(({ name }) => excluded.includes(name))]);
  const returning = (...kinds: readonly Kind[]): readonly DroppedObject[] =>
    missing.filter((it) => kinds.includes(kindOf(it)) && !blocked.has(it.object));
  const notes = [
    ...named.flatMap(({ object, name }) => {
      const cause = blocked.get(object);
      if (cause === undefined) return [];
      return cause === name ? `left out ${name}` : `left out ${name}, because ${cause} is missing`;
    }),
    ...ifAny(
      lost.map(({ name }) => name),
      (names) => `CASCADE also drops these, which were not restored: ${names}`,
    ),
    ...ifAny(
      objects.flatMap((it) => (isPresent(it) && ['standalone', 'key'].includes(kindOf(it)) ? it.name : [])),
      (names) => `these exist, and were not changed, so they do not use the restored tables: ${names}`,
    ),
  ];
  return {
    standalone: returning('standalone', 'part'),
    attached: returning('attached'),
    crossing: objects.filter((it) => kindOf(it) === 'key'),
    keys: returning('key'),
    names: returning('standalone', 'attached', 'key').map(({ name }) => name),
    notes,
  };
}

/** other: it comes with a table's own definition, or PostgreSQL creates it. */
function kindFinder({ objects, own, entries }: Facts): (it: DroppedObject) => Kind {
  const dropped = new Set(objects.map(({ object }) => object));
  const dumped = new Set(entries.map(({ object }) => object));
  const keyKind = ({ holder, referenced, isDerived, inheritedFrom }: DroppedObject): Kind => {
    if (own.has(holder ?? '') && own.has(referenced ?? '')) return 'other';
    return !isDerived || (inheritedFrom !== null && !dropped.has(inheritedFrom)) ? 'key' : 'other';
  };
  const partKind = ({ object, type }: DroppedObject, holder: string): Kind => {
    if (own.has(holder)) return 'other';
    if (dropped.has(holder)) return dumped.has(object) ? 'part' : 'other';
    return type === DEFAULT_VALUE || (ATTACHED.has(type) && dumped.has(object)) ? 'attached' : 'lost';
  };
  return (it) => {
    const { object, type, holder } = it;
    if (it.referenced !== null) return keyKind(it);
    if (own.has(object) || it.isDerived) return 'other';
    if (holder !== null) return partKind(it, holder);
    if (LOST.test(type)) return 'lost';
    return dumped.has(object) ? 'standalone' : 'other';
  };
}

/** The objects that cannot return, each with the name of what it lacks. A view goes with its query. */
function blockedAmong(
  missing: readonly DroppedObject[],
  { survivors, present, own }: Facts,
  leftOut: readonly DroppedObject[],
): ReadonlyMap<string, string> {
  const links = missing.flatMap(({ object, needs, holder, isQuery }) => [
    ...needs.map((needed) => ({ needed, object })),
    ...(isQuery && holder !== null ? [{ needed: object, object: holder }] : []),
  ]);
  const users = groupedBy(links, ({ needed }) => needed);
  const blocked = new Map([
    ...[...survivors].filter(([, name]) => !present.has(name)),
    ...leftOut.map(({ object, name }) => [object, name] as const),
  ]);
  for (const [needed, cause] of blocked)
    for (const { object } of users.get(needed) ?? [])
      if (!blocked.has(object) && !own.has(object)) blocked.set(object, cause);
  return blocked;
}

/** The entries of the objects, with their comments and grants, in the order of the archive. */
export function entriesOf(entries: Entries, objects: readonly DroppedObject[]): Entries {
  const wanted = new Set(objects.map(({ object }) => object));
  const ids = new Set(entries.flatMap(({ id, object }) => (wanted.has(object) ? id : [])));
  const isAddition = ({ type, needs }: Entries[number]): boolean =>
    /^(ACL|COMMENT|SECURITY LABEL)$/.test(type) && needs.some((id) => ids.has(id));
  return entries.filter((entry) => ids.has(entry.id) || isAddition(entry));
}
