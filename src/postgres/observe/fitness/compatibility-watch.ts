import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Concern } from '../../../core/model/fitness.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { type SqlConnection, withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import {
  type DatabaseNeeds,
  databaseNeeds,
  defaultCollations,
  loginRoles,
  mismatchText,
  sortLibraries,
  type UsedCollation,
  listDatabases,
  missingFiles,
} from './compatibility-queries.ts';
import { type CollationFindings, isChanged, type SortLibraries } from '../../../core/model/collations.ts';

const EVERY_MS = 30_000;
/** The pause between rounds while some databases have not been read yet, or a change is expected. */
const SOON_MS = 1_000;
const ANSWER_MS = 3_000;
/** How many databases one round reads for the first time, and how many it reads again. */
const FIRST_READS = 20;
const REPEATED_READS = 3;
/** Single failures are normal on a server that is busy or stopping. */
const FAILURES_REPORTED = 3;

export interface Findings extends CollationFindings {
  readonly used: readonly UsedCollation[];
  /** Those that can log in. */
  readonly roles: readonly string[];
}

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
  #findings: Findings | undefined;
  #libraries: SortLibraries | undefined;
  /** The running round began before `readAgain`. */
  #isOutdated = false;
  #expectsChange = false;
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

  /** A new object after each round. Undefined until the running server has been read. */
  get findings(): Findings | undefined {
    return this.#findings;
  }

  /** Call it whenever the server has answered and has nothing urgent to do. */
  consider(postmaster: PostmasterId): void {
    if (!isSameProcess(postmaster, this.#postmaster)) {
      this.#postmaster = postmaster;
      this.forget();
    }
    if (!this.#isBusy && this.#options.clock.bootMs() >= this.#dueMs) void this.check();
  }

  /** The findings are incomplete until every database has been read again. */
  readAgain(): void {
    this.#findings &&= { ...this.#findings, used: [], isComplete: false };
    this.#isOutdated = true;
    this.#dueMs = 0;
    this.#onChange();
  }

  /** A new postmaster may have other libraries. */
  forget(): void {
    this.#findings = undefined;
    this.#isOutdated = true;
    this.#dueMs = 0;
  }

  expectChange(isExpected: boolean): void {
    this.#expectsChange = isExpected;
    if (isExpected) this.#dueMs = Math.min(this.#dueMs, this.#options.clock.bootMs() + SOON_MS);
  }

  /** Runs one round. Never rejects. */
  async check(): Promise<void> {
    const before = [this.#concerns, this.#findings];
    if (this.#isOutdated) {
      this.#read.clear();
      this.#libraries = undefined;
    }
    this.#isOutdated = false;
    this.#isBusy = true;
    await this.#round().catch((error: unknown) => this.#noteFailure('', error));
    const isSoon = this.#findings?.isComplete !== true && !this.#keepsFailing('');
    this.#dueMs = this.#isOutdated ? 0 : this.#options.clock.bootMs() + (isSoon ? SOON_MS : EVERY_MS);
    this.#isBusy = false;
    if (!isDeepStrictEqual(before, [this.#concerns, this.#findings])) this.#onChange();
  }

  async #round(): Promise<void> {
    const databases = await this.#in(this.#options.database, listDatabases);
    this.#keepOnly(new Set(databases));
    const mayHaveChanged = (name: string): boolean =>
      this.#expectsChange && this.#needs.get(name)?.collations.some(isChanged) === true;
    const unread = databases.filter((name) => !this.#read.has(name));
    const first = [...unread, ...databases.filter(mayHaveChanged)].slice(0, FIRST_READS);
    const again = [...this.#needs.keys()].slice(0, REPEATED_READS);
    for (const name of new Set([...first, ...again])) await this.#readDatabase(name);
    await this.#in(this.#options.database, async (sql, deadline) => {
      const findings = await this.#collations(sql, databases, deadline);
      const concerns = await this.#compare(sql, findings, deadline);
      if (!this.#isOutdated) {
        this.#findings = findings;
        this.#concerns = concerns;
      }
    });
    this.#failures.delete('');
  }

  async #collations(sql: SqlConnection, databases: readonly string[], deadline: Deadline): Promise<Findings> {
    const read = databases.filter((name) => this.#read.has(name));
    const named = read.flatMap((name) => this.#needs.get(name)?.collations ?? []);
    const used = [...(await defaultCollations(sql, sql.majorVersion, deadline)), ...named];
    this.#libraries ??= await sortLibraries(sql, deadline);
    return {
      major: sql.majorVersion,
      // A locale that was installed after initdb has no row in pg_collation.
      libraries: { ...this.#libraries, c: this.#libraries.c ?? used.find(({ provider }) => provider === 'c')?.actual },
      used,
      isComplete: read.length === databases.length,
      roles: await loginRoles(sql, deadline),
    };
  }

  #keepsFailing(database: string): boolean {
    return (this.#failures.get(database) ?? 0) >= FAILURES_REPORTED;
  }

  #keepOnly(databases: ReadonlySet<string>): void {
    for (const name of this.#needs.keys())
      if (!databases.has(name)) for (const each of [this.#needs, this.#read, this.#failures]) each.delete(name);
  }

  async #readDatabase(name: string): Promise<void> {
    let needs = this.#needs.get(name) ?? { libraries: [], collations: [] };
    try {
      needs = await this.#in(name, (sql, deadline) => databaseNeeds(sql, name, deadline));
      this.#failures.delete(name);
    } catch (error) {
      // This error has no SQLSTATE of its own.
      if (reasonOf(error).includes('database locale is incompatible')) needs = { ...needs, lacksLocale: true };
      else this.#noteFailure(name, error);
    }
    if (!this.#failures.has(name) || this.#keepsFailing(name) || needs.lacksLocale) this.#read.add(name);
    this.#needs.delete(name);
    this.#needs.set(name, needs);
  }

  /** Reports one example of each kind, in a stable order, so that the member's key stays small and rarely changes. */
  async #compare(sql: SqlConnection, { used }: Findings, deadline: Deadline): Promise<readonly Concern[]> {
    const all = [...this.#needs].toSorted(([a], [b]) => (a < b ? -1 : 1));
    const concerns: Concern[] = [];
    const changed = used.find(isChanged);
    const [lacking] = all.find(([, it]) => it.lacksLocale) ?? [];
    const mismatch = changed
      ? mismatchText(changed)
      : lacking && `the locale of database ${lacking} is not installed on this host`;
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
