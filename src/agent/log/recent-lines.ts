import type { RecentLine } from '../../ports/log.ts';

const LINES_MAX = 1_000;
const CHARS_MAX = 1_000;

/** The last log lines, for `kornakctl logs` when the log itself goes to a pipe or an unreadable journal. */
export class RecentLines {
  readonly #lines: RecentLine[] = [];
  #lastId = 0;

  add(line: string): void {
    const atMs = Date.now();
    // Derived from the time, so that it also grows across a restart of the agent.
    this.#lastId = Math.max(this.#lastId + 1, atMs * 1000);
    if (this.#lines.push({ id: this.#lastId, at_ms: atMs, text: line.trimEnd().slice(0, CHARS_MAX) }) > LINES_MAX)
      this.#lines.shift();
  }

  list(): readonly RecentLine[] {
    return this.#lines;
  }
}
