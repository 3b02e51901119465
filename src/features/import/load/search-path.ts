// Gives a fixed search path to the functions that need one. PostgreSQL runs functions without the session's path in a restore, in a
// subscription and in autovacuum, and from version 17 on in all maintenance commands.
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { pathLiterals } from '../adapt/settings-plan.ts';
import { chunksOf, groupedBy } from '../lists.ts';
import type { SourceObject } from '../source/exclusions.ts';
import { SCHEMAS } from '../source/signature.ts';
import { extensionOf } from '../source/survey.ts';
import { asSuperuser, type Primary } from '../target.ts';
import type { ArchiveEntry, Entries } from './archive.ts';
import { type Body, callFinder, INTEGER_ARRAY, type Named, pathFinder, type TypeLink } from './name-lookup.ts';
import { type AddedPaths, findGuesses, type FixedPath, type Guess } from './path-guesses.ts';

/** What runs functions without the session's path, besides indexes, partition keys, statistics and generated columns. */
interface Evaluation {
  readonly checks?: boolean;
  readonly refreshes?: boolean;
}

interface Routine extends SourceObject, Body {
  readonly argumentTypes: string;
  readonly isImmutable: boolean;
  /** Whether it has an SQL-standard body, whose names are resolved already. The catalog knows what it calls. */
  readonly isBound: boolean;
  readonly extension: string | null;
}

/** Returns undefined for a function that is not used. */
type UseFinder = (routine: Routine) => { readonly isIndexed: boolean } | undefined;

export const RESTRICTS_REFRESH_SINCE = 17;
const ROUTINES_PER_COMMIT = 200;
const RUNS_FUNCTIONS = /^(TABLE|DOMAIN|INDEX|(CHECK )?CONSTRAINT|STATISTICS)$/;
/** The clauses of a function are indented, and its body starts on the line after them. */
const BOUND_WITH_PATH = /^ {4}SET search_path TO .*\n(?: {4}SET .*\n)* {4}(?:BEGIN ATOMIC|RETURN )/m;
const UNKNOWN_OBJECT = { yields: [], requires: null, isHidden: false, refusesNumbers: false };

/** Stands in for the text of an SQL-standard body, so that a call can be followed through it. */
const BOUND_NAMES = `select coalesce(string_agg(identity, ' '), '') from pg_depend, pg_identify_object(refclassid, refobjid, 0) named
  where (classid, objid) = (p.tableoid, p.oid) and named.schema is not null`;

const OWN_PATH = `(select substr(setting, length('search_path=') + 1) from unnest(proconfig) setting where setting like 'search_path=%')`;

/** Before its version 1.2, earthdistance has the same need, and is mostly used in indexes. */
const ROUTINES = `select p.tableoid || ' ' || p.oid as id, p.oid::regprocedure::text as name, nspname as schema,
    prosrc = '' as "isBound", case prosrc when '' then (${BOUND_NAMES}) else prosrc end as body,
    lanname = 'sql' as "isSql", coalesce(proargnames, '{}') as parameters,
    array(select t.oid::text from pg_type t where t.oid = any(coalesce(proallargtypes, proargtypes) || prorettype)) as types,
    exists (select from pg_type t where t.oid = any(proargtypes) and typtype = 'p') as "isPolymorphic",
    not exists (select from pg_type t where t.oid = any(proargtypes) and (typcategory <> 'N' or t.oid >= 16384)) as "takesNumbers",
    oidvectortypes(proargtypes) as "argumentTypes",
    proname as "bareName", provolatile = 'i' as "isImmutable", ${extensionOf('p')} as extension, ${OWN_PATH} as "ownPath"
  from pg_proc p join pg_namespace n on n.oid = pronamespace join pg_language l on l.oid = prolang
  where pronamespace in ${SCHEMAS} and lanpltrusted and coalesce(${extensionOf('p')} = 'earthdistance', true)
    and prorettype not in ('trigger'::regtype, 'event_trigger'::regtype)`;

/**
 * What indexes, partition keys, statistics and generated columns call, with $1 also materialized views, and with $2 checks. To skip
 * partitions or the branches of a union, the planner also looks into the checks of the tables that a view reads.
 * What an SQL-standard body calls must inherit its path, if it has one. Before PostgreSQL 15, a generated column has the
 * dependencies of its expression.
 */
