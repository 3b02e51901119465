// etcd does not publish its election timeout, but it grants no lease shorter than 1.5 times that. Asking for a one-second lease
// therefore reveals how long an election can take. The lease holds no key and expires without creating a revision.
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';

const PROBE_TTL_MS = 1_000;
const RETRY_MS = 5_000;
/** etcd's timers change only when it restarts. */
const REFRESH_MS = 3_600_000;

export class MinimumLease {
  private readonly store: Pick<Store, 'grantLease'>;
  private readonly clock: Clock;
  private grantedMs: number | undefined;
  private dueMs = Number.NEGATIVE_INFINITY;

  constructor(store: Pick<Store, 'grantLease'>, clock: Clock) {
    this.store = store;
    this.clock = clock;
  }

  /** undefined: not measured yet. */
  ms(): number | undefined {
    return this.grantedMs;
  }

  /** Called every cycle. Measures in the background: at the start, once an hour, and after each etcd outage. */
  refresh(isEtcdReachable: boolean): void {
    const nowMs = this.clock.bootMs();
    if (!isEtcdReachable) this.dueMs = Math.min(this.dueMs, nowMs);
    else if (nowMs >= this.dueMs) void this.measure(nowMs);
  }

  private async measure(nowMs: number): Promise<void> {
    this.dueMs = nowMs + RETRY_MS;
    const lease = await this.store.grantLease(PROBE_TTL_MS, { budgetMs: BUDGETS.lease });
    if (lease.kind !== 'alive') return;
    this.grantedMs = lease.ttlMs;
    this.dueMs = nowMs + REFRESH_MS;
  }
}
