// Prepares one table in a scratch database, so that its definition can be copied beside the live table.
import { identifier } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import { chunksOf } from '../../import/lists.ts';

export interface Relation {
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  /** pg_class.relkind */
  readonly kind: string;
}

/** The table, then its partitions or inheriting children, and their indexes and sequences. */
const PARTS = `WITH RECURSIVE root AS (
    SELECT $1::regclass::oid AS oid
  ), tables AS (
    SELECT oid FROM root UNION SELECT inhrelid FROM pg_inherits JOIN tables ON inhparent = tables.oid
  ), parts AS (
    SELECT oid FROM tables
    UNION SELECT indexrelid FROM pg_index WHERE indrelid IN (TABLE tables)
    UNION SELECT objid FROM pg_depend JOIN pg_sequence ON seqrelid = objid
      WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid IN (TABLE tables)
  )
  SELECT oid, (SELECT nspname FROM pg_namespace n WHERE n.oid = relnamespace) AS schema, relname AS name, relkind AS kind
  FROM pg_class JOIN parts USING (oid) ORDER BY oid NOT IN (TABLE root), oid`;

/** What would tie a copy to live tables, or clash with the original by name. */
const TIES = `SELECT format('ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I', conrelid::regclass, conname) AS statement
    FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND conrelid = ANY ($1)
  UNION ALL SELECT format('DROP TRIGGER IF EXISTS %I ON %s', tgname, tgrelid::regclass) FROM pg_trigger t
    WHERE NOT tgisinternal AND tgrelid = ANY ($1)
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = t.tableoid AND objid = t.oid AND deptype = 'P')
  UNION ALL SELECT format('DROP RULE %I ON %s', rulename, ev_class::regclass) FROM pg_rewrite WHERE ev_class = ANY ($1)
  UNION ALL SELECT format('DROP STATISTICS %s.%I', stxnamespace::regnamespace, stxname)
    FROM pg_statistic_ext WHERE stxrelid = ANY ($1)`;
/** A child may have a second parent, in which the rows of its copy would appear. */
const PARENTS = `SELECT CASE WHEN relispartition THEN format('ALTER TABLE %s DETACH PARTITION %s', inhparent::regclass, inhrelid::regclass)
    ELSE format('ALTER TABLE %s NO INHERIT %s', inhrelid::regclass, inhparent::regclass) END AS statement
  FROM pg_inherits JOIN pg_class ON oid = inhrelid
  WHERE inhrelid = ANY ($1) AND inhparent <> ALL ($1) AND relkind IN ('r', 'p', 'f')`;
const ATTACHMENT = `SELECT format('ALTER TABLE %s DETACH PARTITION %s', inhparent::regclass, oid::regclass) AS detach,
    format('ALTER TABLE %s ATTACH PARTITION %s %s', inhparent::regclass, oid::regclass, pg_get_expr(relpartbound, oid)) AS attach
  FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE oid = $1 AND relispartition`;
const STORED_TABLES = `SELECT c.oid::regclass::text AS name FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind = 'r' AND nspname !~ '^(pg_|information_schema$)' AND ($1::oid[] IS NULL OR c.oid = ANY ($1))`;

const TABLES_PER_COUNT = 20;

export async function partsOf(query: Query, table: Pick<Relation, 'schema' | 'name'>): Promise<readonly Relation[]> {
  return (await query(PARTS, [qualified(table)])) as unknown as readonly Relation[];
}

/** The rows in these tables, or in the whole database. Foreign tables are not read. */
export async function countRows(query: Query, parts?: readonly Relation[]): Promise<number> {
  let rows = 0;
  const tables = await query(STORED_TABLES, [parts?.map(({ oid }) => oid) ?? null]);
  for (const some of chunksOf(tables, TABLES_PER_COUNT)) {
    const counts = await query(some.map(({ name }) => `SELECT count(*) FROM ONLY ${String(name)}`).join(' UNION ALL '));
    for (const { count } of counts) rows += Number(count);
  }
  return rows;
}

export function qualified({ schema, name }: Pick<Relation, 'schema' | 'name'>): string {
  return `${identifier(schema)}.${identifier(name)}`;
}

export function isIndex({ kind }: Relation): boolean {
  return kind.toLowerCase() === 'i';
}

/**
 * Detaches the table if it is a partition, and returns the statement that attaches it again. pg_dump would attach it first, and the
 * live parent would then give it a second set of indexes.
 */
export async function detachPartition(query: Query, [table]: readonly Relation[]): Promise<readonly string[]> {
  await query(
    'SET session_replication_role = replica; SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3',
  );
  const rows = await query(ATTACHMENT, [table?.oid]);
  for (const { detach } of rows) await query(String(detach));
  return rows.map(({ attach }) => String(attach));
}

/** Makes a table that gets a new name stand alone. */
export async function cutTies(query: Query, parts: readonly Relation[]): Promise<void> {
  const oids = parts.map(({ oid }) => oid);
  // Event triggers of the dumped database must not fire.
  await query('SET session_replication_role = replica');
  for (const text of [PARENTS, TIES])
    for (const { statement } of await query(text, [oids])) await query(String(statement));
}

/** Returns the parts with their final names. */
export async function renameParts(
  query: Query,
  parts: readonly Relation[],
  names: ReadonlyMap<string, string>,
): Promise<readonly Relation[]> {
  await query('SET session_replication_role = replica');
  for (const part of parts) {
    const name = names.get(qualified(part));
    if (name !== undefined) await query(`ALTER TABLE ${qualified(part)} RENAME TO ${identifier(name)}`);
  }
  return parts.map((part) => ({ ...part, name: names.get(qualified(part)) ?? part.name }));
}

/** With their indexes. */
export async function bytesOf(query: Query, parts: readonly Relation[]): Promise<number> {
  const oids = parts.flatMap(({ oid, kind }) => (kind === 'r' ? oid : []));
  const [row] = await query('SELECT sum(pg_total_relation_size(oid)) AS bytes FROM unnest($1::oid[]) oid', [oids]);
  return Number(row?.['bytes'] ?? 0);
}
