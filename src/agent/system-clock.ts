import { openUptimeClock, uptimeStepMs } from '../guard/uptime-clock.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { afterReading } from '../system/after-reading.ts';

const delayMsMax = 2_147_483_647;
/** /proc/uptime is read at least this often while the clock is in use. */
const readingAgeMsMax = 1_000;
/** The wall clock has whole milliseconds, so its distance from the monotonic clock varies by one. */
const wallJitterMs = 2;

/**
 * Boot time with sub-millisecond resolution. /proc/uptime has steps of 10 ms, so this interpolates with the monotonic clock,
 * which runs at the same rate but stops during suspend. The offset is a lower bound, so the result is never ahead of boot time.
 */
export class SystemClock implements Clock {
  readonly #uptimeMs: () => number;
  #aheadOfMonotonicMs = Number.NEGATIVE_INFINITY;
  /** The upper bound of that offset. The two bounds approach each other with every reading. */
  #aheadAtMostMs = Number.POSITIVE_INFINITY;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #wallAheadMs = 0;

  constructor(uptimeMs = openUptimeClock()) {
    this.#uptimeMs = uptimeMs;
  }

  /** Skips the system call while its result is known. A suspend shows as a jump of the wall clock, which keeps running too. */
  bootMs(): number {
    const monotonicMs = performance.now();
    const wallAheadMs = Date.now() - monotonicMs;
    const estimateMs = monotonicMs + this.#aheadOfMonotonicMs;
    const highestReadingMs = Math.floor((monotonicMs + this.#aheadAtMostMs) / uptimeStepMs) * uptimeStepMs;
    const isKnown =
      highestReadingMs <= estimateMs &&
      monotonicMs - this.#readAtMs < readingAgeMsMax &&
      Math.abs(wallAheadMs - this.#wallAheadMs) < wallJitterMs;
    return isKnown ? estimateMs : this.#read(monotonicMs, wallAheadMs);
  }

  wallAt(): string {
    return new Date().toISOString().replace('Z', '+00:00');
  }

  after(delayMs: number, fire: () => void): CancelTimer {
    return afterReading(Math.min(Math.max(0, Math.ceil(delayMs)), delayMsMax), fire);
  }

  #read(beforeMs: number, wallAheadMs: number): number {
    const uptimeMs = this.#uptimeMs();
    const monotonicMs = performance.now();
    // Without boot time no deadline can be enforced. Infinity makes all of them expire.
    if (!Number.isFinite(uptimeMs)) return uptimeMs;
    this.#readAtMs = monotonicMs;
    this.#wallAheadMs = wallAheadMs;
    this.#aheadOfMonotonicMs = Math.max(this.#aheadOfMonotonicMs, uptimeMs - monotonicMs);
    const hasSlept = this.#aheadOfMonotonicMs > this.#aheadAtMostMs;
    const boundMs = uptimeMs + uptimeStepMs - beforeMs;
    this.#aheadAtMostMs = hasSlept ? boundMs : Math.min(this.#aheadAtMostMs, boundMs);
    return monotonicMs + this.#aheadOfMonotonicMs;
  }
}
