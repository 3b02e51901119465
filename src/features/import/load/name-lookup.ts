// Decides whether a name in a function could resolve differently without a search path. Running the function would prove nothing:
// without a path, = on citext silently becomes that of text. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { schemaNamed } from '../adapt/settings-plan.ts';
import { groupedBy } from '../lists.ts';
import { type Mentions, mentionsIn } from './function-text.ts';

/** A function. Types are given by their OIDs. */
export interface Body {
  readonly ownPath: string | null;
  readonly schema: string;
  readonly bareName: string;
  readonly body: string;
  readonly isSql: boolean;
  readonly parameters: readonly string[];
  /** Those of its parameters and its result. */
  readonly types: readonly string[];
  readonly isPolymorphic: boolean;
  /** Whether all of its parameters are built-in numbers. */
  readonly takesNumbers: boolean;
}

/** An object outside the system's schemas. Its name is spelled as in `Mentions`. */
export interface Named {
  readonly schema: string;
  readonly name: string;
  /** The types of the values that it gives to a function that names it. */
  readonly yields: readonly string[];
  /** If set, the name resolves to this object only for a value of one of these types. */
  readonly requires: readonly string[] | null;
  /** Whether pg_catalog has a function or an operator with the same signature. */
  readonly isHidden: boolean;
  /** Whether it is a function or an operator that needs a string. */
  readonly refusesNumbers: boolean;
}

/** A value of one type contains values of the other, or turns into them without a cast. */
export interface TypeLink {
  readonly source: string;
  readonly target: string;
}

interface Catalog {
  readonly routines: readonly Body[];
  readonly names: readonly Named[];
  readonly links: readonly TypeLink[];
  /** A function that names one of these may need a path, even if it qualifies the name. */
  readonly doubtful: readonly Pick<Named, 'schema' | 'name'>[];
}

/** The type's OID. intarray overloads common operators for it, so it is followed like the types of extensions. */
export const INTEGER_ARRAY = '1007';
const MAKES_ARRAYS = /array|\[\s*\d*\s*\]|\{\s*(?:[-+\d{}]|null)|_int[24]|pg_/i;

function keyOf({ schema, name }: Pick<Named, 'schema' | 'name'>): string {
  return `${schema}\0${name}`;
}

const read = new WeakMap<Body, Mentions>();

export function mentionsOf(routine: Body): Mentions {
  const mentions = read.get(routine) ?? mentionsIn(routine.body, routine.isSql ? routine.parameters : []);
  read.set(routine, mentions);
  return mentions;
}

/**
 * Returns a function that gives a routine and all that it may call while `schemas` are in the path. It includes a routine that
 * `hasPath`, but not what that one calls.
 */
export function callFinder<T extends Body>(
  all: readonly T[],
  hasPath: (routine: T) => boolean,
): (routine: T, schemas: readonly string[]) => readonly T[] {
  const routines = groupedBy(all, ({ schema, bareName }) => keyOf({ schema, name: `${bareName}(` }));
  return (routine, schemas) => {
    const called = new Set([routine]);
    for (const each of called) {
      if (each !== routine && hasPath(each)) continue;
      const { bare, qualified } = mentionsOf(each);
      const searched = [...schemas, each.schema].flatMap((schema) => bare.map((name) => ({ schema, name })));
      for (const name of [...qualified, ...searched]) for (const it of routines.get(keyOf(name)) ?? []) called.add(it);
    }
    return [...called];
  };
}

/**
 * Returns a function that gives the path that a routine needs, if it needs one. It errs towards yes. Not every function gets a path,
 * because that keeps the planner from inlining it. One outside the user's path, such as a tenant's, looks in its own schema first.
 * What it calls inherits the path, so that ends with the schemas in which those functions find their names.
 */
export function pathFinder(
  catalog: Catalog,
  searchPath: readonly string[],
): (routine: Body) => readonly string[] | undefined {
  const names = groupedBy(catalog.names, keyOf);
  const calledBy = callFinder(catalog.routines, ({ ownPath }) => ownPath !== null);
  const links = groupedBy(catalog.links, ({ source }) => source);
  const doubtful = new Set(catalog.doubtful.map(keyOf));
  const usable = searchPath.filter((name) => name !== '""');

  const typesIn = (routine: Body): ReadonlySet<string> => {
    const named = mentionsOf(routine).qualified.flatMap((name) => names.get(keyOf(name)) ?? []);
    const types = new Set([...routine.types, ...named.flatMap(({ yields }) => yields)]);
    if (MAKES_ARRAYS.test(routine.body)) types.add(INTEGER_ARRAY);
    for (const type of types) for (const { target } of links.get(type) ?? []) types.add(target);
    return types;
  };

  const searches = (routine: Body, schemas: readonly string[]): boolean => {
    const { bare, qualified, isFormula } = mentionsOf(routine);
    if (bare.includes('execute') || qualified.some((name) => doubtful.has(keyOf(name)))) return true;
    const found = schemas
      .flatMap((schema) => bare.flatMap((name) => names.get(keyOf({ schema, name })) ?? []))
      .filter(({ isHidden }) => !isHidden || schemas.indexOf('pg_catalog') > 0)
      .filter(({ refusesNumbers }) => !(refusesNumbers && isFormula && routine.takesNumbers));
    if (found.length === 0) return false;
    const types = typesIn(routine);
    return routine.isPolymorphic || found.some(({ requires }) => requires?.some((type) => types.has(type)) ?? true);
  };

  return (routine) => {
    const path = usable.map(schemaNamed).includes(routine.schema) ? usable : [identifier(routine.schema), ...usable];
    const schemas = path.map(schemaNamed);
    const inheriting = calledBy(routine, schemas).filter(({ ownPath }) => ownPath === null);
    const outside = inheriting.filter((each) => !schemas.includes(each.schema) && searches(each, [each.schema]));
    if (outside.length === 0 && !inheriting.some((each) => searches(each, schemas))) return undefined;
    return [...path, ...new Set(outside.map(({ schema }) => identifier(schema)))];
  };
}
