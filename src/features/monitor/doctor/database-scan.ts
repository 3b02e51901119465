// The checks that need a connection to each database of the primary. They take a fixed time, however many databases there are.
import { NAMED_MAX, type UnloggedTables } from '../../../client/operations/survival.ts';
import { orAfter } from '../../../client/time-limits.ts';
import type { LocalMember } from '../../feature.ts';
import { DATABASES_AT_ONCE } from '../../health/facts/user-databases.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { AUTH_USER, DATABASES_SQL } from '../../routing/pgbouncer/auth-sql.ts';
import { UNSAFE_SQL } from '../../routing/pgbouncer/old-lookup/unsafe.ts';

interface Contents {
  readonly is_lookup_unsafe: boolean;
  readonly unlogged: readonly { readonly name: string; readonly bytes: number; readonly total: number }[];
}

interface ScanResult {
  readonly unlogged: UnloggedTables;
  /** The databases in which other roles can use or replace PgBouncer's lookup function. */
  readonly unsafeLookups: readonly string[];
}

const DATABASE_MS = 2_000;
/** How long a result stands in for a database that a later scan does not reach. */
const KEPT_MS = 300_000;

/** It reads the sizes of the files. Opening a table would wait for its locks, and could run its owner's functions as a superuser. */
const UNLOGGED = `
  with tables as materialized (
    select oid, pg_relation_filepath(oid) as path from pg_class where relpersistence = 'u' and relkind = 'r')
  select oid::regclass::text as name, count(*) over () as total,
    greatest(size, (select relpages * current_setting('block_size')::bigint from pg_class c where c.oid = t.oid)) as bytes
  from tables t, pg_stat_file(path, true) where size > 0 order by bytes desc, t.oid limit ${NAMED_MAX}`;

const CONTENTS = `select ${jsonRows(UNLOGGED)} as unlogged,
  to_regrole('${AUTH_USER}') is not null and exists (${UNSAFE_SQL}) as is_lookup_unsafe`;

export class DatabaseScan {
  readonly #member: Pick<LocalMember, 'sql'>;
  /** The last attempt for each database. One that failed has no contents. */
  readonly #attempts = new Map<string, { readonly atMs: number; readonly contents: Contents | undefined }>();
  #names: readonly string[] | undefined;
  #running: Promise<void> | undefined;
  #endMs = 0;

  constructor(member: Pick<LocalMember, 'sql'>) {
    this.#member = member;
  }

  /** Callers at the same time share one scan. Rejects if the databases cannot be listed. */
  async read(budgetMs: number): Promise<ScanResult> {
    this.#endMs = Math.max(this.#endMs, performance.now() + budgetMs);
    this.#running ??= this.#scan().finally(() => {
      this.#running = undefined;
      this.#endMs = 0;
    });
    await orAfter(this.#running, budgetMs, undefined);
    if (this.#names === undefined) throw new Error('the databases could not be listed in time');
    return this.#result(this.#names);
  }

  /** Starts with the databases that have waited longest. An exposed lookup comes first, so that its repair shows at once. */
  async #scan(): Promise<void> {
    const rows = await this.#member.sql({ timeoutMs: DATABASE_MS }, (query) => query(DATABASES_SQL));
    const names = new Set(rows.map(({ datname }) => String(datname)));
    this.#names = [...names];
    for (const name of this.#attempts.keys()) if (!names.has(name)) this.#attempts.delete(name);
    const rank = (name: string): number =>
      this.#contentsOf(name)?.is_lookup_unsafe === true ? -1 : (this.#attempts.get(name)?.atMs ?? 0);
    const queue = this.#names.toSorted((a, b) => rank(a) - rank(b)).values();
    await Promise.all(Array.from({ length: DATABASES_AT_ONCE }, () => this.#work(queue)));
  }

  async #work(queue: Iterable<string>): Promise<void> {
    for (const database of queue) {
      if (performance.now() >= this.#endMs) return;
      const contents = await this.#member
        .sql({ database, timeoutMs: DATABASE_MS }, (query) => selectRow<Contents>(query, CONTENTS))
        .catch(() => undefined);
      this.#attempts.set(database, { atMs: performance.now(), contents });
    }
  }

  #contentsOf(database: string): Contents | undefined {
    const { atMs = -Infinity, contents } = this.#attempts.get(database) ?? {};
    return performance.now() - atMs < KEPT_MS ? contents : undefined;
  }

  #result(names: readonly string[]): ScanResult {
    const all = names.map((database) => ({ database, ...this.#contentsOf(database) }));
    const tables = all.flatMap(({ database, unlogged = [] }) =>
      unlogged.map(({ name, bytes }) => ({ database, name, bytes })),
    );
    return {
      unlogged: {
        count: all.reduce((sum, { unlogged }) => sum + (unlogged?.[0]?.total ?? 0), 0),
        largest: tables.toSorted((a, b) => b.bytes - a.bytes).slice(0, NAMED_MAX),
        unchecked: all.filter(({ unlogged }) => unlogged === undefined).map(({ database }) => database),
      },
      unsafeLookups: all.filter((each) => each.is_lookup_unsafe).map(({ database }) => database),
    };
  }
}
