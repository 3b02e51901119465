import type { Concern } from '../../../core/model/fitness.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { WriteProbe } from '../../disk/protocol.ts';

const EVERY_MS = 15_000;
const SLOW_MS = 10_000;
/** A missing tablespace and a full disk have their own alerts. */
const REPORTED_ELSEWHERE = new Set(['ENOENT', 'ENOTDIR', 'ENOSPC']);

type Write = (path: string) => Promise<WriteProbe | undefined>;

/** Writes to one tablespace at a time, so that hung ones cannot use up the threads that probe the data directory. */
export class TablespaceProbe {
  readonly #clock: Clock;
  readonly #write: Write;
  #writing: { readonly path: string; readonly sinceMs: number } | undefined;
  #problem: string | undefined;
  #dueMs = 0;

  constructor(clock: Clock, write: Write) {
    this.#clock = clock;
    this.#write = write;
  }

  get concerns(): readonly Concern[] {
    const detail = this.#slowness() ?? this.#problem;
    return detail === undefined ? [] : [{ kind: 'tablespace', detail }];
  }

  consider(paths: readonly string[]): void {
    if (this.#writing === undefined && this.#clock.bootMs() >= this.#dueMs) void this.#probe(paths);
  }

  #slowness(): string | undefined {
    if (this.#writing === undefined || this.#clock.bootMs() - this.#writing.sinceMs <= SLOW_MS) return undefined;
    return `a write to the tablespace in ${this.#writing.path} takes more than ${SLOW_MS / 1000} s`;
  }

  async #probe(paths: readonly string[]): Promise<void> {
    let problem: string | undefined;
    for (const path of paths) {
      this.#writing = { path, sinceMs: this.#clock.bootMs() };
      const code = (await this.#write(path))?.code;
      const hasFailed = code !== undefined && !REPORTED_ELSEWHERE.has(code);
      problem ??= hasFailed ? `the tablespace in ${path} accepts no writes (${code})` : this.#slowness();
    }
    this.#problem = problem;
    this.#writing = undefined;
    this.#dueMs = this.#clock.bootMs() + EVERY_MS;
  }
}
