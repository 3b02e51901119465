/** So many at once, and then one every so often. */
export class Allowance {
  readonly #burst: number;
  readonly #everyMs: number;
  #paidUntilMs = Number.NEGATIVE_INFINITY;
  #denied = 0;

  constructor(burst: number, everyMs: number) {
    this.#burst = burst;
    this.#everyMs = everyMs;
  }

  /** undefined: not now. Else how many were denied since the last one. */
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
