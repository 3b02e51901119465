// Reads texts from pg_stat_statements. PostgreSQL reads all texts to return any, so the lookups have a budget.
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { LocalMember } from '../../feature.ts';
import { PERIODIC_SQL } from '../../query.ts';
import { IS_OWN } from '../own-statements.ts';
import { SHAPE_CHARS, withShapes } from '../shape.ts';
import { keyParts, queryKey } from '../usage.ts';
import { sendable } from './stored-text.ts';

export interface FoundText {
  readonly key: string;
  readonly text: string;
  readonly shape: string;
  readonly is_own: boolean;
}

/** Lookups that are not urgent can come this often in a row, and then once a minute. */
const LOOKUPS_IN_A_ROW = 6;
/** All lookups take at most this share of the time, after a burst of this length. */
const BUDGET = { share: 0.01, burstMs: 2_000 };
/** One lookup stops at this many characters. */
const CHARS_MAX = 4e6;
/** A backend keeps the memory of a large lookup until it exits, so only small ones use the shared connection. */
const HAS_FEW_TEXTS = `select from pg_stat_file('pg_stat_tmp/pgss_query_texts.stat', true) where size < 3e6`;
const TASK = "the load history's reading of query texts";

type Row = Readonly<{ id: string; database: string; text: string; is_own: boolean }>;

export class TextLookup {
  readonly #member: Pick<LocalMember, 'sql'>;
  #paidUntilMs = -Infinity;
  #nextLightMs = -Infinity;

  constructor(member: Pick<LocalMember, 'sql'>) {
    this.#member = member;
  }

  /** The most important keys come first. Undefined if it is too early for another lookup. */
  async find(
    schema: string | undefined,
    keys: readonly string[],
    isUrgent: boolean,
  ): Promise<readonly FoundText[] | undefined> {
    const ids = keys.map((key) => keyParts(key).query_id).filter((id) => /^-?\d+$/.test(id));
    if (schema === undefined || ids.length === 0) return [];
    const nowMs = performance.now();
    if (nowMs < this.#paidUntilMs || (!isUrgent && nowMs < this.#nextLightMs)) return undefined;
    if (!isUrgent)
      this.#nextLightMs =
        Math.min(nowMs, Math.max(this.#nextLightMs, nowMs - LOOKUPS_IN_A_ROW * MINUTE_MS)) + MINUTE_MS;
    try {
      const rows = await withShapes(await this.#read(schema, ids), ({ text }) => text);
      return rows.map(({ id, database, ...row }) => ({ ...row, key: queryKey(id, database) }));
    } finally {
      const tookMs = Math.min(PERIODIC_SQL.timeoutMs, performance.now() - nowMs);
      this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs - BUDGET.burstMs / BUDGET.share) + tookMs / BUDGET.share;
    }
  }

  async #read(schema: string, ids: readonly string[]): Promise<readonly Row[]> {
    // With less work_mem, the texts would go through a temporary file. The setting ends with the statement.
    const withTexts = `set_config('work_mem', '32MB', true) is not null`;
    const reusesConnection = (await this.#member.sql(PERIODIC_SQL, (query) => query(HAS_FEW_TEXTS))).length > 0;
    return (await this.#member.sql({ ...PERIODIC_SQL, reusesConnection, task: TASK }, (query) =>
      query(
        `select id, database, is_own, ${sendable('text')} as text from (
          select *, sum(octet_length(text)) over (order by rank) as chars from (
            select queryid::text as id, datname as database, bool_and(${IS_OWN}) as is_own, min(rank) as rank,
              min(left(query, ${SHAPE_CHARS}) collate "C") as text
            from ${schema}.pg_stat_statements(${withTexts}) join unnest($1::int8[]) with ordinality wanted (queryid, rank) using (queryid)
              join pg_database d on d.oid = dbid left join pg_roles r on r.oid = userid
            where query is not null group by 1, 2) found) summed
        where chars <= ${CHARS_MAX} order by rank`,
        [ids],
      ),
    )) as readonly Row[];
  }
}
