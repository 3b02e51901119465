// Reads the running totals of pg_stat_statements.
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Query } from '../../feature.ts';
import { detailKey } from '../details.ts';
import type { Series } from '../model.ts';
import { sum } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import { keyParts } from '../usage.ts';
import { callsIn, type Differences, differences, ENTRY_BYTES, type Filter, readingSql } from './differences.ts';

export type Counted = Differences & { readonly spanMs: number };
type Extension = Readonly<{ schema: string; minor: number; names: Record<string, string>; started: string }>;

const EXTENSION = `
  select extnamespace::regnamespace::text as schema, split_part(extversion, '.', 2)::int as minor,
    (select json_object_agg(oid, datname) from pg_database) as names, pg_postmaster_start_time()::text as started
  from pg_extension where extname = 'pg_stat_statements' and current_setting('shared_preload_libraries') ~ 'pg_stat_statements'`;

/** More entries are read less often, which keeps the cost level. */
const ENTRIES_PER_SLICE = 6_000;
/** After a longer break, nothing tells when the calls were made. */
const BREAK_MS = 3 * MINUTE_MS;

/**
 * Statements inside functions are part of their callers' time. An old version of the extension cannot tell them apart, and may
 * return two entries with one key. The time of the last reset is read after the entries.
 */
function totalsSql({ schema, minor }: Extension): string {
  const time = minor >= 8 ? 'total_exec_time' : 'total_time';
  const jit = minor >= 10 ? 'jit_generation_time + jit_inlining_time + jit_optimization_time + jit_emission_time' : '0';
  const entries = `${schema}.pg_stat_statements(false) where queryid is not null`;
  const [reset, source] =
    minor >= 9
      ? [`select stats_reset from ${schema}.pg_stat_statements_info`, `${entries} and toplevel`]
      : [
          'null',
          `(select distinct on (queryid, dbid, userid) * from ${entries} order by queryid, dbid, userid, calls desc) s`,
        ];
  return `select coalesce(${readingSql(time, jit)}, '') as totals, (${reset})::text as reset from ${source}`;
}

export class StatementCounter {
  /** Of the extension. Null while it is missing, and undefined before the first reading. */
  schema: string | null | undefined;
  /** The calls a second in the last reading, by `detailKey(user, database)`. */
  callRates: Series = {};
  #last: { atMs: number; source: string; reset: unknown; totals: Buffer } | undefined;
  /** The totals before the last ones, and the OIDs of the databases by name. */
  #earlier: Buffer | undefined;
  #databases: ReadonlyMap<string, number> = new Map();

  /** An idle server is read once a minute. `nowMs` is monotonic. */
  isDue(nowMs: number, isBusy: boolean): boolean {
    if (this.#last === undefined) return true;
    const everyMs = isBusy
      ? Math.ceil(this.#last.totals.length / ENTRY_BYTES / ENTRIES_PER_SLICE) * SLICE_MS
      : MINUTE_MS;
    return nowMs - this.#last.atMs > Math.min(everyMs, MINUTE_MS) - SLICE_MS * 0.9;
  }

  /** The next reading then only sets the starting point. */
  restart(): void {
    this.#last = undefined;
  }

  /** The calls of these queries up to the last reading, and those since the one before it. */
  totalsOf(keys: readonly string[]): { readonly calls: number; readonly newCalls: number } {
    const queries = keys.map(keyParts);
    const totalIn = (reading: Buffer = Buffer.alloc(0)): number =>
      sum(queries.map((it) => callsIn(reading, BigInt(it.query_id), this.#databases.get(it.database) ?? 0)));
    const calls = totalIn(this.#last?.totals);
    return { calls, newCalls: calls - totalIn(this.#earlier) };
  }

  /** The calls since the last reading. */
  async read(query: Query, atMs: number, filter: Filter): Promise<Counted | undefined> {
    this.callRates = {};
    const [extension] = (await query(EXTENSION)) as readonly Extension[];
    this.schema = extension?.schema ?? null;
    if (extension === undefined) return undefined;
    const last = this.#last;
    const read = async () => (await query(totalsSql(extension)))[0] ?? {};
    let row = await read();
    // The entries may be from just before the reset, and would then all count again.
    if (last !== undefined && row['reset'] !== last.reset) row = await read();
    const reset = row['reset'];
    const totals = Buffer.from(String(row['totals']), 'base64');
    // A server that has restarted may have loaded another's totals, as after a clone. An update of the extension changes what is read.
    const source = `${extension.started} ${extension.minor}`;
    this.#earlier = last?.totals;
    this.#last = { atMs, source, reset, totals };
    this.#databases = new Map(Object.entries(extension.names).map(([oid, name]) => [name, Number(oid)]));
    if (last?.source !== source || atMs - last.atMs > BREAK_MS) return undefined;
    const earlier = last.reset === reset ? last.totals : Buffer.alloc(0);
    const counted = { ...differences(earlier, totals, extension.names, filter), spanMs: atMs - last.atMs };
    this.callRates = await namedRates(query, counted, extension);
    return counted;
  }
}

async function namedRates(query: Query, { callers, spanMs }: Counted, { names }: Extension): Promise<Series> {
  const users = await query('select id, pg_get_userbyid(id) as name from unnest($1::oid[]) id', [[...callers.keys()]]);
  const rates = users.flatMap(({ id, name }) =>
    [...(callers.get(Number(id)) ?? [])].map(
      ([database, calls]) => [detailKey(String(name), names[database] ?? ''), (1_000 * calls) / spanMs] as const,
    ),
  );
  return Object.fromEntries(rates);
}