const EVALUATED = `with recursive viewed(id) as (
    select oid from pg_class where relkind = 'm' and $1
    union select more.* from viewed v, lateral (
      select refobjid from pg_rewrite r join pg_depend on (classid, objid) = (r.tableoid, r.oid)
        where ev_class = v.id and ev_type = '1' and refclassid = 'pg_class'::regclass
      union all select inhrelid from pg_inherits where inhparent = v.id) more),
  used(classid, objid) as (
    select tableoid, oid from pg_class where oid >= 16384 and (relkind in ('r', 'p', 'i', 'I') or relkind = 'm' and $1)
    union select tableoid, oid from pg_constraint where contype = 'c' and ($2 or conrelid in (select id from viewed))
    union select tableoid, oid from pg_statistic_ext
    union select d.tableoid, d.oid from pg_attrdef d join pg_attribute on (attrelid, attnum) = (adrelid, adnum) where attgenerated <> ''
    union select more.* from used u, lateral (
      select refclassid, refobjid from pg_depend where (classid, objid) = (u.classid, u.objid) and deptype in ('n', 'a')
        and (objsubid = 0 or $2 or refclassid <> 'pg_type'::regclass)
        and not exists (select from pg_proc p where (p.tableoid, p.oid) = (classid, objid) and prosrc = '' and ${OWN_PATH} is not null
          and refclassid <> 'pg_type'::regclass)
        and (refclassid <> 'pg_class'::regclass or classid = 'pg_rewrite'::regclass or classid = 'pg_proc'::regclass)
      union all select tableoid, oid from pg_rewrite where u.classid = 'pg_class'::regclass and ev_class = u.objid and ev_type = '1'
      union all select tableoid, oid from pg_constraint where u.classid = 'pg_type'::regclass and contypid = u.objid) more)
  select classid || ' ' || objid as id, exists (select from pg_depend d join pg_index on d.classid = 'pg_class'::regclass and d.objid = indexrelid
      where (refclassid, refobjid) = (u.classid, u.objid)) as "isIndexed"
  from used u where classid = 'pg_proc'::regclass`;

/**
 * The names outside the system's schemas. An overload of a built-in function or operator can only be chosen for a value of one of
 * its own types. That does not hold for a domain or a row type, which accept other values, or if a built-in type has an implicit
 * cast to the type and no exact match.
 */
const NAMES = `with callable(namespace, name, arguments, results) as (
    select pronamespace, proname || '(', array(select unnest(proargtypes)), proallargtypes || prorettype from pg_proc
    union all select oprnamespace, oprname, array_remove(array[oprleft, oprright], 0::oid), array[oprresult] from pg_operator),
  builtin as (select name, jsonb_agg(arguments::text) as signatures, array_agg(cardinality(arguments)) as counts
    from callable where namespace = 'pg_catalog'::regnamespace group by name)
  select nspname as schema, name, yields::text[], requires::text[], "isHidden", "refusesNumbers" from (
    select namespace, name, results, case when cardinality(arguments) = any(counts) then nullif(array(
        select t.oid from pg_type t left join pg_type e on e.oid = t.typelem
        where t.oid = any(arguments) and (t.oid >= 16384 or t.oid = ${INTEGER_ARRAY}) and coalesce(e.typtype, t.typtype) in ('b', 'e', 'r', 'm')
          and not exists (select from pg_cast where casttarget = t.oid and castsource < 16384 and castcontext = 'i'
            and not signatures ? array_replace(arguments, t.oid, castsource)::text)), '{}') end,
      coalesce(signatures ? arguments::text, false),
      exists (select from pg_type t where t.oid = any(arguments) and t.oid < 16384 and typcategory = 'S')
    from callable left join builtin using (name) where namespace <> 'pg_catalog'::regnamespace
    union all select typnamespace, typname, array[oid], null, false, false from pg_type
    union all select namespace, name, '{}', null, false, false from (select relnamespace, relname from pg_class where relkind = 'S'
      union all select cfgnamespace, cfgname from pg_ts_config union all select dictnamespace, dictname from pg_ts_dict
      union all select collnamespace, collname from pg_collation) others(namespace, name)
  ) names(namespace, name, yields, requires, "isHidden", "refusesNumbers")
  join pg_namespace n on n.oid = namespace where nspname !~ '^(pg_|information_schema$)'`;

