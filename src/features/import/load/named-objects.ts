// Finds the objects that a function's text names. pg_dump does not know that the function needs them. Pure.
import { groupedBy } from '../lists.ts';
import { type ArchiveEntry, type Entries, except, withDependents } from './archive.ts';

const NAMEABLE = /^(FUNCTION|AGGREGATE|TABLE|VIEW|SEQUENCE|TYPE|DOMAIN|COLLATION|TEXT SEARCH .*)$/;
/** A function can use these without spelling their names. */
const UNNAMED = /^(EXTENSION|OPERATOR|CAST)$/;
const WORD = /"((?:[^"\n]|"")+)"|[\p{L}_][\p{L}\d_]*/gu;
/** A name that more schemas have belongs to tenants. It counts only in `public`, and in the schemas that the function mentions. */
const SCHEMAS_MAX = 10;

/** Returns a function that gives the objects that an entry seems to name, if that entry is a function. */
export function nameFinder(entries: Entries): (entry: ArchiveEntry) => Entries {
  const byName = groupedBy(
    entries.filter(({ type }) => NAMEABLE.test(type)),
    ({ name }) => name.replace(/\(.*/, ''),
  );
  const homes = new Map([...byName].map(([name, all]) => [name, groupedBy(all, ({ schema }) => schema)]));
  const schemas = new Set(entries.map(({ schema }) => schema));
  return ({ type, sql }) => {
    if (type !== 'FUNCTION') return [];
    const words = [
      ...new Set([...sql.matchAll(WORD)].map(([word, quoted]) => quoted?.replaceAll('""', '"') ?? word.toLowerCase())),
    ];
    const near = ['public', ...words.filter((word) => schemas.has(word))];
    return words.flatMap((word) => {
      const bySchema = homes.get(word);
      if (bySchema === undefined || bySchema.size <= SCHEMAS_MAX) return byName.get(word) ?? [];
      return near.flatMap((schema) => bySchema.get(schema) ?? []);
    });
  };
}

/** Returns a function that gives some entries, and all that they need or name. Its time depends only on the size of its result. */
function reachFinder(entries: Entries): (start: Entries) => Entries {
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const namedBy = nameFinder(entries);
  const links = new Map<ArchiveEntry, Entries>();
  return (start) => {
    const reached = new Set(start);
    for (const entry of reached) {
      const next = links.get(entry) ?? [...entry.needs.flatMap((id) => byId.get(id) ?? []), ...namedBy(entry)];
      links.set(entry, next);
      for (const each of next) reached.add(each);
    }
    return [...reached];
  };
}

function isUnnamed({ type }: ArchiveEntry): boolean {
  return UNNAMED.test(type);
}

/** The objects that the functions among `chosen` seem to name, with all that those need. */
export function namedByFunctions(entries: Entries, chosen: Entries): Entries {
  const functions = chosen.filter(({ type }) => type === 'FUNCTION');
  if (functions.length === 0) return [];
  const reached = new Set(reachFinder(entries)([...functions, ...entries.filter(isUnnamed)]));
  return entries.filter((entry) => reached.has(entry));
}

/** The entries with the rows of the tables among `chosen`. */
export function rowsOf(entries: Entries, chosen: Entries): Entries {
  const tables = chosen.filter(({ type }) => type === 'TABLE');
  return except(
    withDependents(entries, tables, ({ section }) => section === 'data'),
    tables,
  );
}

/** Divides `rows` into parts to be loaded in turn, so that a table follows those that its checks and generated columns may read. */
export function inLevels<Rows extends Pick<ArchiveEntry, 'needs'>>(
  entries: Entries,
  rows: readonly Rows[],
): readonly (readonly Rows[])[] {
  const reach = reachFinder(entries);
  const tablesIn = (some: Entries): readonly string[] => some.flatMap(({ id, type }) => (type === 'TABLE' ? id : []));
  const shared = tablesIn(reach(entries.filter(isUnnamed)));
  const callable = new Map(
    entries.filter(({ type }) => /^(FUNCTION|DOMAIN|OPERATOR)$/.test(type)).map((entry) => [entry.id, entry]),
  );
  const readBy = new Map<string, readonly string[]>();
  for (const { id, needs } of entries.filter(({ type }) => type === 'TABLE')) {
    const reached = reach(needs.flatMap((each) => callable.get(each) ?? []));
    const read = reached.some(({ type }) => type === 'FUNCTION') ? [...tablesIn(reached), ...shared] : [];
    readBy.set(
      id,
      read.filter((each) => each !== id),
    );
  }
  const levels: (readonly Rows[])[] = [];
  for (let left = rows; left.length > 0;) {
    const read = new Set(left.flatMap(({ needs }) => needs.flatMap((table) => readBy.get(table) ?? [])));
    const isRead = ({ needs }: Rows): boolean => needs.some((table) => read.has(table));
    // Tables that name each other have no right order.
    if (left.every(isRead)) return [left, ...levels];
    levels.unshift(left.filter((each) => !isRead(each)));
    left = left.filter(isRead);
  }
  return levels;
}
