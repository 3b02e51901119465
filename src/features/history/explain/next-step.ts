// Prepares the look at a slow query's plan on the local member. It reads only catalogs and statistics.
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { selectRow, selectRows } from '../../query.ts';
import type { StatementAnswer } from '../api.ts';
import type { Period } from '../model.ts';
import { sendable } from '../record/stored-text.ts';
import { textsOf } from '../report/member-load.ts';
import { SHAPE_CHARS } from '../shape.ts';
import type { HistoryStore } from '../store/store.ts';
import { keyParts } from '../usage.ts';
import { explainSql, parameterized } from './explain-sql.ts';
import { tableNamesIn } from './table-names.ts';

const SQL_MS = 2_000;
const RECENT_MAX = 8;
const TABLES_MAX = 12;
const INDEXES_MAX = 20;

const SERVER = `
  select current_setting('server_version_num')::int as version,
    (select extnamespace::regnamespace::text from pg_extension
      where extname = 'pg_stat_statements' and current_setting('shared_preload_libraries') ~ 'pg_stat_statements') as schema`;

/** A name without a schema is looked up as the role would by default, and then in any schema. */
const TABLES = `
  select c.oid::regclass::text as name, nullif(c.reltuples, -1)::int8 as rows, pg_stat_get_dead_tuples(c.oid) as dead_rows,
    greatest(pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid)) as analyzed_at,
    case when wanted.schema is null and nspname not in ('public', 'pg_catalog') then quote_ident(nspname) end as path,
    array(select concat(indexrelid::regclass, ':', case when indisunique then ' UNIQUE' end,
        substring(pg_get_indexdef(indexrelid) from ' USING( .*)'), case when not indisvalid then ' INVALID' end)
      from pg_index where indrelid = c.oid order by indexrelid limit ${INDEXES_MAX}) as indexes
  from json_to_recordset($1) wanted (schema text, name text), lateral (
    select pg_class.oid, reltuples, nspname from pg_class join pg_namespace n on n.oid = relnamespace
    where relname = wanted.name and relkind in ('r', 'p', 'm', 'f') and relpersistence <> 't' and nspname = coalesce(wanted.schema, nspname)
    order by quote_ident(nspname) = $2 desc, nspname = 'public' desc, nspname limit 1) c
  order by c.reltuples desc limit ${TABLES_MAX}`;

type Table = StatementAnswer['tables'][number] & { readonly path: string | null };
type Current = Readonly<{ version: number; text?: string; role?: string }>;

/** A page that is open asks every few seconds, so answers are kept for a minute. */
export class StatementDescriber {
  readonly #member: LocalMember;
  readonly #store: HistoryStore;
  #recent: readonly Readonly<{ key: string; atMs: number; answer: Promise<StatementAnswer> }>[] = [];

  constructor(member: LocalMember, store: HistoryStore) {
    this.#member = member;
    this.#store = store;
  }

  /** Throws KornakError if PostgreSQL does not answer. */
  describe(key: string, period: Period): Promise<StatementAnswer> {
    const atMs = performance.now();
    const recent = this.#recent.filter((it) => atMs - it.atMs < MINUTE_MS);
    const known = recent.find((it) => it.key === key);
    if (known !== undefined) return known.answer;
    const answer = this.#read(key, period);
    this.#recent = [{ key, atMs, answer }, ...recent].slice(0, RECENT_MAX);
    return answer;
  }

  async #read(key: string, period: Period): Promise<StatementAnswer> {
    try {
      const stored = (await textsOf(this.#store, [key], period)).get(key);
      return await describeStatement(this.#member, key, stored?.text);
    } catch (error) {
      this.#recent = this.#recent.filter((it) => it.key !== key);
      const problem = MONITOR_ERRORS.queryFailed({ member: this.#member.config().name, detail: reasonOf(error) });
      throw new KornakError(problem, { cause: error });
    }
  }
}

/** `stored` is the history's text. It is used if pg_stat_statements does not have the query, and may lack its middle. */
export async function describeStatement(
  member: Pick<LocalMember, 'sql'>,
  key: string,
  stored: string | undefined,
): Promise<StatementAnswer> {
  const { version, text = stored, role } = await member.sql({ timeoutMs: SQL_MS }, (query) => currentText(query, key));
  const query = text === undefined ? undefined : parameterized(text);
  const notes =
    query === undefined ? ["The query's complete text is not known. Take it from the application or the log."] : [];
  const names = JSON.stringify(tableNamesIn(query ?? stored ?? ''));
  const tables = await member
    .sql({ timeoutMs: SQL_MS, database: keyParts(key).database }, async (run) => {
      await run('set lock_timeout = 100');
      return selectRows<Table>(run, TABLES, [names, role ?? '']);
    })
    .catch((error: unknown) => {
      notes.push(`Its tables could not be read: ${reasonOf(error)}.`);
      return [];
    });
  const schemas = [...new Set(tables.flatMap(({ path }) => path ?? []))];
  return {
    explain: query === undefined ? [] : explainSql(query, { version, role, schemas }),
    tables: tables.map(({ name, rows, dead_rows, analyzed_at, indexes }) => ({
      name,
      rows,
      dead_rows,
      analyzed_at,
      indexes,
    })),
    notes,
  };
}

async function currentText(query: Query, key: string): Promise<Current> {
  const { version, schema } = await selectRow<{ version: number; schema: string | null }>(query, SERVER);
  const { query_id: id, database } = keyParts(key);
  if (schema === null || !/^-?\d+$/.test(id)) return { version };
  await query(`set work_mem = '32MB'`);
  const [found] = await selectRows<Omit<Current, 'version'>>(
    query,
    `select ${sendable('query')} as text, quote_ident(rolname) as role
    from ${schema}.pg_stat_statements(true) join pg_database d on d.oid = dbid join pg_roles r on r.oid = userid
    where queryid = $1::numeric and datname = $2 and octet_length(query) <= ${SHAPE_CHARS} order by calls desc limit 1`,
    [id, database],
  );
  return { version, ...found };
}
