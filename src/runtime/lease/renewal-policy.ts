// Whether and how often the leader lease may be renewed, according to the core's last verdict.
import type { LeaseState } from '../../core/model/observation.ts';
import type { FailsafeCall, LeaseVerdict } from '../../core/model/plan.ts';
import type { Clock } from '../../ports/clock.ts';
import { renewalPace, requestTimeoutMs } from './lease-times.ts';

export type Held = Extract<LeaseState, { kind: 'held' }>;

export class RenewalPolicy {
  private readonly clock: Clock;
  /** Undefined before the first verdict, and while the core withholds the lease. */
  private permit: Extract<LeaseVerdict, { kind: 'renew' }> | undefined;
  private decidedMs = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Returns whether the previous verdict allowed renewals. */
  update(verdict: LeaseVerdict, atMs: number): boolean {
    const wasAllowed = this.permit !== undefined;
    this.permit = verdict.kind === 'renew' ? verdict : undefined;
    this.decidedMs = atMs;
    return wasAllowed;
  }

  /** The verdict of a hung loop becomes too old, which stops the renewals. */
  mayRenew({ ttlMs }: Held): boolean {
    return this.permit !== undefined && this.clock.bootMs() - this.decidedMs <= renewalPace(ttlMs).verdictAgeMaxMs;
  }

  intervalMs({ ttlMs }: Held): number {
    const { intervalMs } = renewalPace(ttlMs);
    return Math.min(intervalMs, this.permit?.everyMs ?? intervalMs);
  }

  /** The pause after a failed renewal. */
  pauseMs({ ttlMs }: Held): number {
    return renewalPace(ttlMs, this.isFrequent()).pauseMs;
  }

  requestMs({ ttlMs, deadlineMs, failingSinceMs }: Held): number {
    const nowMs = this.clock.bootMs();
    return requestTimeoutMs(ttlMs, nowMs - (failingSinceMs ?? nowMs), deadlineMs - nowMs, this.isFrequent());
  }

  /** The failsafe request that the core currently allows. */
  failsafe(held: Held | undefined): FailsafeCall | undefined {
    return held === undefined || held.unguarded || !this.mayRenew(held) ? undefined : this.permit?.failsafe;
  }

  private isFrequent(): boolean {
    return this.permit?.everyMs !== undefined;
  }
}
