// Gives a fixed search path to the functions that need one. PostgreSQL evaluates indexes and constraints without the session's path
// in a restore, in a subscription and in autovacuum, and from version 17 on in all maintenance commands, so the change is permanent.
import { identifier } from '../../../postgres/jobs/bootstrap/create-roles.ts';
import { literal } from '../../../postgres/access/sql/sql-connection.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import type { SourceObject } from '../source/exclusions.ts';
import { SCHEMAS } from '../source/signature.ts';
import { extensionOf, type Survey } from '../source/survey.ts';
import { asSuperuser, type Primary } from '../target.ts';

/** `name` is the function's signature. */
export interface FixedPath extends SourceObject {
  readonly path: string;
}

interface Routine extends SourceObject {
  readonly schema: string;
  readonly body: string;
}

const RESTRICTS_REFRESH_SINCE = 17;

/** Before its version 1.2, earthdistance has the same need, and is mostly used in indexes. */
const ROUTINES = `select p.tableoid || ' ' || p.oid as id, p.oid::regprocedure::text as name, nspname as schema, prosrc as body
  from pg_proc p join pg_namespace n on n.oid = pronamespace join pg_language l on l.oid = prolang
  where pronamespace in ${SCHEMAS} and lanpltrusted and coalesce(${extensionOf('p')} = 'earthdistance', true)
    and not exists (select from unnest(proconfig) setting where setting like 'search_path=%')`;

/** What indexes, partition keys, generated columns, checks, statistics and, with $2, materialized views call. */
const EVALUATED = `with recursive used(classid, objid) as (
    select tableoid, oid from pg_class where oid >= 16384 and (relkind in ('r', 'p', 'i', 'I') or relkind = 'm' and $2)
    union select tableoid, oid from pg_constraint where contype = 'c'
    union select tableoid, oid from pg_statistic_ext
    union select d.tableoid, d.oid from pg_attrdef d join pg_attribute on (attrelid, attnum) = (adrelid, adnum) where attgenerated <> ''
    union select more.* from used u, lateral (
      select refclassid, refobjid from pg_depend where (classid, objid) = (u.classid, u.objid) and deptype in ('n', 'a')
        and (refclassid <> 'pg_class'::regclass or classid = 'pg_rewrite'::regclass or classid = 'pg_proc'::regclass)
      union all select tableoid, oid from pg_rewrite where u.classid = 'pg_class'::regclass and ev_class = u.objid and ev_type = '1') more)
  ${ROUTINES} and (p.tableoid, p.oid) in (table used) order by name`;

/** The names in the schemas $1, spelled as `tokensOf` does. */
const NAMES = `select distinct name from (
    select pronamespace, proname || '(' from pg_proc union all select oprnamespace, oprname from pg_operator
    union all select typnamespace, typname from pg_type union all select relnamespace, relname from pg_class where relkind = 'S'
    union all select cfgnamespace, cfgname from pg_ts_config union all select dictnamespace, dictname from pg_ts_dict
    union all select collnamespace, collname from pg_collation) names(schema, name)
  where schema in (select to_regnamespace(unnest($1::text[]))) and schema <> 'pg_catalog'::regnamespace and name = any($2::text[])`;

const TOKEN = /(\.\s*)?(?:"((?:[^"\n]|"")+)"|([\p{L}_][\p{L}\d_$]*)|([-+*/<>=~!@#%^&|`?]+))(\s*\()?/gu;
/** These look up an operator without spelling it. */
const COMPARES = /^(in|case|distinct|nullif|between|i?like|similar|using|!=)$/;

/** The unqualified names and the qualified calls in a function's text. Strings count too, because they can name a dictionary. */
function tokensOf(body: string): { readonly bare: readonly string[]; readonly called: readonly string[] } {
  const [bare, called] = [new Set<string>(), new Set<string>()];
  for (const [, dot, quoted, word, operator = '', parenthesis] of body.matchAll(TOKEN)) {
    const name = quoted?.replaceAll('""', '"') ?? word?.toLowerCase() ?? operator;
    if (dot === undefined) bare.add(COMPARES.test(name) ? '=' : name);
    if (parenthesis === undefined) continue;
    if (dot === undefined) bare.add(`${name}(`);
    else called.add(name);
  }
  return { bare: [...bare], called: [...called] };
}

/** Errs towards yes. Not every function gets a path, because that keeps the planner from inlining it. */
async function needsPath(source: Query, routine: Routine, schemas: readonly string[]): Promise<boolean> {
  const reached = new Map([[routine.id, routine]]);
  for (const { body } of reached.values()) {
    const { bare, called } = tokensOf(body);
    if (bare.includes('execute') || (await source(NAMES, [schemas, bare])).length > 0) return true;
    if (called.length === 0) continue;
    for (const other of await selectRows<Routine>(source, `${ROUTINES} and proname = any($2::name[])`, [[], called]))
      reached.set(other.id, other);
  }
  return false;
}

/** A function outside the user's path, such as in a tenant's schema, looks in its own schema first. */
export async function readFixedPaths(
  source: Query,
  { signature, exclusions }: Survey,
  searchPath: readonly string[],
  version: number,
): Promise<readonly FixedPath[]> {
  const found: FixedPath[] = [];
  const usable = searchPath.filter((name) => name !== '""');
  const values = [signature.omittedSchemas, version >= RESTRICTS_REFRESH_SINCE];
  for (const routine of await selectRows<Routine>(source, EVALUATED, values)) {
    const { id, name, schema } = routine;
    if (exclusions.objects.some((it) => it.id === id)) continue;
    const isListed = usable.some((it) => it.toLowerCase() === schema || it === identifier(schema));
    const schemas = isListed ? usable : [identifier(schema), ...usable];
    if (await needsPath(source, routine, schemas)) found.push({ id, name, path: [...schemas, 'pg_temp'].join(', ') });
  }
  return found;
}

/** Skips a function that is missing, which the restore reports. The superuser owns those of extensions. */
export async function fixPaths(primary: Primary, staging: string, routines: readonly FixedPath[]): Promise<void> {
  const present =
    'select oid::regprocedure::text as name from pg_proc where oid >= 16384 and oid::regprocedure::text = any($1)';
  const fix = async (query: Query): Promise<void> => {
    const names = new Set((await query(present, [routines.map(({ name }) => name)])).map(({ name }) => name));
    for (const { name, path } of routines.filter((it) => names.has(it.name)))
      await query(
        `select set_config('search_path', ${literal(path)}, true); ALTER FUNCTION ${name} SET search_path FROM CURRENT`,
      );
  };
  if (routines.length > 0) await asSuperuser(primary, fix, staging);
}
