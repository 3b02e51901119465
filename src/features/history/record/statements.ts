// Reads the running totals of pg_stat_statements.
import type { Query } from '../../feature.ts';
import { MINUTE_MS, SLICE_MS } from '../tiers.ts';
import { type Differences, differences, ENTRY_BYTES, readingSql } from './differences.ts';

type Extension = Readonly<{ schema: string; minor: number; names: Record<string, string>; started: string }>;

const EXTENSION = `
  select extnamespace::regnamespace::text as schema, split_part(extversion, '.', 2)::int as minor,
    (select json_object_agg(oid, datname) from pg_database) as names, pg_postmaster_start_time()::text as started
  from pg_extension where extname = 'pg_stat_statements' and current_setting('shared_preload_libraries') ~ 'pg_stat_statements'`;

/** More entries are read less often, which keeps the cost level. */
const ENTRIES_PER_SLICE = 6_000;
/** After a longer break, nothing tells when the calls were made. */
const BREAK_MS = 3 * MINUTE_MS;

/** Statements inside functions are part of their callers' time. */
function totalsSql({ schema, minor }: Extension): string {
  const [time, reset] = [
    minor >= 8 ? 'total_exec_time' : 'total_time',
    `select stats_reset from ${schema}.pg_stat_statements_info`,
  ];
  return `
    select coalesce(${readingSql(time)}, '') as totals,
      (${minor >= 9 ? reset : 'null'})::text as reset
    from ${schema}.pg_stat_statements(false) where queryid is not null ${minor >= 9 ? 'and toplevel' : ''}`;
}

export class StatementCounter {
  /** Of the extension. Null while it is missing, and undefined before the first reading. */
  schema: string | null | undefined;
  #last: { atMs: number; started: string; reset: unknown; totals: Buffer } | undefined;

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

  /** The calls since the last reading. */
  async read(query: Query, atMs: number, wantedKeys: Iterable<string>): Promise<Differences | undefined> {
    const [extension] = (await query(EXTENSION)) as readonly Extension[];
    this.schema = extension?.schema ?? null;
    if (extension === undefined) return undefined;
    const [{ totals: found, reset } = {}] = await query(totalsSql(extension));
    const [last, totals] = [this.#last, Buffer.from(String(found), 'base64')];
    this.#last = { atMs, started: extension.started, reset, totals };
    // A server that has restarted may have loaded another's totals, as after a clone.
    if (last?.started !== extension.started || atMs - last.atMs > BREAK_MS) return undefined;
    return differences(last.reset === reset ? last.totals : Buffer.alloc(0), totals, extension.names, wantedKeys);
  }
}
