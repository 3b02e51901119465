// Chooses the names under which the parts of a restored table arrive in the live database.
import { withSuffix } from '../../admin/roles/steps.ts';
import type { Query } from '../../feature.ts';
import { qualified, type Relation } from './parts.ts';

/** The new name of each object that gets one, by its qualified name in the dump. */
export type NewNames = ReadonlyMap<string, string>;

type Name = Pick<Relation, 'schema' | 'name'>;

/** A table also takes the name of a type. */
export const RELATION_NAMES = `SELECT relnamespace, relname FROM pg_class UNION ALL SELECT typnamespace, typname FROM pg_type WHERE typelem = 0`;
export const STATISTICS_NAMES = 'SELECT stxnamespace, stxname FROM pg_statistic_ext';

/** For a table that gets a new name. It is the first of the `parts`. */
export function namesAfter(table: string, parts: readonly Relation[], plainIndexes: readonly Name[]): NewNames {
  const all = [...parts, ...plainIndexes.map((index) => ({ ...index, kind: 'i' }))];
  return new Map(
    all.map((part, at) => [qualified(part), at === 0 ? table : withSuffix(table, `_${part.kind.toLowerCase()}${at}`)]),
  );
}

/**
 * Runs in the live database, and finds a free name for each of the objects whose name is taken there. A renamed table keeps the names of
 * its indexes, sequences and partitions. `catalog` selects the existing names. `reserved` are those that the scratch database has.
 */
export async function freeNames(
  query: Query,
  catalog: string,
  objects: readonly Name[],
  reserved: readonly Name[],
): Promise<NewNames> {
  const select = `SELECT nspname AS schema, name FROM (${catalog}) names(namespace, name)
    JOIN pg_namespace n ON n.oid = namespace WHERE nspname = ANY ($1::name[])`;
  const rows = (await query(select, [objects.map(({ schema }) => schema)])) as unknown as readonly Name[];
  const live = new Set(rows.map(qualified));
  const taken = new Set([...live, ...[...objects, ...reserved].map(qualified)]);
  const names = new Map<string, string>();
  for (const { schema, name } of objects.filter((each) => live.has(qualified(each)))) {
    let free = withSuffix(name, '_restored');
    for (let count = 2; taken.has(qualified({ schema, name: free })); count += 1)
      free = withSuffix(name, `_restored${count}`);
    taken.add(qualified({ schema, name: free }));
    names.set(qualified({ schema, name }), free);
  }
  return names;
}
