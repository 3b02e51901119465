// Decides what a restore leaves out with the objects that --exclude-object names. Pure.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { ifAny } from '../../import/lists.ts';
import { type ArchiveEntry, type Entries, except, withDependents } from '../../import/load/archive.ts';
import { belongingTo, familyOf } from '../table/entries.ts';
import { type Check, commentsOn, declarationOf } from './checks.ts';
import { excludablesIn, fullName, isAddition, objectsNamed, optionFor } from './names.ts';

export interface Exclusions {
  readonly entries: Entries;
  readonly checks: readonly Check[];
  readonly notes: readonly string[];
}

const OPTIONS_MAX = 20;
const FOLLOWS = /^((MATERIALIZED )?VIEW|FK CONSTRAINT|PUBLICATION TABLE)$/;

function isRelation({ type }: ArchiveEntry): boolean {
  return /^((FOREIGN )?TABLE|(MATERIALIZED )?VIEW)$/.test(type);
}

/** The pairs of a partition's index or key and its parent's. An attachment has the name of the former. */
export function attachedIndexes(entries: Entries): readonly Record<'child' | 'parent', ArchiveEntry>[] {
  const indexes = new Map(entries.filter(({ type }) => /^(INDEX|CONSTRAINT)$/.test(type)).map((it) => [it.id, it]));
  return entries.flatMap(({ type, schema, name, needs }) => {
    const pair = type === 'INDEX ATTACH' ? needs.flatMap((id) => indexes.get(id) ?? []) : [];
    const child = pair.find((it) => it.schema === schema && ` ${it.name}`.endsWith(` ${name}`));
    const parent = pair.find((it) => it !== child);
    return child === undefined || parent === undefined ? [] : { child, parent };
  });
}

/** The `chosen` entries with their parts, and with the views and foreign keys that refer to them. */
export function takenAlong(entries: Entries, chosen: Entries): Entries {
  const partitions = new Set(entries.flatMap(({ type, needs }) => (type === 'TABLE ATTACH' ? needs : [])));
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const attached = attachedIndexes(entries);
  let gone = chosen;
  for (let count = 0; gone.length > count;) {
    count = gone.length;
    // An inheriting child has rows of its own, so it must be named.
    const family = familyOf(entries, gone.filter(isRelation)).filter(({ id }) => partitions.has(id));
    const parts = belongingTo(entries, [...gone.filter(isRelation), ...family]);
    gone = withDependents(entries, [...gone, ...parts], (entry) => isAddition(entry) || FOLLOWS.test(entry.type));
    // If a view is part of a cycle, its query is an entry of its own.
    const views = gone.flatMap(({ type, name, needs }) =>
      needs
        .flatMap((id) => (type === 'RULE' ? (byId.get(id) ?? []) : []))
        .filter((view) => name === `${view.name} _RETURN`),
    );
    const known = new Set(gone);
    const children = attached.flatMap(({ child, parent }) => (known.has(parent) ? child : []));
    gone = [...new Set([...gone, ...views, ...children])];
  }
  return gone;
}

/** Throws Refusal if any of the entries that are `kept` needs one that is `gone`. Leaving those out too is the user's choice. */
export function assertIndependent(entries: Entries, kept: Entries, gone: Entries): void {
  const ids = new Set(gone.map(({ id }) => id));
  const dependents = kept.filter(({ needs }) => needs.some((id) => ids.has(id)));
  if (dependents.length === 0) return;
  const blocked = new Set(dependents);
  const needed = new Set(dependents.flatMap(({ needs }) => needs));
  const objects = excludablesIn(entries).filter(({ check }) => check === undefined);
  const options = objects.filter(({ entry }) => blocked.has(entry)).map(optionFor);
  if (options.length === 0) return;
  const causes = objects.filter(({ entry }) => ids.has(entry.id) && needed.has(entry.id)).map(fullName);
  const [cause = 'an extension'] = ifAny(causes, (names) => names);
  const more = options.length > OPTIONS_MAX ? `, and ${options.length - OPTIONS_MAX} more` : '';
  const detail = `other objects need what is left out (${cause}); to restore without them, add ${options.slice(0, OPTIONS_MAX).join(' ')}${more}`;
  throw new Refusal(DUMP_ERRORS.restoreFailed({ detail }));
}

/** Throws Refusal if a name does not match exactly one object, or if another object would have to be left out too. */
export function exclusionsOf(entries: Entries, names: readonly string[]): Exclusions {
  if (names.length === 0) return { entries: [], checks: [], notes: [] };
  const objects = excludablesIn(entries);
  const chosen = names.map((name) => {
    const [object, ...others] = objectsNamed(objects, name);
    if (object !== undefined && others.length === 0) return declarationOf(objects, object);
    const reason =
      object === undefined
        ? 'the dump has no such object that can be left out'
        : `it can mean ${[object, ...others].map(fullName).join(' or ')}`;
    throw new Refusal(DUMP_ERRORS.notExcludable({ name, reason }));
  });
  const checks = chosen.flatMap(({ entry, check }) => (check === undefined ? [] : { entry, name: check }));
  const gone = takenAlong(
    entries,
    chosen.flatMap(({ entry, check }) => (check === undefined ? entry : [])),
  );
  assertIndependent(entries, except(entries, gone), gone);
  const goneSet = new Set(gone);
  const listed = new Set(chosen);
  const along = objects.filter((it) => goneSet.has(it.entry) && it.check === undefined && !listed.has(it));
  return {
    entries: [...gone, ...checks.flatMap((check) => commentsOn(entries, check))],
    checks,
    notes: [
      `left out as asked: ${[...listed].map(fullName).join(', ')}`,
      ...ifAny(along.map(fullName), (list) => `left out with them: ${list}`),
    ],
  };
}
