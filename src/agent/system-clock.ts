import { afterReading } from '../api/http/after-reading.ts';
import { openUptimeClock } from '../guard/uptime-clock.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';

const delayMsMax = 2_147_483_647;

/**
 * Boot time with sub-millisecond resolution. /proc/uptime has steps of 10 ms, so this interpolates with the monotonic clock,
 * which runs at the same rate but stops during suspend. The offset is a lower bound, so the result is never ahead of boot time.
 */
export class SystemClock implements Clock {
  readonly #uptimeMs = openUptimeClock();
  #aheadOfMonotonicMs = Number.NEGATIVE_INFINITY;

  bootMs(): number {
    const uptimeMs = this.#uptimeMs();
    const monotonicMs = performance.now();
    // Without boot time no deadline can be enforced. Infinity makes all of them expire.
    if (!Number.isFinite(uptimeMs)) return uptimeMs;
    this.#aheadOfMonotonicMs = Math.max(this.#aheadOfMonotonicMs, uptimeMs - monotonicMs);
    return monotonicMs + this.#aheadOfMonotonicMs;
  }

  wallAt(): string {
    return new Date().toISOString().replace('Z', '+00:00');
  }

  after(delayMs: number, fire: () => void): CancelTimer {
    return afterReading(Math.min(Math.max(0, Math.ceil(delayMs)), delayMsMax), fire);
  }
}
