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
const NONE = -1;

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
  const matches = matchesOf(before, now);
  const last = (index: number, field: number): number =>
    matches[index] === NONE ? 0 : before.getFloat64((matches[index] ?? 0) + field);
  const current = (index: number, field: number): number => now.getFloat64(index * ENTRY_BYTES + field);
  const growth = (index: number, field: number): number => {
    const isReset = current(index, AT.calls) < last(index, AT.calls) || current(index, AT.ms) < last(index, AT.ms);
    return current(index, field) - (isReset ? 0 : last(index, field));
  };
  const [calls, ms] = [matches.map((_, at) => growth(at, AT.calls)), matches.map((_, at) => growth(at, AT.ms))];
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
      ms: rounded(growth(index, AT.ms)),
      rows: Math.max(0, growth(index, AT.rows)),
      was: last(index, AT.calls) === 0 ? undefined : rounded(last(index, AT.ms) / last(index, AT.calls)),
    });
  });
  return { queries, otherMs: Math.max(0, ms.reduce((a, b) => a + b, 0) - sum(queries.map((query) => query.ms))) };
}

function viewOf({ buffer, byteOffset, byteLength }: Buffer): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

/** For each entry of `now`, its offset in `before`. */
function matchesOf(before: DataView, now: DataView): Float64Array {
  const order = (from: number, at: number): number =>
    before.getInt32(from) - now.getInt32(at) ||
    before.getUint32(from + AT.idLow) - now.getUint32(at + AT.idLow) ||
    before.getUint32(from + AT.database) - now.getUint32(at + AT.database) ||
    before.getUint32(from + AT.user) - now.getUint32(at + AT.user);
  let next = 0;
  return new Float64Array(now.byteLength / ENTRY_BYTES).map((_, index) => {
    for (; next < before.byteLength; next += ENTRY_BYTES) {
      const found = order(next, index * ENTRY_BYTES);
      if (found >= 0) return found === 0 ? next : NONE;
    }
    return NONE;
  });
}

function threshold(values: Float64Array): number {
  return values.toSorted().at(-LEADING - 1) ?? 0;
}

/** A chance match only adds an entry. */
function lowBitsOf(keys: Iterable<string>): ReadonlySet<number> {
  const ids = Array.from(keys, (key) => keyParts(key).query_id).filter((id) => /^-?\d+$/.test(id));
  return new Set(ids.map((id) => Number(BigInt.asIntN(32, BigInt(id)))));
}
