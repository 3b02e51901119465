// Finds the objects that --exclude-object names, what goes with them, and what cannot be created without the things left out.
import { oneLine } from '../../../core/basics/one-line.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { SCHEMAS } from './signature.ts';

export interface SourceObject {
  /** The OIDs of its catalog and of itself, as `pg_restore --list` shows them. */
  readonly id: string;
  /** As pg_identify_object gives it, such as "trigger hook on public.people". */
  readonly name: string;
}

export interface Excluded extends SourceObject {
  /** The id of the chosen object that takes this one with it, or its own. */
  readonly origin: string;
  /** False for a mere part, such as an excluded table's index. */
  readonly isListed: boolean;
  /** Set if it is a relation that can hold data. */
  readonly relation: string | null;
  readonly isUnreadable: boolean;
}

export interface Obstacle {
  readonly name: string;
  readonly reason: string;
}

export interface Exclusions {
  readonly objects: readonly Excluded[];
  /** The given names that do not match exactly one object that can be excluded. */
  readonly unknown: readonly string[];
}

const idOf = (row: string): string => `${row}.classid || ' ' || ${row}.objid`;
const nameOf = (row: string): string =>
  `(select type || ' ' || identity from pg_identify_object(${row}.classid, ${row}.objid, 0))`;
const idsIn = (list: string): string =>
  `select split_part(id, ' ', 1)::oid as classid, split_part(id, ' ', 2)::oid as objid from unnest(${list}::text[]) id`;

/**
 * The object of which `o` is an inseparable part, if any. Defaults and checks are created with their table, and a subscription
 * needs the table's key.
 */
const WHOLE = `select refclassid as classid, refobjid as objid from pg_depend d
  where (d.classid, d.objid, d.objsubid) = (o.classid, o.objid, 0) and (deptype in ('i', 'e', 'P') or deptype = 'a' and case d.classid
    when 'pg_attrdef'::regclass then true
    when 'pg_class'::regclass then exists (select from pg_index where indexrelid = d.objid and indisreplident)
    when 'pg_constraint'::regclass then exists (select from pg_constraint left join pg_index on indexrelid = conindid
      where oid = d.objid and (contype in ('c', 'n', 'p') or contype = 'u' and indisreplident)) end) limit 1`;
const WHOLE_OR_SELF = `(select coalesce(w.classid, o.classid) as classid, coalesce(w.objid, o.objid) as objid
  from (select) one left join (${WHOLE}) w on true)`;

/** The objects that are dropped with `o` even without CASCADE. */
const PARTS = `select classid, objid from pg_depend
  where (refclassid, refobjid) = (o.classid, o.objid) and objsubid = 0 and deptype in ('a', 'i', 'e', 'P', 'S')`;
/** A foreign key to a partitioned table has a child for each partition, and cannot be created without one of them. */
const VIEWS_AND_KEYS = `select coalesce(v.tableoid, k.tableoid), coalesce(v.oid, k.oid) from pg_depend d
    left join pg_rewrite r on (r.tableoid, r.oid) = (d.classid, d.objid) and ev_type = '1'
    left join pg_class v on v.oid = ev_class and relkind = 'v'
    left join pg_constraint k on (k.tableoid, k.oid) = (d.classid, d.objid) and contype = 'f'
  where (refclassid, refobjid) = (o.classid, o.objid) and deptype = 'n' and coalesce(v.oid, k.oid) is not null
  union all select parent.tableoid, parent.oid from pg_constraint child join pg_constraint parent on parent.oid = child.conparentid
    where (child.tableoid, child.oid) = (o.classid, o.objid) and parent.conrelid = child.conrelid`;

const NAMED = `select given, min(${idOf('o')}) as id
  from (select classid, objid from pg_depend where objid >= 16384 union select tableoid, oid from pg_cast where oid >= 16384) o,
    pg_identify_object(o.classid, o.objid, 0), (select distinct unnest($1::text[]) as given) names
  where given in (identity, type || ' ' || identity) and type not in ('schema', 'extension') and not exists (${WHOLE})
  group by given having count(*) = 1`;

