// Finds one table in an archive, with what it needs and what it loses when it is restored alone. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { ifAny } from '../../import/lists.ts';
import {
  type ArchiveEntry,
  type Entries,
  entryName,
  except,
  isPlainIndex,
  withDependents,
  withNeeded,
} from '../../import/load/archive.ts';
import { namedByFunctions, rowsOf } from '../../import/load/named-objects.ts';

export interface TableEntries {
  /** The table with its partitions or children, and all that is restored with them. */
  readonly own: Entries;
  /** Those of `own` that calculate or check values during the load, with all that they need. */
  readonly evaluated: Entries;
  readonly notes: readonly string[];
}

/** Other tables' entries of these types can need the table too. Its own have names that start with the table's. */
const NAMED_AFTER_TABLE = /^(DEFAULT|((CHECK|FK) )?CONSTRAINT|TRIGGER|RULE|POLICY|ROW SECURITY)$/;
const ADDITION = /^(TABLE DATA|INDEX|SEQUENCE|STATISTICS|COMMENT|ACL|SECURITY LABEL) /;
/** What would tie a copy to live tables, or clash with the original by name. */
const TIE = /^(FK CONSTRAINT|TRIGGER|RULE|STATISTICS)$/;
/** Planning any query on a table, even a count of its rows, looks into the functions of its statistics. */
const EVALUATED = /^(TABLE|INDEX|STATISTICS|(CHECK )?CONSTRAINT)$/;
/** A column of such a type can name any object, which must then exist. */
const OBJECT_COLUMN = / reg(class|type|proc|oper|namespace|config|dictionary|collation)/;

/** The name is read as in SQL, or else literally. Without a schema, it is in `public`. */
export function findNamed<Table extends Pick<ArchiveEntry, 'schema' | 'name'>>(
  tables: readonly Table[],
  wanted: string,
): Table | undefined {
  const spellings = ({ schema, name }: Table): readonly string[] =>
    [`${schema}.`, `${identifier(schema)}.`, ...(schema === 'public' ? [''] : [])].flatMap((prefix) => [
      prefix + name,
      prefix + identifier(name),
    ]);
  const spelled = (text: string): Table | undefined => tables.find((table) => spellings(table).includes(text));
  return spelled(wanted) ?? spelled(wanted.toLowerCase());
}

export function findTable(entries: Entries, wanted: string): ArchiveEntry | undefined {
  return findNamed(
    entries.filter(({ type }) => type === 'TABLE'),
    wanted,
  );
}

function keyOf({ schema, name }: ArchiveEntry): string {
  return JSON.stringify([schema, name]);
}

