// Reduces a relation's data to a value that can be compared. Each server computes its own, so no row is transferred.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import type { ImportRequest } from '../api.ts';
import { chunksOf } from '../lists.ts';
import { scanTable } from '../source/scan.ts';
import type { Relation } from './inventory.ts';

const PIECE_BYTES = 2 ** 22;
const SEQUENCES_PER_QUERY = 200;

const sumOf = (hash: string): string => `coalesce(sum(('x' || left(${hash}, 16))::bit(64)::bigint), 0)`;

/** A large object can exceed the size of a value, so it is read in pieces. */
const LARGE_OBJECTS = `
  with recursive pieces(id, position, is_last, hash) as (
    select oid, 0::bigint, false, '' from pg_largeobject_metadata
    union all select id, position + ${PIECE_BYTES}, length(data) < ${PIECE_BYTES}, md5(data)
      from pieces, lateral (select lo_get(id, position, ${PIECE_BYTES}) as data offset 0) piece where not is_last)
  select count(*) filter (where is_last) || ':' || ${sumOf('md5(row(id, position, hash)::text)')} as checksum from pieces`;

export function isLockTimeout(error: unknown): boolean {
  return error instanceof SqlFailure && error.code === '55P03';
}

function rowsOf({ name, filter, isBuiltIn }: Relation): string {
  const declared = `only ${name} ${filter ?? ''}`;
  return isBuiltIn
    ? `only ${name} t where not exists (select from (select ctid as id from ${declared}) d where d.id = t.ctid)`
    : declared;
}

export interface Checksums {
  /** ROWS:SUM, with the sum of the rows' hashes. It leaves out generated columns. */
  readonly checksum: string;
  /** A sum for each generated column, by its name. */
  readonly generated?: Readonly<Record<string, string>> | undefined;
}

/** Reads the relation once. With another locale, the two encodings may differ. */
export async function checksumsOf(query: Query, relation: Relation, { locale }: ImportRequest): Promise<Checksums> {
  const hashOf = (values: readonly string[]): string => {
    const row = `row(${values.join(', ')})::text`;
    return locale === undefined ? `md5(${row})` : `md5(convert_to(${row}, 'UTF8'::name))`;
  };
  const generated = relation.generated.map(({ column }, index) => ({ column, alias: `generated_${index}` }));
  const values = [
    `${hashOf(relation.columns.map(identifier))} as hash`,
    ...generated.map(({ column, alias }) => `${identifier(column)} as ${alias}`),
  ];
  // With exact types, no overload in the search path of scanTable can win. The row's hash ties a generated value to its row.
  const sums = [
    `count(*)::text || ':' || ${sumOf('hash')}::text as checksum`,
    ...generated.map(({ alias }) => `${sumOf(hashOf(['hash', alias]))}::text as ${alias}`),
  ];
  // OFFSET keeps the planner from computing the hash again for each sum.
  const rows = `select ${values.join(', ')} from ${rowsOf(relation)} ${generated.length > 0 ? 'offset 0' : ''}`;
  const [found = {}] = await (relation.kind === 'large_objects'
    ? query(LARGE_OBJECTS)
    : scanTable(query, relation.name, `select ${sums.join(', ')} from (${rows}) hashed`));
  return {
    checksum: String(found['checksum']),
    generated: Object.fromEntries(generated.map(({ column, alias }) => [column, String(found[alias])])),
  };
}

/** Undefined if the user may not read it, or if it stays locked. Call it outside a transaction. */
export async function countRows(query: Query, relation: Relation): Promise<number | undefined> {
  if (!relation.isReadable) return relation.bytes === 0 ? 0 : undefined;
  try {
    const [found] = await (relation.kind === 'large_objects'
      ? query('select count(*) from pg_largeobject_metadata')
      : scanTable(query, relation.name, `select count(*) from ${rowsOf(relation)}`));
    return Number(found?.['count']);
  } catch (error) {
    if (isLockTimeout(error)) return undefined;
    throw error;
  }
}

/** The value that each sequence returns next, by its key. */
export async function nextValues(query: Query, sequences: readonly Relation[]): Promise<ReadonlyMap<string, bigint>> {
  const select = ({ key, name }: Relation): string =>
    `select ${literal(key)} as key, tableoid as id, last_value, is_called from ${name}`;
  const values = new Map<string, bigint>();
  for (const chunk of chunksOf(sequences, SEQUENCES_PER_QUERY)) {
    const rows = await query(`select key, last_value::numeric + is_called::int * seqincrement as next
      from (${chunk.map(select).join(' union all ')}) s join pg_sequence on seqrelid = id`);
    for (const { key, next } of rows) values.set(String(key), BigInt(String(next)));
  }
  return values;
}
