// Tells a feature host that keeps dying from one that was killed once or twice. Pure.
const EXITS = 3;
/** A host may work for minutes before it reaches what kills it. After this long without an exit, it has recovered. */
const RECOVERY_MS = 600_000;

export class RestartLoop {
  #last: { readonly count: number; readonly atMs: number; readonly why: string } | undefined;

  noteExit(why: string, atMs: number): void {
    this.#last = { count: this.#exitsAt(atMs) + 1, atMs, why };
  }

  /** Why the host last exited, while it keeps restarting. */
  reasonAt(nowMs: number): string | undefined {
    return this.#exitsAt(nowMs) >= EXITS ? this.#last?.why : undefined;
  }

  #exitsAt(nowMs: number): number {
    return this.#last !== undefined && nowMs - this.#last.atMs < RECOVERY_MS ? this.#last.count : 0;
  }
}
