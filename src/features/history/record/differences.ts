// Subtracts two readings of pg_stat_statements. They are binary and sorted, because an object for each of thousands of entries costs more than the query.
import { rounded, sum } from '../series.ts';
import { keyParts, queryKey, type QueryUsage } from '../usage.ts';

export interface Differences {
  /** The leading entries by time and by calls, and the wanted ones. */
  readonly queries: readonly QueryUsage[];
  /** The time of the others. */
  readonly otherMs: number;
}

/** An entry has a query ID, a database and a user, and then its totals. All are big-endian. */
const AT = { idLow: 4, database: 8, user: 12, calls: 16, ms: 24, rows: 32 } as const;
export const ENTRY_BYTES = 40;
const LEADING = 100;

/** SQL for a reading in base64. */
export function readingSql(timeColumn: string): string {
  return `encode(string_agg(int8send(queryid) || oidsend(dbid) || oidsend(userid)
    || float8send(calls) || float8send(${timeColumn}) || float8send(rows), '' order by queryid, dbid, userid), 'base64')`;
}

/** An entry whose totals have fallen was evicted or reset, and starts from zero. */
export function differences(
  earlier: Buffer,
  later: Buffer,
  databases: Readonly<Record<string, string>>,
  wantedKeys: Iterable<string> = [],
): Differences {
  const [before, now] = [viewOf(earlier), viewOf(later)];
  const { calls, ms, rows, means } = growthOf(before, now);
  const [callsMin, msMin, wanted] = [threshold(calls), threshold(ms), lowBitsOf(wantedKeys)];
  const queries: QueryUsage[] = [];
  calls.forEach((count, index) => {
    const at = index * ENTRY_BYTES;
    if (count === 0 || (count <= callsMin && (ms[index] ?? 0) <= msMin && !wanted.has(now.getInt32(at + AT.idLow))))
      return;
    const database = String(now.getUint32(at + AT.database));
    queries.push({
      key: queryKey(String(now.getBigInt64(at)), databases[database] ?? database),
      calls: count,
      ms: rounded(ms[index] ?? 0),
      rows: Math.max(0, rows[index] ?? 0),
      was: Number.isFinite(means[index]) ? rounded(means[index] ?? 0) : undefined,
    });
  });
  return { queries, otherMs: Math.max(0, ms.reduce((a, b) => a + b, 0) - sum(queries.map((query) => query.ms))) };
}

function viewOf({ buffer, byteOffset, byteLength }: Buffer): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

/** For each entry of `now`, what it has added, and its earlier mean time. That is NaN for a new entry. */
function growthOf(before: DataView, now: DataView): Readonly<Record<'calls' | 'ms' | 'rows' | 'means', Float64Array>> {
  const [count, end] = [now.byteLength / ENTRY_BYTES, before.byteLength];
  const column = (): Float64Array => new Float64Array(count);
  const [calls, ms, rows, means] = [column(), column(), column(), column().fill(Number.NaN)];
  for (let index = 0, from = 0; index < count; index += 1) {
    const at = index * ENTRY_BYTES;
    let order = -1;
    while (from < end && (order = compare(before, from, now, at)) < 0) from += ENTRY_BYTES;
    const totalCalls = (calls[index] = now.getFloat64(at + AT.calls));
    const totalMs = (ms[index] = now.getFloat64(at + AT.ms));
    const totalRows = (rows[index] = now.getFloat64(at + AT.rows));
    if (order !== 0) continue;
    const lastCalls = before.getFloat64(from + AT.calls);
    const lastMs = before.getFloat64(from + AT.ms);
    means[index] = lastMs / lastCalls;
    if (totalCalls >= lastCalls && totalMs >= lastMs) {
      calls[index] = totalCalls - lastCalls;
      ms[index] = totalMs - lastMs;
      rows[index] = totalRows - before.getFloat64(from + AT.rows);
    }
    from += ENTRY_BYTES;
  }
  return { calls, ms, rows, means };
}

function compare(before: DataView, from: number, now: DataView, at: number): number {
  return (
    before.getInt32(from) - now.getInt32(at) ||
    before.getUint32(from + AT.idLow) - now.getUint32(at + AT.idLow) ||
    before.getUint32(from + AT.database) - now.getUint32(at + AT.database) ||
    before.getUint32(from + AT.user) - now.getUint32(at + AT.user)
  );
}

function threshold(values: Float64Array): number {
  return values.toSorted().at(-LEADING - 1) ?? 0;
}

/** A chance match only adds an entry. */
function lowBitsOf(keys: Iterable<string>): ReadonlySet<number> {
  const ids = Array.from(keys, (key) => keyParts(key).query_id).filter((id) => /^-?\d+$/.test(id));
  return new Set(ids.map((id) => Number(BigInt.asIntN(32, BigInt(id)))));
}
