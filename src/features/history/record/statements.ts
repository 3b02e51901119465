// Turns the running totals of pg_stat_statements into differences.
import type { Query } from '../../feature.ts';
import { rounded } from '../series.ts';
import { MINUTE_MS, SLICE_MS } from '../tiers.ts';
import { queryKey, type QueryUsage } from '../usage.ts';

type Extension = Readonly<{ schema: string; minor: number; names: Record<string, string>; started: string }>;

const EXTENSION = `
  select extnamespace::regnamespace::text as schema, split_part(extversion, '.', 2)::int as minor,
    (select json_object_agg(oid, datname) from pg_database) as names, pg_postmaster_start_time()::text as started
  from pg_extension where extname = 'pg_stat_statements' and current_setting('shared_preload_libraries') ~ 'pg_stat_statements'`;

/** More entries are read less often, which keeps the cost level. */
const ENTRIES_PER_SLICE = 6_000;
/** After a longer break, nothing tells when the calls were made. */
const BREAK_MS = 3 * MINUTE_MS;

/** One text is far cheaper to receive than thousands of rows. Statements inside functions are part of their callers' time. */
function totalsSql({ schema, minor }: Extension): string {
  const [time, reset] = [
    minor >= 8 ? 'total_exec_time' : 'total_time',
    `select stats_reset from ${schema}.pg_stat_statements_info`,
  ];
  return `
    select string_agg(concat(queryid, ' ', dbid, ' ', userid, ':', calls, ' ', (${time} * 1000)::int8, ' ', rows), ',') as totals,
      (${minor >= 9 ? reset : 'null'})::text as reset
    from ${schema}.pg_stat_statements(false) where queryid is not null ${minor >= 9 ? 'and toplevel' : ''}`;
}

export class StatementCounter {
  /** Of the extension. Null while it is missing, and undefined before the first reading. */
  schema: string | null | undefined;
  #last: { atMs: number; started: string; reset: unknown; totals: string; count: number } | undefined;

  /** An idle server is read once a minute. `nowMs` is monotonic. */
  isDue(nowMs: number, isBusy: boolean): boolean {
    if (this.#last === undefined) return true;
    const everyMs = isBusy ? Math.ceil(this.#last.count / ENTRIES_PER_SLICE) * SLICE_MS : MINUTE_MS;
    return nowMs - this.#last.atMs > Math.min(everyMs, MINUTE_MS) - SLICE_MS * 0.9;
  }

  /** The calls since the last reading. */
  async read(query: Query, atMs: number): Promise<readonly QueryUsage[]> {
    const [extension] = (await query(EXTENSION)) as readonly Extension[];
    this.schema = extension?.schema ?? null;
    if (extension === undefined) return [];
    const [{ totals: found, reset } = {}] = await query(totalsSql(extension));
    const [last, totals] = [this.#last, typeof found === 'string' ? found : ''];
    const entries = totals.split(',');
    this.#last = { atMs, started: extension.started, reset, totals, count: entries.length };
    // A server that has restarted may have loaded another's totals, as after a clone.
    if (last?.started !== extension.started || atMs - last.atMs > BREAK_MS) return [];
    return differences(last.reset === reset ? last.totals.split(',') : [], entries, extension.names);
  }
}

/** Each entry is `QUERY DATABASE USER:CALLS MICROSECONDS ROWS`. One whose totals have fallen was evicted or reset, and starts from zero. */
export function differences(
  before: readonly string[],
  now: readonly string[],
  databases: Readonly<Record<string, string>>,
): readonly QueryUsage[] {
  const nameOf = (entry: string): string => entry.slice(0, entry.indexOf(':'));
  const earlier = new Map(before.filter((entry, at) => entry !== now[at]).map((entry) => [nameOf(entry), entry]));
  return now.flatMap((entry, at) => {
    if (entry === before[at]) return [];
    const [current, last] = [totalsIn(entry), totalsIn(earlier.get(nameOf(entry)) ?? '')];
    const base = current.calls < last.calls || current.ms < last.ms ? totalsIn('') : last;
    if (current.calls === base.calls) return [];
    const [id = '', database = ''] = entry.split(' ', 2);
    return {
      key: queryKey(id, databases[database] ?? database),
      calls: current.calls - base.calls,
      ms: rounded(current.ms - base.ms),
      rows: Math.max(0, current.rows - base.rows),
      was: last.calls === 0 ? undefined : rounded(last.ms / last.calls),
    };
  });
}

function totalsIn(entry: string): Pick<QueryUsage, 'calls' | 'ms' | 'rows'> {
  const [calls = 0, microseconds = 0, rows = 0] = entry
    .slice(entry.indexOf(':') + 1)
    .split(' ')
    .map(Number);
  return { calls, ms: microseconds / 1000, rows };
}
