// One pass over the tables that lack counters. PostgreSQL records when it analyzed each table, so a pass stores nothing.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { userDatabases } from '../../health/facts/user-databases.ts';
import { analysisOf, analyzeSome, dueTables, rest, type Server, type Table } from './session.ts';

/** The pause after giving way. Before PostgreSQL 15, the counters also take up to half a second to show an ANALYZE. */
const SETTLE_MS = 1_000;

export class AnalyzePass {
  readonly #member: Server;
  readonly #signal: AbortSignal;
  /** By database, the tables that were still due at its last listing. Newer tables have complete counters. */
  readonly #left = new Map<string, ReadonlySet<number>>();
  #tended = 0;

  constructor(member: Server, signal: AbortSignal) {
    this.#member = member;
    this.#signal = signal;
  }

  /** The number of tables that are no longer due. */
  get tended(): number {
    return this.#tended;
  }

  /** Tries each remaining table once. Returns why some are left, for each such database, or undefined if it had to stop. */
  async round(mayContinue: () => boolean): Promise<readonly string[] | undefined> {
    const problems: string[] = [];
    for (const database of await userDatabases(this.#member)) {
      if (this.#left.get(database)?.size === 0) continue;
      const problem = await this.#visit(database, mayContinue).catch(reasonOf);
      if (!mayContinue()) return undefined;
      if (problem !== undefined) problems.push(`database ${database}: ${problem}`);
    }
    return problems;
  }

  async #visit(database: string, mayContinue: () => boolean): Promise<string | undefined> {
    const queue = await this.#list(database);
    if (queue.length === 0) return undefined;
    let failure: string | undefined;
    const onFailure = (reason: string): void => void (failure = reason);
    while (queue.length > 0 && mayContinue()) {
      const { length } = queue;
      // One table that takes too long must not keep the others waiting.
      await analyzeSome(this.#member, { database, queue, mayContinue, onFailure }).catch((error: unknown) =>
        onFailure(reasonOf(error)),
      );
      await rest(SETTLE_MS, this.#signal);
      if (queue.length === length) break;
    }
    const [first] = mayContinue() ? await this.#list(database) : [];
    return first && (failure ?? `${first.name} was in use, or no connection was free`);
  }

  async #list(database: string): Promise<Table[]> {
    const before = this.#left.get(database);
    const tables = (await dueTables(this.#member, database)).filter(({ oid }) => before?.has(oid) ?? true);
    this.#left.set(database, new Set(tables.map(({ oid }) => oid)));
    this.#tended += (before?.size ?? tables.length) - tables.length;
    return tables.filter((table) => !this.#member.breaker.isSuspended(analysisOf(database, table)));
  }
}
