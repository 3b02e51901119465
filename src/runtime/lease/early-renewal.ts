// A restarted agent inherits a lease that is already running out. This keeps it alive while the agent checks its configuration and
// its host. It only extends what the local guard already enforces, with the same proof as a regular renewal.
import type { Keys } from '../../core/layout/keys.ts';
import { decodeTerm } from '../../core/layout/own-keys.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Guard, GuardOrder } from '../../ports/guard.ts';
import type { Store } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import { deadlineMs } from './lease-times.ts';
import { isOwnKey, readOwnKey } from './own-key.ts';
import { pause } from '../pause.ts';

/** Nothing checks the health of PostgreSQL meanwhile, so a start that hangs must not keep the lease forever. */
const RENEWING_MS_MAX = 30_000;
const INTERVAL_MS = 500;
const REQUEST_MS = 1_000;

export interface EarlyRenewalParts {
  readonly store: Store;
  readonly guard: Guard;
  readonly clock: Clock;
  readonly keys: Keys;
  readonly name: string;
}

export class EarlyRenewal {
  private readonly parts: EarlyRenewalParts;
  private isStopped = false;
  private arming: Promise<unknown> = Promise.resolve();

  constructor(parts: EarlyRenewalParts) {
    this.parts = parts;
  }

  /** Renews until `stop` is called, or there is nothing to renew. Resolves after the first try. */
  async start(): Promise<void> {
    const untilMs = this.parts.clock.bootMs() + RENEWING_MS_MAX;
    if (await this.renew()) void this.repeat(untilMs);
  }

  /** After this resolves, no further order is sent to the guard. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.arming;
  }

  private async repeat(untilMs: number): Promise<void> {
    const { clock } = this.parts;
    do await pause(clock, INTERVAL_MS);
    while (!this.isStopped && clock.bootMs() < untilMs && (await this.renew()));
  }

  /** Returns whether another try is useful. */
  private async renew(): Promise<boolean> {
    const { store, guard, keys, name } = this.parts;
    const answer = await guard.state(BUDGETS.guardOrder);
    if (answer.kind !== 'ok' || answer.state.kind !== 'armed') return false;
    const { order } = answer.state;
    const lease = await store.keepAlive(order.leaseId, { budgetMs: REQUEST_MS });
    if (lease.kind !== 'alive') return lease.kind === 'unanswered';
    const own = { key: keys.leader, name, leaseId: order.leaseId, term: order.term };
    const outcome = await readOwnKey(store, own, REQUEST_MS, [keys.term]);
    if (outcome.kind !== 'done') return outcome.kind !== 'refused';
    if (!isOwnKey(outcome, own)) return false;
    // A successor waits for the recorded length, even if etcd grants more by now.
    const recordedMs = decodeTerm(outcome.reads[1]?.value ?? '').value?.grantedTtlMs ?? lease.ttlMs;
    await this.extend(order, deadlineMs(lease.sentAtMs, Math.min(lease.ttlMs, recordedMs)));
    return true;
  }

  private async extend(order: GuardOrder, untilMs: number): Promise<void> {
    const { guard, clock } = this.parts;
    if (this.isStopped || untilMs <= order.deadlineMs || clock.bootMs() >= order.deadlineMs) return;
    this.arming = guard.arm({ ...order, deadlineMs: untilMs }, BUDGETS.guardOrder);
    await this.arming;
  }
}
