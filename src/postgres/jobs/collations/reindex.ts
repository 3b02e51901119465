// The steps of a rebuild that a major upgrade and a change of collation library share.
import { stat, statfs } from 'node:fs/promises';
import { sizeText } from '../../../core/model/units.ts';
import { NO_TEMP_FILE_LIMIT } from '../../access/sql/session-settings.ts';
import { type Affected, BOUNDARY, type Boundary, type Query } from './affected.ts';

export const DATABASES = 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1';

const REINDEX = ({ name }: Affected): string => `run: REINDEX INDEX CONCURRENTLY ${name};`;
const REMEDIES: Readonly<Record<Affected['kind'], (object: Affected) => string>> = {
  'unique index': REINDEX,
  index: REINDEX,
  'exclusion constraint': ({ name }) => `when its table can be locked, run: REINDEX INDEX ${name};`,
  leftover: ({ name }) => `run: DROP INDEX CONCURRENTLY ${name};`,
  'partition key': () => 'check that each row is still in the right partition',
  'check constraint': () => 'check that the rows still satisfy it',
  column: () => 'compute its values again with UPDATE',
  'materialized view': ({ name }) => `run: REFRESH MATERIALIZED VIEW ${name};`,
};

/** Those that enforce a constraint come first, because they admit wrong rows meanwhile. An exclusion constraint needs a lock. */
export function rebuildOrder(objects: readonly Affected[], isOffline: boolean): readonly Affected[] {
  const kinds = ['unique index', ...(isOffline ? ['exclusion constraint'] : []), 'index'];
  return kinds.flatMap((kind) => objects.filter((each) => each.kind === kind).toSorted((a, b) => a.bytes - b.bytes));
}

export function totalBytes(objects: readonly Affected[]): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function objectText({ kind, name, database }: Affected): string {
  return `${kind} ${name} in database ${database}`;
}

export function remedyLine(object: Affected): string {
  return `${objectText(object)} (new ${object.reason}): ${REMEDIES[object.kind](object)}`;
}

export function isPartitionKey({ kind }: Affected): boolean {
  return kind === 'partition key';
}

export interface IndexFile {
  readonly bytes: number;
  readonly device: number;
}

/** A full disk would stop the primary. The copy needs room, and so do its temporary files and its WAL. */
export async function assertRoom(query: Query, name: string): Promise<IndexFile> {
  const [row] = await query(
    "SELECT current_setting('data_directory') AS dir, pg_relation_filepath($1::regclass) AS file, pg_relation_size($1::regclass)::float8 AS bytes",
    [name],
  );
  const { dir, file, bytes } = row as { dir: string; file: string; bytes: number };
  const { bavail, bsize } = await statfs(`${dir}/${file}`);
  if (bavail * bsize < 3 * bytes)
    throw new Error(`its disk has ${sizeText(bavail * bsize)} free, and the rebuild may need ${sizeText(3 * bytes)}`);
  return { bytes, device: (await stat(`${dir}/${file}`)).dev };
}

export async function reindex(query: Query, how: 'INDEX' | 'INDEX CONCURRENTLY', name: string): Promise<void> {
  await assertRoom(query, name);
  await query(`SET ${NO_TEMP_FILE_LIMIT}`);
  await query(`REINDEX ${how} ${name}`);
}

export async function boundaryNow(query: Query): Promise<Boundary> {
  await query('BEGIN');
  const [row] = await query('SELECT pg_current_xact_id()::xid::text AS xid, lo_create(0)::text AS oid');
  await query('ROLLBACK');
  return BOUNDARY.parse(row);
}
