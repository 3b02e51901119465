// Decides how fast a replica may read. A disk at its limit makes every request wait, whoever has filled its queue. So the time that
// our own reads take shows when commits, etcd, replay or queries need the disk, and the rate then falls to half of what it delivered.

export interface Read {
  readonly startedMs: number;
  readonly endedMs: number;
  readonly bytes: number;
  /** What came from the disk, including the kernel's readahead. */
  readonly diskBytes: number;
}

/** In bytes per millisecond, which is kB/s. */
const RATE = { min: 2_000, first: 8_000 };
/** The highest rate: while replay is behind, as a rule, and while a switchover waits. The usual one is well below any disk's limit. */
const CEILINGS = { yielding: RATE.min, usual: 16_000, urgent: 125_000 };
export type Priority = keyof typeof CEILINGS;
const WINDOW_MS = 200;
/** The disk is at its limit if reads took more than this share of a window. */
const BUSY_SHARE = 0.6;
/** For each window: up to half of the disk's known speed, and beyond. Slow growth keeps the next collision a minute away. */
const GROWTH = { fast: 1.25, slow: 1.002 };
/** One busy window lowers the disk's known speed only by this factor. */
const DECAY = 0.8;
/** A read that is this late has waited behind another program's writes, which says nothing about the disk's speed. */
const BURST_MS = 40;
/** A small request takes about as much of a disk's limits as one of this size. */
const REQUEST_BYTES = 32_768;
/** Pages that are already in memory cost only CPU. */
const CACHED_SHARE = 1 / 8;
/** A shorter pause is put off, because a timer costs more than a read. */
const PAUSE_MIN_MS = 5;

export class Pace {
  #rate = RATE.first;
  #diskRate: number | undefined;
  #nextMs = -Infinity;
  #window: { readonly sinceMs: number; cost: number; busyMs: number; usesDisk: boolean; hasBurst: boolean } | undefined;

  /** Returns the pause before the next read. */
  after({ startedMs, endedMs, bytes, diskBytes }: Read, priority: Priority): number {
    const cost = diskBytes > 0 ? Math.max(diskBytes, REQUEST_BYTES) : bytes * CACHED_SHARE;
    const window = (this.#window ??= { sinceMs: startedMs, cost: 0, busyMs: 0, usesDisk: false, hasBurst: false });
    window.cost += cost;
    window.busyMs += endedMs - startedMs;
    window.usesDisk ||= diskBytes > 0;
    window.hasBurst ||= endedMs - startedMs > BURST_MS + (2 * cost) / this.#rate;
    this.#rate = Math.min(this.#rate, CEILINGS[priority]);
    this.#nextMs = Math.max(this.#nextMs, startedMs - PAUSE_MIN_MS) + cost / this.#rate;
    const spanMs = endedMs - window.sinceMs;
    if (spanMs >= WINDOW_MS) {
      this.#window = undefined;
      if (window.busyMs <= BUSY_SHARE * spanMs) this.#speedUp();
      else {
        this.#slowDown(window.cost / window.busyMs, window.usesDisk && !window.hasBurst);
        // Lets the disk's queue drain.
        this.#nextMs = Math.max(this.#nextMs, endedMs + WINDOW_MS);
      }
    }
    return this.#nextMs - endedMs < PAUSE_MIN_MS ? 0 : this.#nextMs - endedMs;
  }

  #speedUp(): void {
    const fast = Math.min(this.#rate * GROWTH.fast, (this.#diskRate ?? Infinity) / 2);
    this.#rate = Math.max(fast, this.#rate * GROWTH.slow);
  }

  #slowDown(delivered: number, showsLimit: boolean): void {
    if (showsLimit) this.#diskRate = Math.max(delivered, DECAY * (this.#diskRate ?? this.#rate));
    this.#rate = Math.max(Math.min(delivered, this.#rate) / 2, RATE.min);
  }
}
