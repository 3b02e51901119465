// Finds out what a rebuild would have to do. It reads only catalogs, and runs only on a member whose collation library has changed.
import { failed, succeeded } from '../../../core/basics/result.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Provider } from '../../../core/model/collations.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { type Affected, affectedIn } from './affected.ts';
import { DATABASES, isPartitionKey, rebuildOrder, totalBytes } from './reindex.ts';
import { inDatabase, type Sessions } from './session.ts';

export interface SurveyResult {
  /** An index or a partition key depends on the libraries. It is assumed if the survey has failed. */
  readonly isAffected: boolean;
  /** Of those indexes. */
  readonly bytes?: number;
}

const DATABASE_MS = 30_000;
const EVERY_MS = 30_000;
/** With many databases, the pause grows to this multiple of a survey's duration. */
const PAUSE_FACTOR = 20;

export async function surveyObjects(
  run: Sessions,
  major: number,
  providers: readonly Provider[],
): Promise<SurveyResult> {
  const rows = await inDatabase(run, run.options.database, (query) => query(DATABASES));
  const names = rows.map(({ datname }) => String(datname));
  const where = (provider: Provider): string[] => (providers.includes(provider) ? names : []);
  const changes = { from: major, to: major, libc: where('c'), icu: where('i'), dictionaries: [], unaccent: [] };
  const found: (readonly Affected[])[] = [];
  for (const name of names) found.push(await inDatabase(run, name, (query) => affectedIn(query, name, changes)));
  const indexes = rebuildOrder(found.flat(), true);
  return { isAffected: indexes.length > 0 || found.flat().some(isPartitionKey), bytes: totalBytes(indexes) };
}

/** Repeats the survey in the background. */
export class Survey {
  readonly #options: PostgresOptions;
  readonly #onResult: () => void;
  #result: SurveyResult | undefined;
  #isCurrent = false;
  #providers = '';
  #running: AbortController | undefined;
  #dueMs = 0;
  #hasFailed = false;

  constructor(options: PostgresOptions, onResult: () => void) {
    this.#options = options;
    this.#onResult = onResult;
  }

  get result(): SurveyResult | undefined {
    return this.#result;
  }

  /** The result is from a survey that began after the last call of `repeat`. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  consider(major: number, providers: readonly Provider[]): void {
    if (providers.join() !== this.#providers) this.repeat();
    this.#providers = providers.join();
    if (this.#running === undefined && this.#options.clock.bootMs() >= this.#dueMs) void this.#run(major, providers);
  }

  repeat(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#isCurrent = false;
    this.#dueMs = 0;
  }

  forget(): void {
    this.repeat();
    this.#result = undefined;
  }

  async #run(major: number, providers: readonly Provider[]): Promise<void> {
    const options = this.#options;
    const startedMs = options.clock.bootMs();
    this.#running = new AbortController();
    const { signal } = this.#running;
    const found = await surveyObjects({ options, signal, limitMs: DATABASE_MS }, major, providers).then(
      succeeded,
      (error: unknown) => failed(reasonOf(error)),
    );
    if (signal.aborted) return;
    const hasFailed = found.kind === 'failed';
    if (hasFailed && !this.#hasFailed)
      options.note?.(`could not list the indexes that depend on the collation library: ${found.why}`, 'WARNING');
    const nowMs = options.clock.bootMs();
    this.#hasFailed = hasFailed;
    // A routine survey that fails, as in a conflict with recovery, must not withdraw a replica.
    if (!hasFailed || !this.#isCurrent) this.#result = hasFailed ? { isAffected: true } : found.value;
    this.#isCurrent = true;
    this.#running = undefined;
    this.#dueMs = nowMs + Math.max(EVERY_MS, hasFailed ? 0 : PAUSE_FACTOR * (nowMs - startedMs));
    this.#onResult();
  }
}
