// Holds the leader lease and renews it on its own timer, for as long as the core's last verdict allows that and is recent. A new
// deadline counts only after the guard has confirmed that it enforces it. Loss of the lease is reported immediately.
import { failed, type Result, SUCCEEDED } from '../../core/basics/result.ts';
import type { LeaseState } from '../../core/model/observation.ts';
import type { FailsafeCall, LeaseVerdict } from '../../core/model/plan.ts';
import { ETCD_ERRORS } from '../../errors/etcd.ts';
import type { Problem } from '../../errors/problem.ts';
import { RUNTIME_ERRORS } from '../../errors/runtime.ts';
import type { CancelTimer } from '../../ports/clock.ts';
import type { LeaseId, Store } from '../../ports/store.ts';
import type { Peers } from '../../ports/peers.ts';
import { BUDGETS } from '../budgets.ts';
import { FailsafeRounds } from './failsafe-rounds.ts';
import { GuardOrders, type GuardOrdersOptions } from './guard-orders.ts';
import { deadlineMs, renewalPace } from './lease-times.ts';
import { type Held, RenewalPolicy } from './renewal-policy.ts';
import type { Leading } from '../peers/heartbeat-sender.ts';
import { isOwnKey, type OwnKey, readOwnKey } from './own-key.ts';

export interface LeaseKeeperOptions extends GuardOrdersOptions {
  readonly store: Store;
  readonly leaderKey: string;
  readonly name: string;
  readonly scope: string;
  readonly peers: Peers;
  /** From this moment on, PostgreSQL must not accept writes. */
  readonly onLost: (problem: Problem) => void;
  /** Requests a decision: the key is gone, or failsafe mode began or ended. */
  readonly onChange: (reason: string) => void;
  /** etcd has left a renewal unanswered, after answering the one before. */
  readonly onFailing?: () => void;
  readonly onTrouble: (problem: Problem) => void;
  /** Is notified of every renewal, and may require an earlier deadline. */
  readonly watchdog?: {
    readonly renewed: (sentAtMs: number, ttlMs: number) => void;
    readonly capMs: (sentAtMs: number, ttlMs: number) => number;
  };
}

/** The lease of a leader key that was just acquired. */
export interface NewTerm {
  readonly term: number;
  readonly leaseId: LeaseId;
  readonly ttlMs: number;
  readonly sentAtMs: number;
  /** This member's maintenance marker exists, so the deadline need not be enforced. */
  readonly unguarded: boolean;
}

type Renewal = 'renewed' | 'again' | 'over';

export class LeaseKeeper {
  private readonly options: LeaseKeeperOptions;
  private held: Held | undefined;
  private lost: Extract<LeaseState, { kind: 'lost' }> | undefined;
  /** Increases whenever a lease is acquired or released, so that responses for an earlier lease are ignored. */
  private epoch = 0;
  private readonly policy: RenewalPolicy;
  private readonly rounds: FailsafeRounds;
  private readonly orders: GuardOrders;
  private cancelFailsafeTimer: CancelTimer | undefined;
  /** When the next renewal is due, and when the last one began. */
  private dueMs = 0;
  private begunMs = 0;
  private failures = 0;
  private renewing = false;
  private isSuspended = false;
  private cancelRenewal: CancelTimer | undefined;
  private cancelDeadline: CancelTimer | undefined;

  constructor(options: LeaseKeeperOptions) {
    this.options = options;
    const { peers, clock, name, scope, onTrouble } = options;
    this.policy = new RenewalPolicy(clock);
    this.orders = new GuardOrders(options);
    this.rounds = new FailsafeRounds({
      peers,
      clock,
      name,
      scope,
      onTrouble,
      term: () => this.held?.term,
      call: () => this.policy.failsafe(this.held),
      onGranted: (sentAtMs, call, isStill) => this.extendByGrants(sentAtMs, call, isStill),
    });
  }

  state(): LeaseState {
    this.checkDeadline();
    if (this.lost !== undefined || this.held?.failsafeSinceMs === undefined)
      return this.lost ?? this.held ?? { kind: 'none' };
    return { ...this.held, reached: this.rounds.reached(), unconfirmed: this.rounds.unconfirmed() };
  }