/** A table that only has a column of the row type needs the table too, but is no child. */
export function familyOf(entries: Entries, roots: Entries): Entries {
  const partitions = new Set(entries.filter(({ type }) => type === 'TABLE ATTACH').map(keyOf));
  const isChild = (entry: ArchiveEntry): boolean =>
    partitions.has(keyOf(entry)) || /^INHERITS \(| ATTACH PARTITION | PARTITION OF /m.test(entry.sql);
  return withDependents(entries, roots, (entry) => /^(FOREIGN )?TABLE$/.test(entry.type) && isChild(entry));
}

export function belongingTo(entries: Entries, tables: Entries): Entries {
  const byId = new Map(tables.map((table) => [table.id, table]));
  const isOfTable = ({ needs, schema, name }: ArchiveEntry): boolean =>
    needs
      .flatMap((id) => byId.get(id) ?? [])
      .some((table) => table.schema === schema && `${name} `.startsWith(`${table.name} `));
  const all = withDependents(entries, tables, (entry) =>
    NAMED_AFTER_TABLE.test(entry.type) ? isOfTable(entry) : entry.type === 'TABLE ATTACH' || ADDITION.test(entry.text),
  );
  // If the table is a partition itself, its indexes join those of its parent when it is attached.
  // An entry that joins two indexes needs both of their tables. It may also need the constraints of any table above them.
  return all.filter(
    ({ type, needs }) => type !== 'INDEX ATTACH' || new Set(needs.filter((id) => byId.has(id))).size > 1,
  );
}

export function tableEntries(entries: Entries, root: ArchiveEntry, isRenamed: boolean): TableEntries {
  const all = belongingTo(entries, familyOf(entries, [root]));
  const ties = isRenamed ? all.filter(({ type }) => TIE.test(type)) : [];
  const own = except(all, withDependents(all, ties));
  const others = except(withDependents(entries, all), all).filter(
    ({ object, type }) => !object.startsWith('0 ') && type !== '',
  );
  const published = others.filter(({ type }) => type === 'PUBLICATION TABLE');
  const aboutPublications = published.map(({ sql }) =>
    isRenamed
      ? `the copy is not in the publication ${/PUBLICATION (.*?) ADD TABLE/.exec(sql)?.[1]}`
      : `the table has lost its place in a publication; run this, and then refresh the subscriptions: ${sql}`,
  );
  const notes = [
    ...ifAny(ties.map(entryName), (names) => `under a new name, the table lacks these: ${names}`),
    ...new Set(aboutPublications),
    ...ifAny(
      isRenamed ? [] : except(others, published).map(entryName),
      (names) => `these objects depended on the table, and were not restored: ${names}`,
    ),
  ];
  return { own, notes, evaluated: evaluatedWith(entries, own) };
}

export function evaluatedWith(entries: Entries, own: Entries): Entries {
  return withNeeded(
    entries,
    [...own, ...ofReferencedTables(entries, own)].filter(({ type }) => EVALUATED.test(type)),
  );
}

/** Checking a foreign key plans a query on the live table that it refers to, which looks into the functions of that table's indexes. */
function ofReferencedTables(entries: Entries, own: Entries): Entries {
  const needed = new Set(own.flatMap(({ type, needs }) => (type === 'FK CONSTRAINT' ? needs : [])));
  const tables = entries.filter(({ id, type }) => type === 'TABLE' && needed.has(id));
  return belongingTo(entries, familyOf(entries, tables));
}

/** The checks that older rows may violate. A partition needs those of its parents too, or it could not be attached. */
function unvalidatedChecks(entries: Entries, own: Entries): Entries {
  const ids = new Set(own.map(({ id }) => id));
  const tables = withNeeded(entries, own).filter(({ type }) => type === 'TABLE');
  const appliesToOwn = ({ needs }: ArchiveEntry): boolean => {
    const holders = tables.filter(({ id }) => needs.includes(id));
    return holders.length > 0 && familyOf(entries, holders).some(({ id }) => ids.has(id));
  };
  return entries.filter(
    (entry) => /^(CHECK )?CONSTRAINT$/.test(entry.type) && / NOT VALID;$/m.test(entry.sql) && appliesToOwn(entry),
  );
}

/** The entries that attach one of the `chosen` tables to another. Without them, a check would not reach the lower levels. */
function attachmentsAmong(entries: Entries, chosen: Entries): Entries {
  const ids = new Set(chosen.map(({ id }) => id));
  return entries.filter(({ type, needs }) => type === 'TABLE ATTACH' && needs.every((id) => ids.has(id)));
}

/** The objects that functions seem to name while the `chosen` entries calculate or check values, with all that those need. */
function namedInEvaluation(entries: Entries, chosen: Entries): Entries {
  const evaluated = chosen.filter(({ type }) => EVALUATED.test(type));
  return namedByFunctions(entries, withNeeded(entries, evaluated));
}

/**
 * What the scratch database needs, which does not include the plain indexes. `lookups` has the rows of the other tables that the
 * table's constraints and generated columns may read. `afterRows` is not among the `definitions`.
 */
export function scratchEntries(
  entries: Entries,
  { own }: TableEntries,
): Record<'required' | 'definitions' | 'lookups' | 'afterRows', Entries> {
  const required = except(own, withDependents(own, own.filter(isPlainIndex)));
  const namesObjects = withNeeded(entries, required).some(
    ({ type, sql }) => /^(TABLE|TYPE|DOMAIN)$/.test(type) && OBJECT_COLUMN.test(sql),
  );
  const nameable = namesObjects ? entries.filter(({ section, type }) => section === 'pre-data' && type !== '') : [];
  // The dump does not say which extension has the default operator class of an exclusion constraint.
  const hasExclusion = required.some(({ sql }) => sql.includes(' EXCLUDE USING '));
  const extensions = hasExclusion ? entries.filter(({ type }) => type === 'EXTENSION') : [];
  const checks = unvalidatedChecks(entries, own);
  const needed = withNeeded(entries, [...required, ...nameable, ...extensions, ...checks]);
  // Creating another table, such as one that a foreign key refers to, looks into its functions too.
  const definitions = withDependents(
    entries,
    [...needed, ...attachmentsAmong(entries, needed), ...namedInEvaluation(entries, needed)],
    ({ type }) => type === 'ACL',
  );
  const afterRows = withDependents(definitions, checks);
  return {
    required,
    definitions: except(definitions, afterRows),
    lookups: except(rowsOf(entries, namedInEvaluation(entries, required)), own),
    afterRows,
  };
}
