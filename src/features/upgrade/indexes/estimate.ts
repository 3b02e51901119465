// How long clients wait if the affected indexes are rebuilt before the start.
import type { Affected } from '../../../postgres/jobs/collations/affected.ts';
import type { Connect } from './rebuild.ts';

export interface IndexSize {
  readonly method: string;
  readonly indexBytes: number;
  readonly tableBytes: number;
}

/** Assumed speeds in bytes per millisecond, for one process. A B-tree is mostly sorting. The other methods also parse the table's text. */
const SPEED = { scan: 100_000, btree: 15_000, otherMethod: 5_000, walToStandby: 40_000 };
/** A connection, and the flush of the new file. */
const PER_INDEX_MS = 50;

/** The planner's page counts can be far too low, so this reads the sizes of the files. */
const SIZES = `SELECT amname AS method, pg_relation_size(indexrelid)::float8 AS "indexBytes", pg_table_size(indrelid)::float8 AS "tableBytes"
  FROM unnest($1::text[]) name JOIN pg_index ON indexrelid = to_regclass(name) JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam`;

export async function readSizes(connect: Connect, indexes: readonly Affected[]): Promise<readonly IndexSize[]> {
  const sizes: unknown[][] = [];
  for (const database of new Set(indexes.map((each) => each.database))) {
    const names = indexes.filter((each) => each.database === database).map(({ name }) => name);
    sizes.push([...(await connect(database, (query) => query(SIZES, [names])))]);
  }
  return sizes.flat() as readonly IndexSize[];
}

/** It includes sending the WAL of the rebuild, because the first commit waits until a standby has that. */
export function rebuildMs(sizes: readonly IndexSize[]): number {
  const each = sizes.map(({ method, indexBytes, tableBytes }) => {
    const buildMs =
      method === 'btree'
        ? tableBytes / SPEED.scan + indexBytes / SPEED.btree
        : (tableBytes + indexBytes) / SPEED.otherMethod;
    return PER_INDEX_MS + buildMs + indexBytes / SPEED.walToStandby;
  });
  return Math.round(each.reduce((sum, ms) => sum + ms, 0));
}