  /** Arms the guard for a new term and starts renewing. Fails if the guard does not confirm that it is armed. */
  async begin(start: NewTerm): Promise<Result> {
    const { clock } = this.options;
    const held: Held = {
      kind: 'held',
      term: start.term,
      leaseId: start.leaseId,
      deadlineMs: this.deadline(start.sentAtMs, start.ttlMs),
      ttlMs: start.ttlMs,
      takenMs: clock.bootMs(),
      unguarded: start.unguarded,
    };
    const asked = this.rounds.end();
    const armed = await this.arm(held);
    if (armed.kind === 'failed') return armed;
    if (clock.bootMs() >= held.deadlineMs) return failed('the lease deadline has already passed');
    if (asked !== undefined && this.orders.areSettled()) this.rounds.forget(asked);
    this.hold(held, start.sentAtMs + renewalPace(start.ttlMs).intervalMs);
    this.options.watchdog?.renewed(start.sentAtMs, start.ttlMs);
    return SUCCEEDED;
  }

  /** Takes over a lease that the local guard already enforces, and renews it immediately. */
  adopt(lease: {
    readonly term: number;
    readonly leaseId: LeaseId;
    readonly deadlineMs: number;
    readonly ttlMs: number;
    readonly unguarded: boolean;
  }): void {
    const nowMs = this.options.clock.bootMs();
    this.hold({ kind: 'held', ...lease, takenMs: nowMs }, nowMs);
  }

  /**
   * Prepares to move the key to the lease `next`. Renewals stop until `resume`, and the guard enforces a deadline that is safe
   * under both leases. The guard's order matches neither key, so no restarted agent adopts a term that the transaction in flight
   * may end.
   */
  async suspend(next: Pick<NewTerm, 'leaseId' | 'sentAtMs' | 'ttlMs'>): Promise<Result> {
    if (this.held === undefined || this.rounds.isRunning())
      return failed('the lease is not held, or etcd is not renewing it');
    const untilMs = Math.min(this.held.deadlineMs, this.deadline(next.sentAtMs, next.ttlMs));
    const held = { ...this.held, deadlineMs: untilMs, ttlMs: Math.min(this.held.ttlMs, next.ttlMs) };
    this.isSuspended = true;
    this.hold(held, 0);
    const armed = await this.arm({ ...held, leaseId: next.leaseId });
    if (armed.kind === 'failed') return armed;
    return this.orders.areSettled() ? SUCCEEDED : failed('an earlier order may still reach the guard');
  }

  resume(): void {
    this.isSuspended = false;
    this.schedule();
  }

  /** Disarms the guard once the maintenance marker exists. The lease is still renewed. */
  standDown(): Promise<Result> {
    return this.orders.enqueue(async () => {
      const disarmed = await this.orders.disarm();
      if (disarmed.kind === 'failed') return disarmed;
      if (this.held !== undefined) this.hold({ ...this.held, failsafeSinceMs: undefined, unguarded: true }, this.dueMs);
      return SUCCEEDED;
    });
  }

  /** Renews the lease and arms the guard again after maintenance mode. */
  async guardAgain(term: number): Promise<Result> {
    const { held, epoch } = this;
    if (held?.term !== term) return failed('no lease is held for that term');
    if (!held.unguarded) return SUCCEEDED;
    const { store } = this.options;
    const { intervalMs } = renewalPace(held.ttlMs);
    const requestMs = Math.min(held.ttlMs / 6, BUDGETS.lease);
    const lease = await store.keepAlive(held.leaseId, { budgetMs: requestMs });
    if (lease.kind !== 'alive') return failed('could not renew the lease in etcd');
    const outcome = await readOwnKey(store, this.ownKey(held), requestMs);
    if (!isOwnKey(outcome, this.ownKey(held))) return failed('could not verify the leader key in etcd');
    const { sentAtMs } = lease;
    const ttlMs = Math.min(lease.ttlMs, held.ttlMs);
    const guarded: Held = { ...held, ttlMs, deadlineMs: this.deadline(sentAtMs, ttlMs), unguarded: false };
    const armed = await this.orders.enqueue(() => this.orders.arm(guarded));
    if (armed.kind === 'failed') return armed;
    if (epoch !== this.epoch) return failed('the lease has changed meanwhile');
    this.hold(guarded, sentAtMs + intervalMs);
    return SUCCEEDED;
  }

