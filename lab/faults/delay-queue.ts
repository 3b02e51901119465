/**
 * Runs delayed actions in the order in which they were added, even when the delay gets shorter. Separate timers would not keep
 * that order, and reordered data corrupts a TCP stream.
 */
export class DelayQueue {
  readonly #waiting: { readonly dueMs: number; readonly act: () => void }[] = [];

  add(delayMs: number, act: () => void): void {
    this.#waiting.push({ dueMs: performance.now() + delayMs, act });
    if (this.#waiting.length === 1) this.#runDue();
  }

  #runDue(): void {
    for (let [next] = this.#waiting; next !== undefined; [next] = this.#waiting) {
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) {
        setTimeout(() => this.#runDue(), waitMs);
        return;
      }
      next.act();
      this.#waiting.shift();
    }
  }
}
