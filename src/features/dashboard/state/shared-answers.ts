const FAILURE_MS = 1_000;

/** Lets the open pages share an answer, so that more pages do not mean more queries. */
export class SharedAnswers {
  readonly #answers = new Map<string, { readonly untilMs: number; readonly answer: Promise<unknown> }>();

  get<T>(key: string, keptMs: number, ask: () => Promise<T>): Promise<T> {
    for (const [each, { untilMs }] of this.#answers) if (performance.now() >= untilMs) this.#answers.delete(each);
    const known = this.#answers.get(key);
    if (known !== undefined) return known.answer as Promise<T>;
    const answer = ask();
    const keep = (forMs: number) => (): unknown =>
      this.#answers.set(key, { untilMs: performance.now() + forMs, answer });
    keep(Infinity)();
    answer.then(keep(keptMs), keep(FAILURE_MS));
    return answer;
  }

  clear(): void {
    this.#answers.clear();
  }
}
