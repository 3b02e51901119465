// Writes through a client, and does nothing about an error except to send the next request.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { holdsWithin } from '../../src/local/wait.ts';
import type { DriverClient } from './client.ts';

const INTERVAL_MS = 100;

type Client = Pick<DriverClient, 'name' | 'request'>;

export class DriverWriter {
  readonly name: string;
  readonly acknowledged: { readonly id: string; readonly sentMs: number; readonly atMs: number }[] = [];
  readonly errors: string[] = [];
  /** When each request of `errors` was sent. */
  readonly failedSentMs: number[] = [];
  firstErrorMs: number | undefined;
  readonly #failedMs: number[] = [];
  #isStopped = false;

  /** `lineFor` gives the request that stores an id. `pauseMs` follows each request that succeeds. */
  constructor(client: Client, lineFor: (id: string) => string, pauseMs = INTERVAL_MS) {
    this.name = client.name;
    void this.#write(client, lineFor, pauseMs);
  }

  /** Waits for a request that is sent from now on to succeed. */
  writesWithin(withinMs: number): Promise<boolean> {
    const startMs = performance.now();
    return holdsWithin(() => (this.acknowledged.at(-1)?.sentMs ?? 0) > startMs, withinMs);
  }

  /** The longest time between two acknowledgements that ended after `sinceMs`. */
  longestGapMs(sinceMs: number): number {
    const times = this.acknowledged.map(({ atMs }) => atMs);
    return Math.max(0, ...times.map((atMs, index) => (atMs > sinceMs ? atMs - (times[index - 1] ?? sinceMs) : 0)));
  }

  errorsSince(sinceMs: number): readonly string[] {
    return this.errors.filter((_, index) => (this.#failedMs[index] ?? 0) > sinceMs);
  }

  /** A request that is still running is not counted. */
  stop(): void {
    this.#isStopped = true;
  }

  #noteError(error: unknown, sentMs: number): void {
    this.failedSentMs.push(sentMs);
    this.#failedMs.push(performance.now());
    this.firstErrorMs ??= performance.now();
    this.errors.push(String(error));
  }

  async #write(client: Client, lineFor: (id: string) => string, pauseMs: number): Promise<void> {
    while (!this.#isStopped) {
      const id = randomUUID();
      const sentMs = performance.now();
      await client.request(lineFor(id)).then(
        () => this.#isStopped || this.acknowledged.push({ id, sentMs, atMs: performance.now() }),
        (error: unknown) => this.#isStopped || this.#noteError(error, sentMs),
      );
      await sleep(this.acknowledged.at(-1)?.id === id ? pauseMs : INTERVAL_MS);
    }
  }
}

/** The names of the writers that do not write again in time, each with its last error. */
export async function stalled(writers: readonly DriverWriter[], withinMs = 60_000): Promise<readonly string[]> {
  const writes = await Promise.all(writers.map((writer) => writer.writesWithin(withinMs)));
  return writers.filter((_, index) => writes[index] === false).map(({ name, errors }) => errors.at(-1) ?? name);
}
