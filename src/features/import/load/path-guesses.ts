// Finds the added search paths that may give a function another meaning than it had. A dump does not say which path the sessions
// had that stored its values. Pure.
import { schemasIn } from '../adapt/settings-plan.ts';
import { groupedBy } from '../lists.ts';
import type { SourceObject } from '../source/exclusions.ts';
import { type Body, callFinder, mentionsOf, type Named } from './name-lookup.ts';

type Routine = SourceObject & Body;

interface Database {
  readonly routines: readonly Routine[];
  /** Those that compute stored values, such as a generated column or the keys of an index. */
  readonly storing: readonly Routine[];
  readonly names: readonly Named[];
  readonly searchPath: readonly string[];
}

/** `name` is the function's signature. */
export interface FixedPath extends SourceObject, Pick<Body, 'bareName'> {
  readonly path: string;
}

export interface AddedPaths {
  /** Those that the functions have while the rows load. */
  readonly loading: readonly FixedPath[];
  readonly lasting: readonly FixedPath[];
}

export interface Guess extends FixedPath {
  /** The names that it could find in more than one schema. */
  readonly ambiguous: readonly string[];
  /** The functions whose own, different path it would otherwise inherit. */
  readonly callers: readonly string[];
}

/** The schemas that have each name. Two names have the same `key` if the same schemas have them. */
function homesOf(names: readonly Named[]): ReadonlyMap<string, { schemas: ReadonlySet<string>; key: string }> {
  const homes = [...groupedBy(names, ({ name }) => name)].map(([name, all]) => {
    const schemas = new Set(all.map(({ schema }) => schema).toSorted());
    return [name, { schemas, key: [...schemas].join('\0') }] as const;
  });
  return new Map(homes);
}

/** Makes paths comparable. A name that a user's own schema has too counts as ambiguous anyway. */
function orderOf(schemas: readonly string[]): string {
  return JSON.stringify(
    schemas.filter((name, at) => !/^(pg_temp|\$user)$/.test(name) && !(name === 'pg_catalog' && at === 0)),
  );
}

export function findGuesses(database: Database, { loading, lasting }: AddedPaths): readonly Guess[] {
  const { routines, storing, names, searchPath } = database;
  const added = new Map([...loading, ...lasting].map(({ id, path }) => [id, path]));
  const staying = new Set(lasting.map(({ id }) => id));
  const hasPath = ({ id, ownPath }: Routine): boolean => ownPath !== null || added.has(id);
  const schemasOf = ({ id, ownPath }: Routine): readonly string[] =>
    schemasIn(ownPath ?? added.get(id) ?? searchPath.join(', '));
  const findCalls = callFinder(routines, hasPath);
  const calledBy = (routine: Routine): readonly Routine[] => findCalls(routine, schemasOf(routine));

  // These decide stored values, or keep their path for all later calls.
  const deciding = new Set([...storing, ...routines.filter(({ id }) => staying.has(id))]);
  for (const routine of deciding) for (const called of calledBy(routine).filter(hasPath)) deciding.add(called);

  const overrides = routines
    .filter(({ ownPath }) => ownPath !== null)
    .flatMap((caller) =>
      calledBy(caller)
        .filter(({ id }) => staying.has(id) || (added.has(id) && deciding.has(caller)))
        .filter((helper) => orderOf(schemasOf(helper)) !== orderOf(schemasOf(caller)))
        .map(({ id }) => ({ id, caller: caller.name })),
    );
  const callersOf = groupedBy(overrides, ({ id }) => id);
  // The order of a path does not matter for an overload that the types of its arguments select.
  const homes = homesOf(names.filter(({ requires, isHidden }) => requires === null && !isHidden));
  const shared = schemasIn(searchPath.join(', '));
  const isAmbiguous = (word: string, routine: Routine): boolean => {
    const { schemas, key } = homes.get(word) ?? { schemas: new Set<string>(), key: '' };
    // Each tenant that has the name has its own function too, so its sessions do not call this one.
    const isOfTenant = !shared.includes(routine.schema) && key === homes.get(`${routine.bareName}(`)?.key;
    return (isOfTenant ? schemasOf(routine).filter((it) => schemas.has(it)).length : schemas.size) > 1;
  };

  return routines.flatMap((routine) => {
    const { id, name, bareName } = routine;
    const path = added.get(id);
    if (path === undefined || !deciding.has(routine)) return [];
    const inheriting = calledBy(routine).filter((each) => each === routine || !hasPath(each));
    const words = new Set(inheriting.flatMap((each) => mentionsOf(each).bare));
    const ambiguous = [...words].filter((word) => isAmbiguous(word, routine));
    const callers = (callersOf.get(id) ?? []).map(({ caller }) => caller);
    return ambiguous.length + callers.length === 0 ? [] : { id, name, bareName, path, ambiguous, callers };
  });
}