/** intarray also accepts an array of smallint. */
const TYPE_LINKS = `select distinct source::text, target::text from (
    select oid, unnest(array[typelem, typarray, typbasetype]) from pg_type where oid >= 16384
    union all select reltype, atttypid from pg_attribute join pg_class c on c.oid = attrelid where reltype >= 16384
    union all select objid, refobjid from pg_depend where classid = 'pg_type'::regclass and refclassid = classid
    union all select castsource, casttarget from pg_cast where castcontext = 'i' and castsource >= 16384
    union all select 'int2[]'::regtype, ${INTEGER_ARRAY}::oid) links(source, target)
  where target >= 16384 or target in (${INTEGER_ARRAY}, 'int2[]'::regtype)`;

/**
 * The views, and the domains, operators, aggregates and casts that call a user's function. It runs with the path of whoever names them.
 * Callers look up their rows in subqueries. A new database's statistics show no user's objects, so a join would get nested scans of them.
 */
const DOUBTFUL = `select nspname as schema, typname as name from pg_type t join pg_namespace n on n.oid = typnamespace
  where t.oid >= 16384 and (exists (select from pg_class c where c.oid = typrelid and relkind = 'v')
    or typtype = 'd' and (exists (select from pg_type base where base.oid = t.typbasetype and base.typtype = 'd')
      or exists (select from pg_constraint c join pg_depend on (classid, objid) = (c.tableoid, c.oid)
        where contypid = t.oid and refclassid = 'pg_proc'::regclass)))
  union all select (select nspname from pg_namespace where oid = namespace), name from (
      select oprnamespace, oprname::text, oprcode::oid from pg_operator
      union all select pronamespace, proname || '(', unnest(array[aggtransfn, aggfinalfn]) from pg_aggregate join pg_proc a on a.oid = aggfnoid
      union all select typnamespace, typname, castfunc from pg_cast, unnest(array[castsource, casttarget]) id, pg_type t
        where t.oid = id and id >= 16384
    ) callers(namespace, name, called)
  where called >= 16384 and (select lanpltrusted and ${extensionOf('p')} is null
    from pg_proc p join pg_language l on l.oid = prolang where p.oid = called)`;

/** Returns the `candidates` among the `routines` that need a path. */
async function needingPath(
  query: Query,
  { routines, candidates }: Record<'routines' | 'candidates', readonly Routine[]>,
  searchPath: readonly string[],
  futureNames: readonly Named[] = [],
): Promise<readonly FixedPath[]> {
  if (candidates.length === 0) return [];
  const names = [...(await selectRows<Named>(query, NAMES)), ...futureNames];
  const links = await selectRows<TypeLink>(query, TYPE_LINKS);
  const doubtful = await selectRows<Pick<Named, 'schema' | 'name'>>(query, DOUBTFUL);
  const pathFor = pathFinder({ routines, names, links, doubtful }, searchPath);
  return candidates.flatMap((routine) => {
    const path = routine.isBound || routine.ownPath !== null ? undefined : pathFor(routine);
    const { id, name, bareName } = routine;
    return path === undefined ? [] : { id, name, bareName, path: [...path, 'pg_temp'].join(', ') };
  });
}

/** An index accepts a function that is not immutable only by inlining it, which a path would prevent. So its helpers take its place. */
function calledIn(routines: readonly Routine[], useOf: UseFinder): readonly Routine[] {
  const calledBy = callFinder(routines, ({ isImmutable }) => isImmutable);
  const called = routines.flatMap((routine) => {
    const use = useOf(routine);
    if (use === undefined) return [];
    return use.isIndexed && !routine.isImmutable ? calledBy(routine, []).filter((it) => it.isImmutable) : routine;
  });
  return [...new Set(called)];
}

/** Finds the functions that PostgreSQL runs without the session's path in a complete database. */
async function evaluatedIn(query: Query, { checks = false, refreshes = false }: Evaluation): Promise<UseFinder> {
  const evaluated = await selectRows<{ id: string; isIndexed: boolean }>(query, EVALUATED, [refreshes, checks]);
  const uses = new Map(evaluated.map((it) => [it.id, it]));
  return ({ id }) => uses.get(id);
}

/** The functions of a complete database that need a path. */
export async function readFixedPaths(
  query: Query,
  searchPath: readonly string[],
  evaluation: Evaluation,
  omittedSchemas: readonly string[] = [],
): Promise<readonly FixedPath[]> {
  const useOf = await evaluatedIn(query, evaluation);
  const routines = await selectRows<Routine>(query, `${ROUTINES} order by name`, [[]]);
  const candidates = calledIn(routines, useOf).filter(({ schema }) => !omittedSchemas.includes(schema));
  return needingPath(query, { routines, candidates }, searchPath);
}