const TAKEN_ALONG = `with recursive gone(origin, classid, objid, listed) as (
    select ${idOf('o')}, *, true from (${idsIn('$1')}) o
    union select origin, more.* from gone o, lateral (select *, false from (${PARTS}) p union all select *, true from (${VIEWS_AND_KEYS}) v) more)
  select origin, ${idOf('o')} as id, ${nameOf('o')} as name, listed as "isListed", c.oid::regclass::text as relation,
    (has_table_privilege(c.oid, 'select') and has_schema_privilege(relnamespace, 'usage')) is false as "isUnreadable"
  from gone o left join pg_class c on (c.tableoid, c.oid) = (o.classid, o.objid) and relkind in ('r', 'p', 'm', 'S') order by name`;

/** An imported extension is created even if its schema is left out. The kinds of objects that are never imported do not count. */
const DEPENDENTS = `with recursive gone(classid, objid) as (
    select classid, objid from pg_depend o join pg_namespace n on (n.tableoid, n.oid) = (refclassid, refobjid)
      where nspname not in ('pg_catalog', 'information_schema') and n.oid not in ${SCHEMAS} and classid <> 'pg_extension'::regclass and not exists (${WHOLE})
    union select tableoid, oid from pg_extension where extname = any($2::text[])
    union ${idsIn('$3')}
    union select more.* from gone o, lateral (${PARTS}) more)
  select ${nameOf('whole')} as name, 'needs ' || min(${nameOf('gone')}) || ', which is left out' as reason
  from gone join pg_depend o on (refclassid, refobjid) = (gone.classid, gone.objid) and deptype = 'n', lateral ${WHOLE_OR_SELF} whole
  where not exists (select from gone g where (g.classid, g.objid) = (whole.classid, whole.objid))
    and not exists (select from pg_depend p where (p.classid, p.objid, p.deptype) = (o.classid, o.objid, 'P'))
    and gone.classid <> 'pg_namespace'::regclass
    and (pg_identify_object(whole.classid, whole.objid, 0)).type !~ '^(event trigger|foreign|server|user mapping|publication|extension)'
  group by 1 order by 1`;

/** The objects themselves, their parts, and the views and foreign keys that refer to them. */
export async function takenAlong(source: Query, ids: readonly string[]): Promise<readonly Excluded[]> {
  return ids.length === 0 ? [] : await selectRows<Excluded>(source, TAKEN_ALONG, [ids]);
}

export async function readExclusions(source: Query, names: readonly string[] = []): Promise<Exclusions> {
  const found = names.length === 0 ? [] : await selectRows<{ given: string; id: string }>(source, NAMED, [names]);
  return {
    objects: await takenAlong(
      source,
      found.map(({ id }) => id),
    ),
    unknown: names.filter((name) => !found.some(({ given }) => given === name)),
  };
}

/** The imported objects that refer to something that is left out. */
export function readDependents(
  source: Query,
  omitted: { readonly schemas: readonly string[]; readonly extensions: readonly string[] },
  { objects }: Exclusions,
): Promise<readonly Obstacle[]> {
  return selectRows<Obstacle>(source, DEPENDENTS, [omitted.schemas, omitted.extensions, objects.map(({ id }) => id)]);
}

/** For each id, the object that must be excluded in order to leave it out. */
export async function excludableFor(source: Query, ids: readonly string[]): Promise<ReadonlyMap<string, SourceObject>> {
  const select = `select ${idOf('o')} as part, ${idOf('whole')} as id, ${nameOf('whole')} as name
    from (${idsIn('$1')}) o, lateral ${WHOLE_OR_SELF} whole where o.classid <> 0`;
  const rows = await selectRows<SourceObject & { part: string }>(source, select, [ids]);
  return new Map(rows.map((row) => [row.part, row]));
}

/** One line for each object. */
export function obstaclesText(obstacles: readonly Obstacle[]): string {
  return obstacles.map(({ name, reason }) => `\n    ${oneLine(`${name}: ${reason}`)}`).join('');
}
