// Finds a database whose directory was deleted under the running primary. Only that database's sessions would notice.
import type { LostFiles } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

const EVERY_MS = 10_000;

/** The databases in the default tablespace. An interrupted DROP DATABASE leaves a row with a limit of -2 and no files. */
const DATABASES = `SELECT oid::text, datname,
    extract(epoch FROM (pg_stat_file('base/' || oid || '/PG_VERSION', true)).change)::bigint::text AS changed,
    pg_stat_file('base/' || oid, true) IS NOT NULL AS has_directory
  FROM pg_database WHERE dattablespace = 1663 AND datconnlimit <> -2`;
/** DROP DATABASE removes the files before it commits, and holds this lock until afterwards. */
const LOCKED = `SELECT objid::text AS oid FROM pg_locks
  WHERE locktype = 'object' AND classid = 'pg_database'::regclass AND mode = 'AccessExclusiveLock' AND granted`;

export interface LostDatabase {
  readonly oid: string;
  /**
   * The ctime that its PG_VERSION had. A rename of the directory keeps that time, and a copy does not. It is forgotten once another
   * directory has stood there: crash recovery creates one, and replays commits into it that the original then lacks.
   */
  readonly changed?: string | undefined;
}

export interface DatabaseLoss extends LostFiles {
  readonly database?: LostDatabase | undefined;
}

export class DatabaseFiles {
  /** What was missing at the first check as a primary may be missing on every member, and must not end each of them in turn. */
  #inherited: ReadonlySet<string> | undefined;
  #changed = new Map<string, string | undefined>();
  /** The databases that had a directory at the last query, with or without their files. */
  #directories: ReadonlySet<string> = new Set();
  #dueMs = 0;

  /** The data was replaced. */
  forget(): void {
    this.#inherited = undefined;
    this.#changed.clear();
  }

  /** Returns undefined unless a check is due. `before` is a loss that lasts until the database is dropped or back. */
  async check(
    sql: Sql,
    before: DatabaseLoss | undefined,
    deadline: Deadline,
  ): Promise<{ readonly lost: DatabaseLoss | undefined } | undefined> {
    const nowMs = deadline.clock.bootMs();
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + EVERY_MS;
    const suspects = await this.#missing(sql, before, deadline);
    if (suspects.size === 0) return { lost: undefined };
    const locked = new Set((await sql.query(LOCKED, deadline)).map(({ oid }) => oid));
    const missing = await this.#missing(sql, before, deadline);
    if (before?.database !== undefined && missing.has(before.database.oid))
      return { lost: this.#withStandIn(before, before.database) };
    const [oid, name] = [...missing].find(([each]) => suspects.has(each) && !locked.has(each)) ?? [];
    if (oid === undefined) return { lost: undefined };
    const detail = `the directory of database "${name}" is gone`;
    return {
      lost: { detail, isReplaced: false, isOneDatabase: true, database: { oid, changed: this.#changed.get(oid) } },
    };
  }

  #withStandIn(before: DatabaseLoss, { oid, changed }: LostDatabase): DatabaseLoss {
    return changed !== undefined && this.#directories.has(oid) ? { ...before, database: { oid } } : before;
  }

  /** The names by OID. */
  async #missing(sql: Sql, before: DatabaseLoss | undefined, deadline: Deadline): Promise<ReadonlyMap<string, string>> {
    const text = before === undefined ? `${DATABASES} AND NOT pg_is_in_recovery()` : DATABASES;
    const found = await sql.query(text, deadline);
    this.#directories = new Set(found.filter((row) => row['has_directory'] === true).map(({ oid }) => String(oid)));
    const rows = found.map(({ oid, datname, changed }) => ({
      oid: String(oid),
      name: String(datname),
      changed: typeof changed === 'string' ? changed : undefined,
    }));
    const lost = before?.database;
    const missing = rows.filter(
      ({ oid, changed }) => changed === undefined || (oid === lost?.oid && changed !== lost.changed),
    );
    this.#changed = new Map(rows.map(({ oid, changed }) => [oid, changed ?? this.#changed.get(oid)]));
    // A standby returns no rows. A member that has lost one database itself may have lost the other missing ones too.
    const inherited = before === undefined ? missing : [];
    this.#inherited = rows.length === 0 ? undefined : (this.#inherited ?? new Set(inherited.map(({ oid }) => oid)));
    return new Map(
      missing.filter(({ oid }) => this.#inherited?.has(oid) === false).map(({ oid, name }) => [oid, name]),
    );
  }
}
