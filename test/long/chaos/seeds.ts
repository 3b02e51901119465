/** The seeds of a run's rounds: consecutive numbers, until a count or a time limit is reached. */
export class Seeds {
  readonly #last: number;
  readonly #endMs: number;
  #next: number;

  constructor(first: number, rounds: number, minutes: number) {
    this.#next = first;
    this.#last = first + rounds - 1;
    this.#endMs = performance.now() + minutes * 60_000;
  }

  get hasMore(): boolean {
    return this.#next <= this.#last && performance.now() < this.#endMs;
  }

  take(): number {
    this.#next += 1;
    return this.#next - 1;
  }
}