  /** Sets the core's verdict on renewing. If the loop hangs, the verdict becomes too old and renewals stop. */
  judge(verdict: LeaseVerdict, atMs: number): void {
    const wasAllowed = this.policy.update(verdict, atMs);
    if (verdict.kind === 'withhold' && verdict.isPlanned !== true && wasAllowed && this.held !== undefined)
      this.options.onTrouble(RUNTIME_ERRORS.renewalWithheld({ reason: verdict.why }));
    if (verdict.kind !== 'renew' || this.held === undefined) return;
    // A shorter interval counts from the latest renewal. Missed renewals are not made up.
    this.dueMs = Math.min(this.dueMs, this.begunMs + this.policy.intervalMs(this.held));
    this.schedule();
  }

  /** Renews immediately, because the key may have changed. */
  checkNow(): void {
    if (this.held === undefined) return;
    this.dueMs = 0;
    this.schedule();
  }

  /** Clears a loss that has been handled. */
  forgetLost(): void {
    this.lost = undefined;
  }

  /** Stops renewing and watching the deadline, because the leader lock is being released. */
  release(): void {
    this.clear();
    this.lost = undefined;
  }

  /** Whether failsafe grants may be extending the deadline. They do not bind members that /failsafe does not list yet. */
  isAskingMembers(): boolean {
    return this.rounds.isRunning();
  }

  /** Proves with a linearizable read that the key is ours in this term, and that the guard enforces a future deadline. */
  async confirm(term: number): Promise<boolean> {
    const { held, epoch } = this;
    if (held === undefined || held.term !== term) return false;
    const outcome = await readOwnKey(this.options.store, this.ownKey(held), BUDGETS.confirm);
    if (outcome.kind !== 'done' || !isOwnKey(outcome, this.ownKey(held))) return false;
    if (held.unguarded) return epoch === this.epoch && this.state().kind === 'held';
    const answer = await this.options.guard.state(BUDGETS.guardOrder);
    if (answer.kind !== 'ok' || answer.state.kind !== 'armed' || answer.state.order.term !== term) return false;
    const nowMs = this.options.clock.bootMs();
    return epoch === this.epoch && answer.state.order.deadlineMs > nowMs && this.state().kind === 'held';
  }

  private hold(held: Held, dueMs: number): void {
    this.clear();
    this.lost = undefined;
    this.held = held;
    this.dueMs = dueMs;
    this.begunMs = this.options.clock.bootMs();
    this.watchDeadline(held);
    this.schedule();
  }

  private clear(): void {
    this.rounds.end();
    this.cancelFailsafeTimer?.();
    this.epoch += 1;
    this.held = undefined;
    this.failures = 0;
    this.renewing = false;
    this.cancelRenewal?.();
    this.cancelDeadline?.();
  }

  /** Ends the lease now. Unless it was unguarded, PostgreSQL is fenced. */
  lose(problem: Problem): void {
    if (this.held === undefined) return;
    const why = problem.message;
    const { term, unguarded } = this.held;
    this.clear();
    // In maintenance mode the deadline is not enforced, so losing the lease does not fence.
    if (unguarded) {
      this.options.onChange(why);
      return;
    }
    this.lost = { kind: 'lost', term, why };
    this.options.onLost(problem);
  }

  private checkDeadline(): void {
    if (this.held !== undefined && this.options.clock.bootMs() >= this.held.deadlineMs)
      this.lose(RUNTIME_ERRORS.deadlinePassed());
  }

  private watchDeadline(held: Held): void {
    this.cancelDeadline?.();
    const leftMs = held.deadlineMs - this.options.clock.bootMs();
    // A timer can fire slightly early by the boot clock. Wait at least 1 ms, so that it does not fire again at the same time.
    this.cancelDeadline = this.options.clock.after(Math.max(1, leftMs), () => {
      this.checkDeadline();
      if (this.held !== undefined) this.watchDeadline(this.held);
    });
  }

  private schedule(): void {
    const { held } = this;
    if (held === undefined || this.renewing || this.isSuspended) return;
    this.cancelRenewal?.();
    this.cancelRenewal = this.options.clock.after(Math.max(0, this.dueMs - this.options.clock.bootMs()), () => {
      void this.renew();
    });
  }

