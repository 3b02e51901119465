// Asks PostgreSQL what DROP TABLE ... CASCADE takes along, by trying it in the copy, and which of those objects the live database has.
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { qualified } from '../table/parts.ts';
import type { Destination } from './destinations.ts';

export interface DroppedObject {
  /** The OIDs of its catalog and of itself, as in an archive. A column has its number too. */
  readonly object: string;
  /** As pg_identify_object has it, such as `view` or `table constraint`. */
  readonly type: string;
  /** With its type, such as `view public.totals`. */
  readonly name: string;
  /** The relation that it is a part of. */
  readonly holder: string | null;
  /** PostgreSQL creates it along with another object, as it does the triggers of a foreign key. */
  readonly isDerived: boolean;
  /** It is the query of a view. */
  readonly isQuery: boolean;
  /** For a foreign key: the table that it refers to, and the key of a partitioned table that it comes from. */
  readonly referenced: string | null;
  readonly inheritedFrom: string | null;
  readonly needs: readonly string[];
}

export interface Dropped {
  readonly objects: readonly DroppedObject[];
  /** The names of the other relations and the publications that those need. */
  readonly survivors: ReadonlyMap<string, string>;
}

const DEPENDENTS = 'SELECT DISTINCT classid, objid, objsubid FROM pg_catalog.pg_depend WHERE objid >= 16384';

const keyOf = (catalog: string, oid: string, column = '0'): string =>
  `concat_ws(' ', ${catalog}::oid, ${oid}, nullif(${column}, 0))`;
const relation = (oid: string): string => `'pg_class'::regclass::oid || ' ' || nullif(${oid}, 0)`;

const DESCRIPTIONS = `WITH gone AS (SELECT * FROM json_to_recordset($1) g(classid oid, objid oid, objsubid int)),
  holders(classid, objid, holder, derived) AS (
    SELECT tableoid, oid, conrelid, contype = 't' OR conparentid <> 0 FROM pg_constraint
    UNION ALL SELECT tableoid, oid, tgrelid, tgisinternal OR tgparentid <> 0 FROM pg_trigger
    UNION ALL SELECT tableoid, oid, ev_class, false FROM pg_rewrite
    UNION ALL SELECT tableoid, oid, polrelid, false FROM pg_policy
    UNION ALL SELECT tableoid, oid, adrelid, false FROM pg_attrdef
    UNION ALL SELECT tableoid, oid, stxrelid, false FROM pg_statistic_ext
    UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, false FROM pg_index)
  SELECT ${keyOf('classid', 'objid', 'objsubid')} AS object, type, type || ' ' || identity AS name,
    ${relation('CASE objsubid WHEN 0 THEN holder ELSE objid END')} AS holder, coalesce(derived, false) AS "isDerived",
    w.oid IS NOT NULL AS "isQuery", ${relation('k.confrelid')} AS referenced, p.tableoid || ' ' || p.oid AS "inheritedFrom",
    ARRAY(SELECT DISTINCT unnest(ARRAY[${keyOf('refclassid', 'refobjid')}, ${keyOf('refclassid', 'refobjid', 'refobjsubid')}])
      FROM pg_depend d WHERE (d.classid, d.objid, d.objsubid) = (gone.classid, gone.objid, gone.objsubid)) AS needs
  FROM gone LEFT JOIN holders USING (classid, objid)
    LEFT JOIN pg_rewrite w ON (w.tableoid, w.oid) = (classid, objid) AND ev_type = '1'
    LEFT JOIN pg_constraint k ON (k.tableoid, k.oid) = (classid, objid)
    LEFT JOIN pg_constraint p ON p.oid = k.conparentid AND p.conrelid <> k.conrelid,
    pg_identify_object(classid, objid, objsubid)
  ORDER BY objid, objsubid`;

const SURVIVORS = `SELECT ${keyOf('classid', 'objid')} AS object, type || ' ' || identity AS name
  FROM (SELECT tableoid, oid FROM pg_class WHERE oid >= 16384 AND relkind NOT IN ('i', 'I', 'c') UNION ALL SELECT tableoid, oid FROM pg_publication) o(classid, objid)
    JOIN unnest($1::text[]) needed ON needed = ${keyOf('classid', 'objid')}, pg_identify_object(classid, objid, 0)`;

/** It takes no locks. */
const PRESENT = `SELECT wanted AS name FROM (${DEPENDENTS} AND classid = ANY ($1) UNION SELECT tableoid, oid, 0 FROM pg_publication) o,
  pg_identify_object(classid, objid, objsubid) JOIN unnest($2::text[]) wanted ON wanted = type || ' ' || identity`;

/** Runs in the copy, and changes nothing there. */
export async function readDropped(query: Query, tables: readonly Destination[]): Promise<Dropped> {
  if (tables.length === 0) return { objects: [], survivors: new Map() };
  await query(`BEGIN; CREATE TEMP TABLE earlier AS ${DEPENDENTS}`);
  await query(`DROP TABLE ${tables.map(({ table }) => qualified(table)).join(', ')} CASCADE`);
  const gone = await selectRows(query, `TABLE pg_temp.earlier EXCEPT ${DEPENDENTS}`);
  await query('ROLLBACK');
  const objects = await selectRows<DroppedObject>(query, DESCRIPTIONS, [JSON.stringify(gone)]);
  const dropped = new Set(objects.map(({ object }) => object));
  const needed = new Set(objects.flatMap(({ needs }) => needs.filter((object) => !dropped.has(object))));
  const survivors = await selectRows<{ object: string; name: string }>(query, SURVIVORS, [[...needed]]);
  return { objects, survivors: new Map(survivors.map(({ object, name }) => [object, name])) };
}

/** Runs in the live database. Returns the names that it has. */
export async function readPresent(query: Query, { objects, survivors }: Dropped): Promise<ReadonlySet<string>> {
  const all = [...objects, ...[...survivors].map(([object, name]) => ({ object, name }))];
  const catalogs = new Set(all.map(({ object }) => object.split(' ')[0]));
  await query('SET quote_all_identifiers = off');
  const rows = await query(PRESENT, [[...catalogs], all.map(({ name }) => name)]);
  return new Set(rows.map(({ name }) => String(name)));
}

export function oidOf({ object }: Pick<DroppedObject, 'object'>): string {
  return object.split(' ')[1] ?? '';
}

/** The `object` of a relation. The OID of pg_class is the same in every version. */
export function relationObject({ oid }: { readonly oid: number | string }): string {
  return `1259 ${oid}`;
}
