// Notices changes of the source's schema, which logical replication does not carry. It reads only catalogs, and locks no table.
import { namesText } from '../../../core/basics/first-few.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { OWN_SCHEMAS } from './providers.ts';

export interface Signature {
  /** Without it, the hash of a table changes with the partitions that a foreign key of it refers to. */
  readonly version?: 2 | undefined;
  readonly omittedSchemas: readonly string[];
  /** A hash of each object's definition, by its name. */
  readonly hashes: Readonly<Record<string, string>>;
  /** By name. */
  readonly partitions: Readonly<Record<string, { readonly oid: string; readonly parent: string }>>;
}

/** How the source's schema differs from a signature. An import can follow partitions that are added or dropped. */
export interface SchemaChange {
  readonly current: Signature;
  readonly added: readonly string[];
  readonly dropped: readonly string[];
  readonly others: readonly string[];
}

/** A subquery for the OIDs of the imported schemas. $1 lists those that are left out. */
export const SCHEMAS = `(select oid from pg_namespace
  where nspname !~ '^(pg_.*|information_schema|${OWN_SCHEMAS})$' and nspname <> all($1::text[]))`;

/** A table's OID counts, because one that was dropped and created again is no longer published. $2 is true from version 2 on. */
const HASHES = `
  with parts(relation, part) as (
    select oid, row(case relkind when 'r' then oid end, relkind, relowner, relpersistence, relreplident, relrowsecurity,
      relforcerowsecurity, relpartbound, case relkind when 'v' then reloptions end)::text from pg_class
    union all select attrelid, row(attnum, attname, atttypid, atttypmod, attnotnull, attidentity, attgenerated, attcollation)::text
      from pg_attribute where attnum > 0 and not attisdropped
    union all select adrelid, row(adnum, adbin)::text from pg_attrdef
    union all select conrelid, row(conname, contype, conkey, confrelid, confupdtype, confdeltype, condeferred, conbin)::text from pg_constraint
      where not ($2 and contype = 'f' and conparentid <> 0)
    union all select indrelid, row(indexrelid::regclass, indkey, indisunique, indisreplident)::text from pg_index where indisvalid
    union all select tgrelid, row(tgname, tgfoid, tgtype, tgenabled, tgargs, tgqual)::text from pg_trigger where not tgisinternal
    union all select polrelid, row(polname, polcmd, polpermissive, polroles, polqual, polwithcheck)::text from pg_policy
    union all select ev_class, md5(ev_action::text) from pg_rewrite where ev_class >= 16384
    union all select inhrelid, inhparent::text from pg_inherits
    union all select seqrelid, row(seqtypid, seqincrement, seqmin, seqmax, seqcycle)::text from pg_sequence),
  objects(name, part) as (
    select c.oid::regclass::text, part from parts join pg_class c on c.oid = relation
      where relnamespace in ${SCHEMAS} and relkind not in ('i', 'I')
    union all select oid::regprocedure::text, md5(row(prosrc, prorettype, prosecdef, proconfig, provolatile, proargdefaults,
      to_jsonb(p) -> 'prosqlbody')::text) from pg_proc p where pronamespace in ${SCHEMAS}
    union all select 'type ' || t.oid::regtype, row(typbasetype, typnotnull, typdefault,
      array(select enumlabel from pg_enum where enumtypid = t.oid order by enumsortorder),
      array(select conbin::text from pg_constraint where contypid = t.oid order by conname))::text
      from pg_type t where typnamespace in ${SCHEMAS} and typtype in ('d', 'e', 'r')
    union all select 'schema ' || oid::regnamespace, '' from ${SCHEMAS} s
    union all select 'large objects', '' where exists (select from pg_largeobject_metadata))
  select name, hash, partition
  from (select name, left(md5(string_agg(part, ',' order by part collate "C")), 12) as hash from objects group by name) hashes
    left join (select oid::regclass::text as name, json_build_object('oid', oid::text, 'parent', inhparent::regclass::text) as partition
      from pg_class join pg_inherits on inhrelid = oid where relispartition and relkind in ('r', 'p')) partitions using (name)`;

export async function readSignature(
  source: Query,
  { version, omittedSchemas }: Pick<Signature, 'version' | 'omittedSchemas'>,
): Promise<Signature> {
  type Row = { name: string; hash: string; partition: { oid: string; parent: string } | null };
  const rows = await selectRows<Row>(source, HASHES, [omittedSchemas, version === 2]);
  return {
    version,
    omittedSchemas,
    hashes: Object.fromEntries(rows.map(({ name, hash }) => [name, hash])),
    partitions: Object.fromEntries(rows.flatMap(({ name, partition }) => (partition ? [[name, partition]] : []))),
  };
}

/** A partition that was created again counts as dropped and as added. One that was renamed, detached or altered is another change. */
export async function readChange(source: Query, known: Signature): Promise<SchemaChange> {
  const current = await readSignature(source, known);
  const before = known.hashes;
  const now = current.hashes;
  const knownOids = new Set(Object.values(known.partitions).map(({ oid }) => oid));
  const isAdded = (name: string): boolean => {
    const partition = current.partitions[name];
    const isNameFree = !(name in before) || known.partitions[name] !== undefined;
    return partition !== undefined && isNameFree && partition.parent in now && !knownOids.has(partition.oid);
  };
  const isDropped = (name: string): boolean =>
    known.partitions[name] !== undefined && (!(name in now) || isAdded(name));
  const names = Object.keys({ ...before, ...now });
  return {
    current,
    added: names.filter(isAdded),
    dropped: names.filter(isDropped),
    others: names.filter((name) => before[name] !== now[name] && !isAdded(name) && !isDropped(name)),
  };
}

export function changedObjects({ added, dropped, others }: SchemaChange): readonly string[] {
  return [...new Set([...others, ...added, ...dropped])];
}

/** Throws Refusal if more than the set of partitions has changed. */
export async function readPartitionChange(source: Query, signature: Signature): Promise<SchemaChange> {
  const change = await readChange(source, signature);
  if (change.others.length > 0) throw new Refusal(IMPORT_ERRORS.schemaChanged({ objects: namesText(change.others) }));
  return change;
}

export async function assertSameSchema(source: Query, signature: Signature): Promise<void> {
  const changed = changedObjects(await readPartitionChange(source, signature));
  if (changed.length > 0) throw new Refusal(IMPORT_ERRORS.partitionsChanged({ tables: namesText(changed) }));
}