  /** The lease as the heartbeat reports it. */
  leading(): Leading | undefined {
    this.checkDeadline();
    const { held } = this;
    return held && { term: held.term, renewMs: this.policy.intervalMs(held), isRenewed: this.policy.mayRenew(held) };
  }

  private async renew(): Promise<void> {
    this.checkDeadline();
    const { held, epoch } = this;
    // If renewing is not allowed, nothing is scheduled. The next verdict does that, and meanwhile the deadline approaches.
    if (held === undefined || this.renewing || !this.policy.mayRenew(held)) return;
    this.renewing = true;
    const pauseMs = this.policy.pauseMs(held);
    const requestMs = this.policy.requestMs(held);
    this.begunMs = this.options.clock.bootMs();
    this.dueMs = this.begunMs + this.policy.intervalMs(held);
    this.cancelFailsafeTimer?.();
    this.cancelFailsafeTimer = this.options.clock.after(requestMs, () => this.askMembers());
    // An exception here must not prevent the deadline from being enforced.
    const result = await this.tryRenewal(held, epoch).catch((error: unknown) =>
      this.tryAgain(RUNTIME_ERRORS.internalError({ component: 'the lease renewal', detail: String(error) })),
    );
    if (epoch !== this.epoch) return;
    this.cancelFailsafeTimer();
    this.renewing = false;
    this.failures = result === 'again' ? this.failures + 1 : 0;
    if (result === 'again') this.dueMs = this.options.clock.bootMs() + pauseMs;
    this.checkDeadline();
    this.schedule();
  }

  /**
   * Renews the lease, reads the key, then arms the guard. The deadline moves only if all three succeed, and counts from the first
   * request.
   */
  private async tryRenewal(held: Held, epoch: number): Promise<Renewal> {
    const requestMs = this.policy.requestMs(held);
    const lease = await this.options.store.keepAlive(held.leaseId, { budgetMs: requestMs });
    if (epoch !== this.epoch) return 'over';
    if (lease.kind === 'unanswered') return this.silent(ETCD_ERRORS.renewalFailed({ detail: lease.why }));
    if (lease.kind === 'gone') return this.leaseGone();
    const outcome = await readOwnKey(this.options.store, this.ownKey(held), requestMs);
    if (epoch !== this.epoch) return 'over';
    if (outcome.kind === 'notDone' || outcome.kind === 'unknown')
      return this.silent(ETCD_ERRORS.leaderKeyUnverified({ detail: outcome.why }));
    if (!isOwnKey(outcome, this.ownKey(held)))
      return this.notOurs(outcome.kind === 'refused' || outcome.kind === 'done' ? outcome.reads[0]?.value : undefined);
    if (!this.policy.mayRenew(held)) return 'again';
    // A successor waits for the recorded length, even if etcd grants more by now.
    return this.extend(held, epoch, { ttlMs: Math.min(lease.ttlMs, held.ttlMs), sentAtMs: lease.sentAtMs });
  }

  private async extend(held: Held, epoch: number, lease: { ttlMs: number; sentAtMs: number }): Promise<Renewal> {
    const next: Held = {
      ...held,
      ttlMs: lease.ttlMs,
      deadlineMs: this.deadline(lease.sentAtMs, lease.ttlMs),
      failsafeSinceMs: undefined,
      failingSinceMs: undefined,
      confirmedMs: this.options.clock.bootMs(),
      confirmedBy: 'renewal',
    };
    const asked = this.rounds.end();
    // The failsafe grants are about to be cancelled, so the deadline may move back to that of the lease.
    const isInFailsafe = this.held?.failsafeSinceMs !== undefined;
    if (!isInFailsafe && next.deadlineMs <= held.deadlineMs) return 'again';
    const armed = await this.arm(next);
    if (epoch !== this.epoch) return 'over';
    this.checkDeadline();
    if (epoch !== this.epoch) return 'over';
    if (armed.kind === 'failed') return this.tryAgain(RUNTIME_ERRORS.deadlineNotExtended({ detail: armed.why }));
    this.held = next;
    this.watchDeadline(next);
    this.options.watchdog?.renewed(lease.sentAtMs, lease.ttlMs);
    if (asked !== undefined && this.orders.areSettled()) this.rounds.forget(asked);
    if (isInFailsafe) this.options.onChange('failsafe mode ended');
    return 'renewed';
  }

