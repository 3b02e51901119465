// Subtracts two readings of pg_stat_statements. They are binary and sorted, because an object for each of thousands of entries costs more than the query.
import { rounded } from '../series.ts';
import { keyParts, queryKey, type QueryUsage } from '../usage.ts';

export interface Differences {
  /** The leading entries by time and by calls, and those that may not be left out. */
  readonly queries: readonly QueryUsage[];
  /** The total time and calls of the entries that are left out of `queries`. */
  readonly otherMs: number;
  readonly otherCalls: number;
  /** The calls of all entries, by the OIDs of their user and of their database. */
  readonly callers: ReadonlyMap<number, ReadonlyMap<number, number>>;
}

/** Whether a minor entry may be left out, by the `lowBitsOf` its key. */
export type Filter = (lowBits: number) => boolean;

/** An entry has a query ID, a database and a user, and then its totals. All are big-endian. */
const AT = { idLow: 4, database: 8, user: 12, calls: 16, ms: 24, rows: 32, blocks: 40, temp: 48, jit: 56 } as const;
export const ENTRY_BYTES = 64;
const LEADING = 100;

/** SQL for a reading in base64. */
export function readingSql(time: string, jitTime: string): string {
  const totals = ['calls', time, 'rows', 'shared_blks_hit + shared_blks_read', 'temp_blks_written', jitTime];
  return `encode(string_agg(int8send(queryid) || oidsend(dbid) || oidsend(userid)
    || ${totals.map((total) => `float8send(${total})`).join(' || ')}, '' order by queryid, dbid, userid), 'base64')`;
}

/** An entry whose totals have fallen was evicted or reset, and starts from zero. */
export function differences(
  earlier: Buffer,
  later: Buffer,
  databases: Readonly<Record<string, string>>,
  mayLeaveOut: Filter,
): Differences {
  const before = viewOf(earlier);
  const now = viewOf(later);
  const origins = originsOf(before, now);
  const earlierTotal = (index: number, field: number): number => {
    const from = origins[index] ?? -1;
    return from < 0 ? 0 : before.getFloat64(from + field);
  };
  const grown = (index: number, field: number): number =>
    Math.max(0, now.getFloat64(index * ENTRY_BYTES + field) - earlierTotal(index, field));
  const calls = new Float64Array(origins.length);
  const ms = new Float64Array(origins.length);
  for (let index = 0; index < origins.length; index += 1) {
    calls[index] = grown(index, AT.calls);
    ms[index] = grown(index, AT.ms);
  }
  const callsMin = threshold(calls);
  const msMin = threshold(ms);
  const queries: QueryUsage[] = [];
  let otherMs = 0;
  let otherCalls = 0;
  calls.forEach((count, index) => {
    const at = index * ENTRY_BYTES;
    const time = ms[index] ?? 0;
    if (count === 0 || (count <= callsMin && time <= msMin && mayLeaveOut(now.getInt32(at + AT.idLow)))) {
      otherMs += time;
      otherCalls += count;
      return;
    }
    const database = String(now.getUint32(at + AT.database));
    const earlierCalls = earlierTotal(index, AT.calls);
    const temp = grown(index, AT.temp);
    const jit = Math.round(grown(index, AT.jit));
    queries.push({
      key: queryKey(String(now.getBigInt64(at)), databases[database] ?? database),
      calls: count,
      ms: rounded(time),
      rows: grown(index, AT.rows),
      was: earlierCalls === 0 ? undefined : rounded(earlierTotal(index, AT.ms) / earlierCalls),
      work: {
        calls: count,
        blocks: grown(index, AT.blocks),
        ...(temp > 0 && { temp }),
        ...(jit > 0 && { jit_ms: jit }),
      },
      was_blocks: earlierCalls === 0 ? undefined : Math.round(earlierTotal(index, AT.blocks) / earlierCalls),
    });
  });
  return { queries, otherMs, otherCalls, callers: callersIn(now, calls) };
}

/** The calls of a query by all users. `database` is its OID. */
export function callsIn(reading: Buffer, queryId: bigint, database: number): number {
  const entries = viewOf(reading);
  let low = 0;
  let high = entries.byteLength / ENTRY_BYTES;
  let calls = 0;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (entries.getBigInt64(middle * ENTRY_BYTES) < queryId) low = middle + 1;
    else high = middle;
  }
  for (let at = low * ENTRY_BYTES; at < entries.byteLength && entries.getBigInt64(at) === queryId; at += ENTRY_BYTES)
    if (entries.getUint32(at + AT.database) === database) calls += entries.getFloat64(at + AT.calls);
  return calls;
}

function callersIn(entries: DataView, calls: Float64Array): Differences['callers'] {
  const callers = new Map<number, Map<number, number>>();
  calls.forEach((count, index) => {
    if (count === 0) return;
    const at = index * ENTRY_BYTES;
    const user = entries.getUint32(at + AT.user);
    const database = entries.getUint32(at + AT.database);
    const databases = callers.get(user) ?? new Map<number, number>();
    callers.set(user, databases.set(database, (databases.get(database) ?? 0) + count));
  });
  return callers;
}

function viewOf({ buffer, byteOffset, byteLength }: Buffer): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

/** Returns the offset in `before` of the totals that each entry of `now` continues, or -1. */
function originsOf(before: DataView, now: DataView): Int32Array {
  const origins = new Int32Array(now.byteLength / ENTRY_BYTES).fill(-1);
  for (let index = 0, from = 0; index < origins.length; index += 1) {
    const at = index * ENTRY_BYTES;
    let order = -1;
    while (from < before.byteLength && (order = compare(before, from, now, at)) < 0) from += ENTRY_BYTES;
    if (order !== 0) continue;
    const continues =
      now.getFloat64(at + AT.calls) >= before.getFloat64(from + AT.calls) &&
      now.getFloat64(at + AT.ms) >= before.getFloat64(from + AT.ms);
    if (continues) origins[index] = from;
    from += ENTRY_BYTES;
  }
  return origins;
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

/** The low 32 bits of a key's query ID. NaN for a key without one. */
export function lowBitsOf(key: string): number {
  const { query_id: id } = keyParts(key);
  return /^-?\d+$/.test(id) ? Number(BigInt.asIntN(32, BigInt(id))) : Number.NaN;
}
