import { isDeepStrictEqual } from 'node:util';
import type { Concern } from '../../core/model/fitness.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import { type Deadline, deadlineIn } from '../../system/deadline.ts';
import { isSameProcess } from '../../system/process-table.ts';
import { reasonOf } from '../job-failure.ts';
import type { PostgresOptions } from '../options.ts';
import { type SqlConnection, withConnection } from '../sql/sql-connection.ts';
import { localPlace } from '../sql/sql-places.ts';
import {
  type DatabaseNeeds,
  databaseNeeds,
  defaultMismatch,
  listDatabases,
  missingFiles,
} from './compatibility-queries.ts';

const EVERY_MS = 30_000;
/** The pause between rounds while some databases have not been read yet. */
const SOON_MS = 1_000;
const ANSWER_MS = 3_000;
/** How many databases one round reads for the first time, and how many it reads again. */
const FIRST_READS = 20;
const REPEATED_READS = 3;
/** Single failures are normal on a server that is busy or stopping. */
const FAILURES_REPORTED = 3;

/** Finds collations and extension libraries in which this host does not match the data. A check that fails changes nothing. */
export class CompatibilityWatch {
  readonly #options: PostgresOptions;
  readonly #onChange: () => void;
  /** By database, the least recently read first. */
  readonly #needs = new Map<string, DatabaseNeeds>();
  /** The databases that were read since the server started. */
  readonly #read = new Set<string>();
  readonly #failures = new Map<string, number>();
  #concerns: readonly Concern[] = [];
  #postmaster: PostmasterId | undefined;
  #dueMs = 0;
  #isBusy = false;

  constructor(options: PostgresOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  get concerns(): readonly Concern[] {
    return this.#concerns;
  }

  /** Call it whenever the server has answered and has nothing urgent to do. */
  consider(postmaster: PostmasterId): void {
    if (this.#isBusy) return;
    if (!isSameProcess(postmaster, this.#postmaster)) {
      this.#postmaster = postmaster;
      this.#read.clear();
      this.#dueMs = 0;
    }
    if (this.#options.clock.bootMs() >= this.#dueMs) void this.check();
  }

  /** Runs one round. Never rejects. */
  async check(): Promise<void> {
    const before = this.#concerns;
    let pauseMs = EVERY_MS;
    this.#isBusy = true;
    try {
      const databases = await this.#in(this.#options.database, listDatabases);
      this.#keepOnly(new Set(databases));
      const unread = databases.filter((name) => !this.#read.has(name));
      const again = [...this.#needs.keys()].slice(0, REPEATED_READS);
      for (const name of new Set([...unread.slice(0, FIRST_READS), ...again])) await this.#readDatabase(name);
      this.#concerns = await this.#in(this.#options.database, (sql, deadline) => this.#compare(sql, deadline));
      this.#failures.delete('');
      if (unread.length > FIRST_READS) pauseMs = SOON_MS;
    } catch (error) {
      this.#noteFailure('', error);
    }
    this.#dueMs = this.#options.clock.bootMs() + pauseMs;
    this.#isBusy = false;
    if (!isDeepStrictEqual(before, this.#concerns)) this.#onChange();
  }

  #keepOnly(databases: ReadonlySet<string>): void {
    for (const name of this.#needs.keys())
      if (!databases.has(name)) for (const each of [this.#needs, this.#read, this.#failures]) each.delete(name);
  }

  async #readDatabase(name: string): Promise<void> {
    let needs = this.#needs.get(name) ?? { libraries: [], mismatch: undefined };
    try {
      needs = await this.#in(name, (sql, deadline) => databaseNeeds(sql, name, deadline));
      this.#failures.delete(name);
    } catch (error) {
      // This error has no SQLSTATE of its own.
      if (reasonOf(error).includes('database locale is incompatible'))
        needs = { ...needs, mismatch: `the locale of database ${name} is not installed on this host` };
      else this.#noteFailure(name, error);
    }
    this.#read.add(name);
    this.#needs.delete(name);
    this.#needs.set(name, needs);
  }

  /** Reports one example of each kind, in a stable order, so that the member's key stays small and rarely changes. */
  async #compare(sql: SqlConnection, deadline: Deadline): Promise<readonly Concern[]> {
    const all = [...this.#needs].toSorted(([a], [b]) => (a < b ? -1 : 1));
    const concerns: Concern[] = [];
    const mismatch =
      (await defaultMismatch(sql, sql.majorVersion, deadline)) ?? all.map(([, it]) => it.mismatch).find(Boolean);
    if (mismatch !== undefined) concerns.push({ kind: 'collation', detail: mismatch });
    const libraries = all.flatMap(([database, it]) => it.libraries.map((library) => ({ ...library, database })));
    const missing = await missingFiles(sql, libraries, deadline);
    const first = libraries.find(({ file }) => missing.has(file));
    if (first === undefined) return concerns;
    const more = missing.size > 1 ? ` (and ${missing.size - 1} more)` : '';
    const detail = `library ${first.file} of extension ${first.extension} in database ${first.database} is not installed${more}`;
    return [...concerns, { kind: 'library', detail }];
  }

  #in<T>(database: string, work: (sql: SqlConnection, deadline: Deadline) => Promise<T>): Promise<T> {
    const deadline = deadlineIn(this.#options.clock, ANSWER_MS);
    return withConnection({ ...localPlace(this.#options), database }, 'compatibility', deadline, (sql) =>
      work(sql, deadline),
    );
  }

  /** `database` is empty for a failure of the entire round. */
  #noteFailure(database: string, error: unknown): void {
    const count = (this.#failures.get(database) ?? 0) + 1;
    this.#failures.set(database, count);
    if (count !== FAILURES_REPORTED) return;
    const where = database === '' ? '' : ` of database ${database}`;
    this.#options.note?.(`could not check the collations and libraries${where}: ${reasonOf(error)}`, 'WARNING');
  }
}
