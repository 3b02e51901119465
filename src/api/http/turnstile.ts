const OF_ADDRESS_MAX = 64;
const ADDRESSES_MAX = 64;
/** So that what passes takes a third of the time at most. */
const REST_FACTOR = 2;
const REST_MAX_MS = 100;

/** For long answers that anybody may ask for: one at a time, and between two of them health checks and the loop have their turn. */
export class Turnstile {
  /** Addresses take turns. */
  readonly #waiting = new Map<string, readonly (() => void)[]>();
  #isTurning = false;

  /** False: too many wait. */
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
