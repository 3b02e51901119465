/** The timed checkpoints of a busy server. */
export interface SpreadCheckpoints {
  /** The end of each checkpoint, in which the checkpointer syncs files and does not reload. */
  readonly syncMs: number;
  /** False for PostgreSQL 13, where a reload cannot be proven during the checkpoint. */
  readonly hasWaitEvent: boolean;
}

const TIMEOUT_MS = 30_000;
const IDLE_MS = 3_000;
const SLEEP_MS = 100;

/** When a checkpointer can process a reload. It follows from the time alone, so it uses no random numbers or timers. */
export class Checkpointer {
  private readonly clock: { readonly nowMs: number };
  private readonly spread: SpreadCheckpoints | undefined;
  /** The schedule of the timed checkpoints starts here. */
  private forcedUntilMs: number;

  constructor(clock: { readonly nowMs: number }, spread?: SpreadCheckpoints) {
    this.clock = clock;
    this.spread = spread;
    this.forcedUntilMs = clock.nowMs;
  }

  /** A forced checkpoint of this length begins. It also completes a spread one. */
  force(lengthMs: number): void {
    this.forcedUntilMs = Math.max(this.forcedUntilMs, this.clock.nowMs + lengthMs);
  }

  /** For how much longer it works without checking for a reload. */
  busyMs(): number {
    const atMs = this.inCycleMs();
    if (atMs < 0) return this.forcedUntilMs - this.clock.nowMs;
    return TIMEOUT_MS - atMs <= (this.spread?.syncMs ?? 0) ? TIMEOUT_MS - atMs : 0;
  }

  /** The time until its next sleep between two writes, before which it checks for a reload. */
  nextSleepMs(): number {
    return this.isSpreading() ? SLEEP_MS - (this.inCycleMs() % SLEEP_MS) : 0;
  }

  /** It is in a spread checkpoint whose sleeps cannot be observed. */
  needsHurry(): boolean {
    return this.isSpreading() && this.spread?.hasWaitEvent === false;
  }

  private isSpreading(): boolean {
    return this.spread !== undefined && this.inCycleMs() >= IDLE_MS;
  }

  private inCycleMs(): number {
    return (this.clock.nowMs - this.forcedUntilMs) % TIMEOUT_MS;
  }
}