  private askMembers(): void {
    if (this.policy.failsafe(this.held) !== undefined) this.rounds.begin();
  }

  /** Extends the deadline after all members gave a grant. It counts from when the requests were sent. */
  private async extendByGrants(sentAtMs: number, call: FailsafeCall, isStill: () => boolean): Promise<void> {
    const { epoch } = this;
    const { grantMs, watchdogGrantMs = grantMs } = call;
    const result = await this.orders.enqueue(async () => {
      if (this.held === undefined || epoch !== this.epoch || !isStill()) return SUCCEEDED;
      // The grants confirm the leader even while its lease lasts longer than they do.
      const held: Held = { ...this.held, confirmedMs: this.options.clock.bootMs(), confirmedBy: 'grants' };
      this.held = held;
      const failsafeSinceMs = held.failsafeSinceMs ?? this.options.clock.bootMs();
      const next: Held = { ...held, deadlineMs: this.deadline(sentAtMs, grantMs, watchdogGrantMs), failsafeSinceMs };
      if (next.deadlineMs <= held.deadlineMs) return SUCCEEDED;
      const armed = await this.orders.arm(next);
      this.checkDeadline();
      if (armed.kind === 'succeeded' && epoch === this.epoch && isStill()) {
        this.held = next;
        this.watchDeadline(next);
        if (held.failsafeSinceMs === undefined) this.options.onChange('failsafe mode began');
        this.options.watchdog?.renewed(sentAtMs, watchdogGrantMs);
      }
      return armed;
    });
    if (result.kind === 'failed') this.tryAgain(RUNTIME_ERRORS.deadlineNotExtended({ detail: result.why }));
  }

  private deadline(sentAtMs: number, ttlMs: number, watchdogTtlMs = ttlMs): number {
    return Math.min(
      deadlineMs(sentAtMs, ttlMs),
      this.options.watchdog?.capMs(sentAtMs, watchdogTtlMs) ?? Number.POSITIVE_INFINITY,
    );
  }

  private arm(held: Held): Promise<Result> {
    const isUnguarded = (): boolean => this.held?.term === held.term && this.held.unguarded;
    return this.orders.enqueue(async () => (held.unguarded || isUnguarded() ? SUCCEEDED : await this.orders.arm(held)));
  }

  private ownKey({ leaseId, term }: Held): OwnKey {
    return { key: this.options.leaderKey, name: this.options.name, leaseId, term };
  }

  private tryAgain(problem: Problem): Renewal {
    if (this.failures === 0) this.options.onTrouble(problem);
    return 'again';
  }

  private silent(problem: Problem): Renewal {
    if (this.held !== undefined && this.held.failingSinceMs === undefined) {
      this.held = { ...this.held, failingSinceMs: this.begunMs };
      this.options.onFailing?.();
    }
    this.askMembers();
    return this.tryAgain(problem);
  }

  /** etcd can expire a lease that was renewed in time (docs/adr/0023). Until the deadline, the core may re-create the key. */
  private leaseGone(): Renewal {
    const problem = RUNTIME_ERRORS.leaseExpired();
    const call = this.policy.failsafe(this.held);
    if (this.held === undefined || call?.mayLeadAgain !== true || !call.mayOutliveLease) return this.gone(problem);
    this.held = { ...this.held, isEnded: true };
    this.options.onChange(problem.message);
    return this.silent(problem);
  }

  /** No other member holds the key. If every member has given a failsafe grant, the core may re-create it. */
  private gone(problem: Problem): Renewal {
    const isCoveredByGrants =
      this.held?.failsafeSinceMs !== undefined && this.policy.failsafe(this.held)?.mayLeadAgain === true;
    if (!isCoveredByGrants) return this.ended(problem);
    this.options.onChange(problem.message);
    return this.tryAgain(RUNTIME_ERRORS.keyMissingInFailsafe({ cause: problem.message }));
  }

  /** A key with this member's name may be the one that is being re-created right now. */
  private notOurs(holder: string | undefined): Renewal {
    const problem = RUNTIME_ERRORS.leaderKeyChanged();
    return holder === undefined || holder === this.options.name ? this.gone(problem) : this.ended(problem);
  }

  private ended(problem: Problem): Renewal {
    this.lose(problem);
    return 'over';
  }
}
