/** A rate limiter: allows an initial burst, then one event per interval. */
export class Allowance {
  readonly #burst: number;
  readonly #everyMs: number;
  #paidUntilMs = Number.NEGATIVE_INFINITY;
  #denied = 0;

  constructor(burst: number, everyMs: number) {
    this.#burst = burst;
    this.#everyMs = everyMs;
  }

  /** Undefined if the limit is reached. Otherwise the number of events denied since the last allowed one. */
  take(nowMs: number): number | undefined {
    if (this.#paidUntilMs > nowMs + (this.#burst - 1) * this.#everyMs) {
      this.#denied += 1;
      return undefined;
    }
    const denied = this.#denied;
    this.#denied = 0;
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs) + this.#everyMs;
    return denied;
  }
}
