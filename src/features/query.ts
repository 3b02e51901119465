import type { Query, SqlOptions } from './feature.ts';

/** SQL for the rows of `select` as a JSON array. In JSON, 64-bit integers arrive as numbers and times as ISO 8601. */
export function jsonRows(select: string): string {
  return `(select coalesce(json_agg(r), '[]') from (${select}) r)`;
}

/** The caller guarantees that `select` has the columns of `Row`. */
export async function selectRows<Row>(query: Query, select: string, values: readonly unknown[] = []): Promise<Row[]> {
  const [result] = await query(`select ${jsonRows(select)} as rows`, values);
  return (result?.['rows'] ?? []) as Row[];
}

/** For a statement that always returns one row. */
export async function selectRow<Row>(query: Query, select: string, values: readonly unknown[] = []): Promise<Row> {
  const [row] = await selectRows<Row>(query, select, values);
  if (row === undefined) throw new Error('the query returned no row');
  return row;
}

/** For readings that repeat every few seconds. They share a timeout, because changing it costs their connection a round trip. */
export const PERIODIC_SQL: SqlOptions = { timeoutMs: 5_000, reusesConnection: true, prepares: true };
