const OF_ADDRESS_MAX = 64;
const ADDRESSES_MAX = 64;
/** Limits the queued work to a third of the event loop's time. */
const REST_FACTOR = 2;
const REST_MAX_MS = 100;

/** Runs expensive requests one at a time, and pauses between them for health checks and the HA loop. */
export class Turnstile {
  /** One queue per client address, served round-robin. */
  readonly #waiting = new Map<string, readonly (() => void)[]>();
  #isTurning = false;

  /** Resolves when it is the caller's turn, or with false if the queue is full. */
  pass(address = ''): Promise<boolean> {
    const before = this.#waiting.get(address) ?? [];
    if (before.length >= OF_ADDRESS_MAX || this.#waiting.size >= ADDRESSES_MAX) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#waiting.set(address, [...before, () => resolve(true)]);
      if (!this.#isTurning) this.#turn();
    });
  }

  #turn(): void {
    const [address, [next, ...rest]] = [...this.#waiting][0] ?? ['', []];
    this.#waiting.delete(address);
    if (rest.length > 0) this.#waiting.set(address, rest);
    this.#isTurning = next !== undefined;
    if (next === undefined) return;
    const beganMs = performance.now();
    next();
    setImmediate(() =>
      setTimeout(() => this.#turn(), Math.min((performance.now() - beganMs) * REST_FACTOR, REST_MAX_MS)),
    );
  }
}
