// Lists everything in a database that holds data. It shares no query with the copier, so that it also finds what the copier skips.
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import type { Unequal } from '../api.ts';
import { OWN_SCHEMAS } from '../source/providers.ts';

export interface Relation {
  /** The same on both servers. The name is not, because each version quotes its own keywords. */
  readonly key: string;
  /** Qualified and quoted for SQL. */
  readonly name: string;
  readonly schema: string;
  readonly kind: Unequal['kind'];
  readonly extension: { readonly name: string; readonly version: string } | null;
  /** The WHERE clause with which an extension declares the user's rows. It is empty if that is all of them. */
  readonly filter: string | null;
  /** A table with a filter is listed twice. This entry stands for the rows that come with the extension. */
  readonly isBuiltIn?: true;
  /** Without generated columns. */
  readonly columns: readonly string[];
  /** The stored generated columns, which the copy computes again. `name` is qualified and quoted for SQL. */
  readonly generated: readonly { readonly column: string; readonly name: string }[];
  /** Without indexes. */
  readonly bytes: number;
  readonly isReadable: boolean;
  /** Changes when it is rewritten or truncated. */
  readonly file: string;
  /** The rows that were written, by the server's statistics. */
  readonly writes: number;
}

/** An expression for the key of the pg_class row `c` in the pg_namespace row `n`. */
export const RELATION_KEY = 'array[n.nspname, c.relname]::text';

/** An expression for the rows that were inserted, updated or deleted in the pg_class row `c`. */
export const WRITES =
  'pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid)';

/** Measuring a relation waits for its lock, so the size of a locked one is the planner's estimate. */
const RELATIONS = `
  select ${RELATION_KEY} as key, format('%I.%I', nspname, relname) as name, nspname as schema,
    case relkind when 'r' then 'table' when 'm' then 'materialized_view' else 'sequence' end as kind,
    case when x.oid is not null then json_build_object('name', extname, 'version', extversion) end as extension,
    extcondition[array_position(extconfig, c.oid)] as filter,
    array(select attname from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = ''
      order by attnum) as columns,
    array(select json_build_object('column', attname, 'name', format('%I.%I.%I', nspname, relname, attname)) from pg_attribute
      where attrelid = c.oid and not attisdropped and attgenerated = 's' order by attnum) as generated,
    case when c.oid in (select relation from pg_locks where mode = 'AccessExclusiveLock')
      then greatest(relpages, 1) * current_setting('block_size')::bigint
      else coalesce(pg_relation_size(c.oid), 0) + coalesce(pg_relation_size(nullif(reltoastrelid, 0)), 0) end as bytes,
    relispopulated and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')
      and not row_security_active(c.oid) as "isReadable",
    relfilenode::text as file, ${WRITES} as writes
  from pg_class c join pg_namespace n on n.oid = relnamespace
    left join pg_depend on classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e'
    left join pg_extension x on x.oid = refobjid
  where relkind in ('r', 'm', 'S') and relpersistence <> 't' and c.oid >= 16384 and nspname !~ '^(information_schema|${OWN_SCHEMAS})$'
  union all
  select 'large objects', 'large objects', 'pg_catalog', 'large_objects', null, null, '{}', '{}', pg_relation_size(c.oid), true, count::text, ${WRITES}
  from pg_class c, (select count(*) from pg_largeobject_metadata) objects where c.oid = 'pg_largeobject'::regclass and count > 0
  order by bytes desc, key`;

/** The largest comes first. */
export async function readInventory(query: Query): Promise<readonly Relation[]> {
  return (await selectRows<Relation>(query, RELATIONS)).flatMap((relation) =>
    relation.kind === 'table' && relation.filter?.trim()
      ? [relation, { ...relation, key: `${relation.key} built in`, isBuiltIn: true as const }]
      : relation,
  );
}

export function byKey<T extends { readonly key: string }>(items: readonly T[]): ReadonlyMap<string, T> {
  return new Map(items.map((item) => [item.key, item]));
}

/** Whether its rows are copied. Sequences are set instead, and materialized views are refreshed. */
export function holdsRows({ kind }: Pick<Relation, 'kind'>): boolean {
  return kind === 'table' || kind === 'large_objects';
}

/** The smallest of the items, up to a total size. */
export function smallest<T extends { readonly bytes: number }>(items: readonly T[], totalBytes: number): readonly T[] {
  let sum = 0;
  return items.toSorted((a, b) => a.bytes - b.bytes).filter(({ bytes }) => (sum += bytes) <= totalBytes);
}