/** Whether the type of an argument is written with its schema and in quotes depends on the program and its settings. */
function signatureKey(schema: string, signature: string): string {
  return `${schema}.${signature.replaceAll(/(?:"[^"]*"|[^\s(,."]+)\.|"/g, '').replaceAll(/\s/g, ' ')}`;
}

/**
 * Finds the functions that a table, a domain, an index, a constraint or a statistics object among the entries depends
 * on. Their helpers are not among them, because those must inherit the path of their caller.
 */
function usedIn(entries: Entries): UseFinder {
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const used = new Set<ArchiveEntry>(entries.filter(({ type }) => RUNS_FUNCTIONS.test(type)));
  for (const { type, sql, needs } of used)
    if (type !== 'MATERIALIZED VIEW' && !(type === 'FUNCTION' && BOUND_WITH_PATH.test(sql)))
      for (const needed of needs.flatMap((id) => byId.get(id) ?? [])) used.add(needed);
  const indexed = new Set(entries.flatMap(({ type, needs }) => (type === 'INDEX' ? needs : [])));
  const functions = groupedBy(
    [...used].filter(({ type }) => type === 'FUNCTION'),
    ({ schema, name }) => signatureKey(schema, name),
  );
  const extensions = new Set([...used].flatMap(({ type, name }) => (type === 'EXTENSION' ? name : [])));
  return (routine) => {
    const own = functions.get(signatureKey(routine.schema, `${routine.bareName}(${routine.argumentTypes})`));
    if (own === undefined) return extensions.has(routine.extension ?? '') ? { isIndexed: false } : undefined;
    return { isIndexed: own.some(({ id }) => indexed.has(id)) };
  };
}

/** The functions that may need a path while these entries are loaded. The catalog cannot say yet which of them the tables will use. */
export async function readLoadPaths(
  query: Query,
  searchPath: readonly string[],
  entries: Entries,
): Promise<readonly FixedPath[]> {
  const routines = await selectRows<Routine>(query, ROUTINES, [[]]);
  const candidates = calledIn(routines, usedIn(entries));
  const futureNames = entries
    .filter(({ section }) => section === 'pre-data')
    .map(({ schema, name }) => ({ schema, name: name.replace(/\(.*/, '('), ...UNKNOWN_OBJECT }));
  return needingPath(query, { routines, candidates }, searchPath, futureNames);
}

/** The `added` paths that may change results. None may be set at this time. `entries` stand in for tables that the catalog lacks. */
export async function readGuesses(
  query: Query,
  searchPath: readonly string[],
  added: AddedPaths,
  entries?: Entries,
): Promise<readonly Guess[]> {
  if (added.loading.length + added.lasting.length === 0) return [];
  const routines = await selectRows<Routine>(query, `${ROUTINES} order by name`, [[]]);
  const names = await selectRows<Named>(query, NAMES);
  const storing = calledIn(routines, entries === undefined ? await evaluatedIn(query, {}) : usedIn(entries));
  return findGuesses({ routines, storing, names, searchPath }, added);
}

export function fixStatement({ name, path }: FixedPath): string {
  return `ALTER ROUTINE ${name} SET search_path TO ${pathLiterals(path)}`;
}

export function resetStatement({ name }: FixedPath): string {
  return `ALTER ROUTINE ${name} RESET search_path`;
}

/** Skips a function that is missing, which the restore reports. The superuser owns those of extensions. */
export async function fixPaths(
  primary: Primary,
  database: string,
  routines: readonly FixedPath[],
  statementFor = fixStatement,
): Promise<void> {
  const present =
    'select oid::regprocedure::text as name from pg_proc where oid >= 16384 and oid::regprocedure::text = any($1)';
  const fix = async (query: Query): Promise<void> => {
    // The commit that ends the load waits for the standbys, and so covers these. The loaded event triggers must not fire.
    await query('SET synchronous_commit = off; SET session_replication_role = replica');
    const names = new Set((await query(present, [routines.map(({ name }) => name)])).map(({ name }) => name));
    const statements = routines.filter(({ name }) => names.has(name)).map((routine) => statementFor(routine));
    for (const some of chunksOf(statements, ROUTINES_PER_COMMIT)) await query(some.join('; '));
  };
  if (routines.length > 0) await asSuperuser(primary, fix, database);
}
