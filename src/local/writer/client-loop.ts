import { setTimeout as sleep } from 'node:timers/promises';
import type { Session } from './session.ts';

const RECONNECT_MS = 20;

/** A client that repeats one step on a connection, and reconnects whenever the step fails. */
export abstract class ClientLoop {
  /** Why steps failed, oldest first. Only the most recent ones are kept. */
  readonly failures: string[] = [];
  #failureCount = 0;
  readonly #stopping = new AbortController();
  #session: Session | undefined;
  #loop: Promise<void> | undefined;

  start(): void {
    this.#loop ??= this.#run();
  }

  /** Waits up to `graceMs` for the current step, and then closes the connection. */
  async stop(graceMs = 0): Promise<void> {
    this.#stopping.abort();
    const timer = setTimeout(() => this.#session?.close(), graceMs);
    await this.#loop;
    clearTimeout(timer);
  }

  get failureCount(): number {
    return this.#failureCount;
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** Returns undefined if there is no connection to be had at the moment. */
  protected abstract connect(signal: AbortSignal): Promise<Session | undefined>;

  protected abstract step(session: Session): Promise<void>;

  async #run(): Promise<void> {
    while (!this.isStopped) {
      const startMs = performance.now();
      this.#session = await this.connect(this.#stopping.signal);
      if (this.#session !== undefined) await this.#repeatOn(this.#session);
      await sleep(Math.max(0, startMs + RECONNECT_MS - performance.now()));
    }
  }

  async #repeatOn(session: Session): Promise<void> {
    try {
      while (!this.isStopped) await this.step(session);
    } catch (error) {
      if (this.isStopped) return;
      this.#failureCount += 1;
      this.failures.push(String(error));
      if (this.failures.length > 1_000) this.failures.shift();
    } finally {
      session.close();
    }
  }
}
