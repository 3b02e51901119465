// Feeds the watchdog, but never beyond the leader lease: a keepalive is sent only if the postponed reset would still happen before
// another member can become leader. Feeding therefore depends on this process running, not on each renewal being punctual.
import type { WatchdogState } from '../../core/model/watchdog.ts';
import { RESET_AFTER_DEADLINE_MS, resetByMs } from '../../core/settings/watchdog-timeout.ts';
import type { Problem } from '../../errors/problem.ts';
import { RUNTIME_ERRORS } from '../../errors/runtime.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { Watchdog } from '../../ports/watchdog.ts';

export interface WatchdogFeederParts {
  readonly watchdog: Watchdog;
  readonly clock: Clock;
  readonly onTrouble: (problem: Problem) => void;
}

export class WatchdogFeeder {
  private readonly parts: WatchdogFeederParts;
  /** The last renewal of the lease, or the last round of failsafe grants. */
  private lease = { sentAtMs: Number.NEGATIVE_INFINITY, ttlMs: 0 };
  private fedMs = Number.NEGATIVE_INFINITY;
  private cancelLast: CancelTimer | undefined;
  private isInTrouble = false;

  constructor(parts: WatchdogFeederParts) {
    this.parts = parts;
  }

  /** Records that a request sent at `sentAtMs` granted or renewed the lease. */
  renewed(sentAtMs: number, ttlMs: number): void {
    this.lease = { sentAtMs, ttlMs };
    this.feed();
  }

  /** The latest deadline for writes that leaves time to kill PostgreSQL and disarm the device before the reset. */
  capMs(sentAtMs: number, ttlMs: number): number {
    const state = this.parts.watchdog.state();
    if (state.kind !== 'armed') return Number.POSITIVE_INFINITY;
    const timeoutMs = state.timeoutS * 1000;
    const limitMs = resetByMs(sentAtMs, ttlMs, timeoutMs);
    // A renewal that took too long cannot feed the device, so the reset stays where the last keepalive put it.
    const canFeed = this.parts.clock.bootMs() + timeoutMs <= limitMs;
    return (canFeed ? limitMs : Math.min(limitMs, this.fedMs + timeoutMs)) - RESET_AFTER_DEADLINE_MS;
  }

  /** Whether the watchdog can be armed now without its timeout outlasting the lease. */
  mayArm(timeoutS: number): boolean {
    return this.feedableForMs(timeoutS) >= 0;
  }

  async arm(timeoutS: number): Promise<WatchdogState> {
    const state = await this.parts.watchdog.arm(timeoutS);
    this.fedMs = this.parts.clock.bootMs();
    this.feed();
    return state;
  }

  disarm(): WatchdogState {
    this.cancelLast?.();
    return this.parts.watchdog.disarm();
  }

  /** How much longer a keepalive would still lead to a timely reset. */
  private feedableForMs(timeoutS: number): number {
    const timeoutMs = timeoutS * 1000;
    return resetByMs(this.lease.sentAtMs, this.lease.ttlMs, timeoutMs) - timeoutMs - this.parts.clock.bootMs();
  }

  private feed(): void {
    const { clock, watchdog } = this.parts;
    const state = watchdog.state();
    this.cancelLast?.();
    if (state.kind !== 'armed') return;
    const leftMs = this.feedableForMs(state.timeoutS);
    if (leftMs < 0) return;
    this.fedMs = clock.bootMs();
    this.reportFailure(watchdog.keepAlive());
    // Feed once more at the last allowed moment, in case no renewal follows.
    if (leftMs > 1) this.cancelLast = clock.after(leftMs - 1, () => this.feed());
  }

  private reportFailure(trouble: string | undefined): void {
    if (trouble !== undefined && !this.isInTrouble)
      this.parts.onTrouble(RUNTIME_ERRORS.watchdogKeepaliveFailed({ detail: trouble }));
    this.isInTrouble = trouble !== undefined;
  }
}
