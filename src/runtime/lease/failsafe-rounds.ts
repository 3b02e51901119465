// While etcd does not answer lease renewals, repeatedly asks every member in /failsafe for a grant. A round counts only if all of
// them agree, and its grants count from the time the requests were sent. Rounds overlap, so that a slow one does not delay the next.
import type { Lsn } from '../../core/model/lsn.ts';
import type { FailsafeCall, FailsafePeer } from '../../core/model/plan.ts';
import type { Problem } from '../../errors/problem.ts';
import { RUNTIME_ERRORS } from '../../errors/runtime.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { Peers } from '../../ports/peers.ts';
import { deadlineMs } from './lease-times.ts';

export interface RoundsOptions {
  readonly peers: Peers;
  readonly clock: Clock;
  readonly name: string;
  readonly scope: string;
  /** Returns undefined if no requests may be sent now. */
  readonly call: () => FailsafeCall | undefined;
  readonly term: () => number | undefined;
  /** All members granted the requests sent at `sentAtMs`. */
  readonly onGranted: (sentAtMs: number, call: FailsafeCall, isStill: () => boolean) => Promise<void>;
  readonly onTrouble: (problem: Problem) => void;
}

/** The members that were asked during one etcd outage. Their grants are cancelled afterwards. */
export interface Asked {
  readonly term: number;
  readonly upTo: number;
  readonly members: readonly FailsafePeer[];
}

const FORGET_MS = 1_000;

export class FailsafeRounds {
  private readonly options: RoundsOptions;
  private running = false;
  /** Counts outages, so that answers from an earlier one are ignored. */
  private outage = 0;
  private number = 0;
  /** The latest request that each member granted in time, and the members that have refused or delayed one since. */
  private readonly confirmed = new Map<string, number>();
  private readonly missing = new Set<string>();
  /** The members asked during this outage. */
  private readonly asked = new Map<string, FailsafePeer>();
  /** The WAL position of each member in its last answer. */
  private readonly reachedBy = new Map<string, Lsn>();
  private cancelNext: CancelTimer | undefined;

  constructor(options: RoundsOptions) {
    this.options = options;
    // A restarted agent must not reuse the request numbers that its predecessor used in the same term.
    this.number = Math.round(options.clock.bootMs());
  }

  isRunning(): boolean {
    return this.running;
  }

  reached(): ReadonlyMap<string, Lsn> {
    return new Map(this.reachedBy);
  }

  unconfirmed(): readonly string[] {
    return [...this.missing].toSorted();
  }

  /** Does nothing if the rounds are already running. */
  begin(): void {
    if (this.running) return;
    this.running = true;
    void this.round();
  }

  /** After this, no outstanding grant extends the deadline. */
  end(): Asked | undefined {
    const term = this.options.term();
    this.outage += 1;
    this.running = false;
    this.confirmed.clear();
    this.missing.clear();
    this.cancelNext?.();
    const members = [...this.asked.values()];
    this.asked.clear();
    this.reachedBy.clear();
    return members.length === 0 || term === undefined ? undefined : { term, upTo: this.number, members };
  }

  /** Cancels the grants. Call it only after the guard enforces a deadline that is based on etcd again. */
  forget({ term, upTo, members }: Asked): void {
    const { name, scope, peers } = this.options;
    for (const member of members)
      void peers.forgetFailsafe(member.apiUrl, { name, scope, to: member.name, term, upTo }, FORGET_MS);
  }

  private async round(): Promise<void> {
    const { clock, onGranted } = this.options;
    const call = this.options.call();
    const term = this.options.term();
    if (!this.running) return;
    if (call === undefined || term === undefined) return this.again(100);
    this.number += 1;
    const { outage, number } = this;
    const sentAtMs = clock.bootMs();
    this.again(call.grantMs / 6);
    const granted = await Promise.all(call.members.map((member) => this.ask(member, call, term)));
    if (outage !== this.outage) return;
    const names = new Set(call.members.map((member) => member.name));
    // A member that was added to /failsafe meanwhile has not been asked.
    const isStill = (): boolean =>
      outage === this.outage && (this.options.call()?.members.every((member) => names.has(member.name)) ?? false);
    if (granted.every(Boolean)) await onGranted(sentAtMs, call, isStill);
    else if (number === this.number) this.again(sentAtMs + call.grantMs / 10 - clock.bootMs());
  }

  private again(delayMs: number): void {
    this.cancelNext?.();
    this.cancelNext = this.options.clock.after(Math.max(1, delayMs), () => {
      void this.round();
    });
  }

  /** Whether the member gave its grant. The request stays open for as long as the grant could extend the deadline. */
  private async ask(member: FailsafePeer, call: FailsafeCall, term: number): Promise<boolean> {
    const { name, scope, peers, clock } = this.options;
    const { connUrl, apiUrl, slots, grantMs } = call;
    const { outage, number } = this;
    const sentAtMs = clock.bootMs();
    const lateMs = Math.round(grantMs / 3);
    this.asked.set(member.name, member);
    const cancel = clock.after(lateMs, () => {
      if (outage === this.outage) this.noteMissing(member.name, number, `no answer within ${lateMs} ms`);
    });
    const own = {
      scope,
      to: member.name,
      grantMs: call.watchdogGrantMs ?? grantMs,
      term,
      number,
      ...(call.isUnfit && { isUnfit: call.isUnfit }),
    };
    const budgetMs = Math.ceil(deadlineMs(0, grantMs));
    const answer = await peers.askFailsafe(member.apiUrl, { name, connUrl, apiUrl, slots, own }, budgetMs);
    cancel();
    if (outage !== this.outage) return false;
    if (answer.kind === 'refused') {
      this.noteMissing(member.name, number, answer.why);
      return false;
    }
    if (answer.reachedLsn !== undefined) this.reachedBy.set(member.name, answer.reachedLsn);
    if (clock.bootMs() - sentAtMs < lateMs) this.noteConfirmed(member.name, number);
    return true;
  }

  private noteConfirmed(name: string, number: number): void {
    this.confirmed.set(name, Math.max(number, this.confirmed.get(name) ?? 0));
    this.missing.delete(name);
  }

  private noteMissing(name: string, number: number, why: string): void {
    if (this.missing.has(name) || number < (this.confirmed.get(name) ?? 0)) return;
    this.missing.add(name);
    this.options.onTrouble(RUNTIME_ERRORS.grantsMissing({ detail: `${name}: ${why}` }));
  }
}
