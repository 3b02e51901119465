// Finds a database whose directory was deleted under the running primary. Only that database's sessions would notice.
import type { LostFiles } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

const EVERY_MS = 10_000;

/** The databases in the default tablespace. An interrupted DROP DATABASE leaves a row with a limit of -2 and no files. */
const DATABASES = `SELECT oid::text, datname, pg_stat_file('base/' || oid || '/PG_VERSION', true) IS NULL AS is_missing
  FROM pg_database WHERE dattablespace = 1663 AND datconnlimit <> -2 AND NOT pg_is_in_recovery()`;
/** DROP DATABASE removes the files before it commits, and holds this lock until afterwards. */
const LOCKED = `SELECT objid::text AS oid FROM pg_locks
  WHERE locktype = 'object' AND classid = 'pg_database'::regclass AND mode = 'AccessExclusiveLock' AND granted`;

export class DatabaseFiles {
  /** What was missing at the first check as a primary may be missing on every member, and must not end each of them in turn. */
  #inherited: ReadonlySet<unknown> | undefined;
  #dueMs = 0;

  /** The data was replaced. */
  forget(): void {
    this.#inherited = undefined;
  }

  /** An earlier agent has seen a database disappear, so what is missing now was not inherited. */
  resume(): void {
    this.#inherited = new Set();
  }

  /** Returns undefined unless a check is due. */
  async check(sql: Sql, deadline: Deadline): Promise<{ readonly lost: LostFiles | undefined } | undefined> {
    const nowMs = deadline.clock.bootMs();
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + EVERY_MS;
    return { lost: await this.#findLoss(sql, deadline) };
  }

  async #findLoss(sql: Sql, deadline: Deadline): Promise<LostFiles | undefined> {
    const suspects = await this.#missing(sql, deadline);
    if (suspects.size === 0) return undefined;
    const locked = new Set((await sql.query(LOCKED, deadline)).map(({ oid }) => oid));
    const lost = [...(await this.#missing(sql, deadline))].find(([oid]) => suspects.has(oid) && !locked.has(oid));
    return lost && { detail: `the directory of database "${lost[1]}" is gone`, isReplaced: false, isOneDatabase: true };
  }

  /** The names by OID. */
  async #missing(sql: Sql, deadline: Deadline): Promise<ReadonlyMap<unknown, string>> {
    const rows = await sql.query(DATABASES, deadline);
    const missing = rows.filter(({ is_missing }) => is_missing === true);
    // A standby returns no rows.
    this.#inherited = rows.length === 0 ? undefined : (this.#inherited ?? new Set(missing.map(({ oid }) => oid)));
    const lost = missing.filter(({ oid }) => this.#inherited?.has(oid) === false);
    return new Map(lost.map(({ oid, datname }) => [oid, String(datname)]));
  }
}
