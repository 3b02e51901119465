import { reasonOf } from '../../../core/basics/thrown.ts';
import { backOffMs } from '../../../core/model/back-off.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import type { Findings } from '../../observe/fitness/compatibility-watch.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { withHint } from '../../access/base/problems.ts';
import { RebuildCrashes } from './rebuild-crashes.ts';
import type { Rebuild } from './rebuild.ts';

/** Applications wait for the first attempt after a repair, so the pause stays short. */
const RETRY_MS = { first: 10_000, max: 120_000 };
/** Each change of the progress is a write to etcd. */
const PROGRESS_MS = 5_000;

/** Runs one attempt at a time in the background, and keeps what the member reports about it. */
export class RebuildAttempts {
  readonly #options: PostgresOptions;
  readonly #onEnd: () => void;
  readonly #crashes: RebuildCrashes;
  #running: AbortController | undefined;
  #endedMs = -Infinity;
  /** The attempts that have failed in a row. */
  #failures = 0;
  #progress: string | undefined;
  #failure: string | undefined;

  constructor(options: PostgresOptions, onEnd: () => void) {
    this.#options = options;
    this.#onEnd = onEnd;
    this.#crashes = new RebuildCrashes(options);
  }

  /** Set once a rebuild has begun on this primary. */
  get progress(): string | undefined {
    return this.#progress;
  }

  get failure(): string | undefined {
    return this.#failure;
  }

  startIfDue(work: (run: Rebuild) => Promise<void>, found: Findings): void {
    const pauseMs = backOffMs(Math.max(1, this.#failures), RETRY_MS.first, RETRY_MS.max);
    if (this.#running === undefined && this.#options.clock.bootMs() >= this.#endedMs + pauseMs)
      void this.#attempt(work, found);
  }

  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#failures = 0;
    this.#progress = undefined;
    this.#failure = undefined;
  }

  async #attempt(work: (run: Rebuild) => Promise<void>, { major, libraries }: Findings): Promise<void> {
    const options = this.#options;
    const running = new AbortController();
    let shownMs = -Infinity;
    const progress = (text: string): void => {
      if (running.signal.aborted || options.clock.bootMs() - shownMs < PROGRESS_MS) return;
      shownMs = options.clock.bootMs();
      if (this.#progress === undefined) this.#failure = undefined;
      this.#progress = text;
    };
    this.#running = running;
    const failure = await work({
      options,
      major,
      libraries,
      crashes: this.#crashes,
      signal: running.signal,
      progress,
    }).then(
      () => undefined,
      (error: unknown) => REPLICATION_ERRORS.reindexFailed({ reason: reasonOf(error) }),
    );
    if (running.signal.aborted) return;
    if (failure !== undefined && failure.message !== this.#failure) options.note?.(withHint(failure), 'ERROR');
    this.#failure = failure?.message;
    this.#running = undefined;
    this.#failures = failure === undefined ? 0 : this.#failures + 1;
    this.#endedMs = options.clock.bootMs();
    this.#onEnd();
  }
}
