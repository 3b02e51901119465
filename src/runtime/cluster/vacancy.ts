// Determines why the leader key disappeared: its holder released it, its lease was seen to expire, or the cause is unknown.
import type { Vacancy } from '../../core/model/observation.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { KeyValue, LeaseId, Revision, Store } from '../../ports/store.ts';
import type { KeyChange } from './key-map.ts';

const POLL_BUDGET_MS = 500;
/** The polling interval once the leader may have failed. */
const SUSPICIOUS_POLL_MS = 500;
/** etcd reports the remaining time in whole seconds, rounded down. */
const ROUNDING_MS = 1_000;
/** An older poll is no evidence of how a lease ended. */
const POLL_AGE_MAX_MS = 1_500;
/** How long polling continues after a lease should have expired. */
const OVERDUE_MAX_MS = 5_000;

export interface VacancyOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly name: string;
  readonly leaderKey: string;
  readonly memberKey: (name: string) => string;
  readonly get: (key: string) => KeyValue | undefined;
  /** The configured lengths of the leader lease and of the member lease. A Patroni leader's key uses the member lease. */
  readonly ttls: () => { readonly leaderTtlMs: number; readonly ttlMs: number };
  /** In synchronous mode votes decide. The lease matters only for a forced failover, so it is watched only once the stream is lost. */
  readonly isSynchronous: () => boolean;
  /** Called when the known cause of the current vacancy changes. */
  readonly onChange: (reason: string) => void;
}

interface Leader {
  readonly name: string;
  readonly term: number;
  readonly leaseId: LeaseId | undefined;
}

/** The result of the last poll of a lease. */
interface LeaseWatch {
  readonly sentAtMs: number;
  readonly remainingMs: number;
  readonly grantedMs: number;
}

interface Gone {
  readonly sinceMs: number;
  readonly previous: Leader | undefined;
  readonly previousTtlMs: number;
  /** undefined if a range read found the key missing. */
  readonly revision: Revision | undefined;
  /** The leader's member key was written in the same revision as the deletion. Later changes to it do not matter. */
  readonly isReleased: boolean;
}

interface MemberSummary {
  readonly state: unknown;
  readonly isKornak: boolean;
}

function summaryOf(member: KeyValue | undefined): MemberSummary | undefined {
  if (member === undefined) return undefined;
  try {
    const data: unknown = JSON.parse(member.value);
    if (typeof data !== 'object' || data === null) return undefined;
    return { state: 'state' in data ? data.state : undefined, isKornak: 'kornak' in data };
  } catch {
    // An invalid member key gives no information about the member.
    return undefined;
  }
}

export class VacancyWatch {
  private readonly options: VacancyOptions;
  private leader: Leader | undefined;
  private gone: Gone | undefined;
  private lastPoll: LeaseWatch | undefined;
  private ranOut = false;
  private seemedOver = false;
  private leaseEnded = false;
  private receiverLost = false;
  private polling = false;
  private stopped = false;
  private cancelPoll: CancelTimer | undefined;

  constructor(options: VacancyOptions) {
    this.options = options;
  }

  stop(): void {
    this.stopped = true;
    this.cancelPoll?.();
  }

  /** Returns undefined while the leader key exists. Call it only while the mirror's view is known. */
  vacancy(): Vacancy | undefined {
    if (this.options.get(this.options.leaderKey) !== undefined) return undefined;
    this.gone ??= {
      sinceMs: this.options.clock.bootMs(),
      previous: undefined,
      previousTtlMs: 0,
      revision: undefined,
      isReleased: false,
    };
    const { previous, previousTtlMs, sinceMs } = this.gone;
    return {
      sinceMs,
      previous: previous && { name: previous.name, term: previous.term, leaseTtlMs: previousTtlMs },
      manner: this.manner(this.gone),
    };
  }

  /** A standby that has lost its stream polls the lease more often. */
  noteReceiver(lost: boolean): void {
    const changed = lost !== this.receiverLost;
    this.receiverLost = lost;
    if (changed && lost) this.schedule();
  }

  /** Call it after the mirror has applied the changes. */
  noteChanges(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      if (change.key !== this.options.leaderKey) continue;
      if (change.after === undefined) this.noteGone(change, changes);
      else this.noteLeader(change.after);
    }
    if (this.cancelPoll === undefined) this.schedule();
  }

  private noteLeader(key: KeyValue): void {
    if (key.leaseId !== this.leader?.leaseId) {
      this.lastPoll = undefined;
      this.leaseEnded = false;
    }
    this.leader = { name: key.value, term: key.modRevision, leaseId: key.leaseId };
    this.gone = undefined;
    this.ranOut = false;
    this.seemedOver = false;
    this.schedule();
  }

  private noteGone(change: KeyChange, changes: readonly KeyChange[]): void {
    const nowMs = this.options.clock.bootMs();
    const memberKey = this.leader && this.options.memberKey(this.leader.name);
    // If both keys were deleted the cause is unknown, and a range read reports no revision for a deleted key.
    const isWith = ({ key, after }: KeyChange): boolean =>
      key === memberKey && after !== undefined && after.modRevision === change.revision;
    this.gone = {
      sinceMs: nowMs,
      previous: this.leader,
      previousTtlMs: this.ttlOfLeaderMs(),
      revision: change.revision,
      isReleased: changes.some(isWith),
    };
    this.seemedOver = this.shouldBeOver(nowMs);
    this.schedule();
  }

  private ttlOfLeaderMs(): number {
    const { leaderTtlMs, ttlMs } = this.options.ttls();
    if (this.lastPoll !== undefined) return this.lastPoll.grantedMs;
    const member = this.leader && summaryOf(this.options.get(this.options.memberKey(this.leader.name)));
    return member?.isKornak === true ? leaderTtlMs : Math.max(leaderTtlMs, ttlMs);
  }

  private manner(gone: Gone): Vacancy['manner'] {
    if (this.isReleased(gone)) return 'released';
    return this.ranOut ? 'expired' : 'vanished';
  }

  /** The lock was released if the member key was written together with the deletion, or has since reported a stopped PostgreSQL. */
  private isReleased({ previous, revision, isReleased }: Gone): boolean {
    if (previous === undefined) return false;
    if (isReleased) return true;
    const member = this.options.get(this.options.memberKey(previous.name));
    if (member === undefined) return false;
    if (member.modRevision === revision) return true;
    return member.modRevision > previous.term && summaryOf(member)?.state === 'stopped';
  }

  private shouldBeOver(nowMs: number): boolean {
    const { lastPoll } = this;
    if (lastPoll === undefined || nowMs - lastPoll.sentAtMs > POLL_AGE_MAX_MS) return false;
    return lastPoll.sentAtMs + lastPoll.remainingMs <= nowMs;
  }

  private isWorthPolling(): boolean {
    if (this.stopped || this.leaseEnded || (this.options.isSynchronous() && !this.receiverLost)) return false;
    if (this.leader?.leaseId === undefined || this.leader.name === this.options.name) return false;
    if (this.gone === undefined) return true;
    return this.options.clock.bootMs() - this.gone.sinceMs <= this.gone.previousTtlMs + OVERDUE_MAX_MS;
  }

  private delayMs(): number {
    if (this.gone !== undefined) return this.seemedOver && !this.polling ? 0 : SUSPICIOUS_POLL_MS;
    if (this.lastPoll === undefined) return 0;
    const { remainingMs, grantedMs } = this.lastPoll;
    if (this.receiverLost || remainingMs < grantedMs / 2) return SUSPICIOUS_POLL_MS;
    return Math.min(grantedMs / 2, Math.max(SUSPICIOUS_POLL_MS, remainingMs - ROUNDING_MS));
  }

  private schedule(minMs = 0): void {
    this.cancelPoll?.();
    this.cancelPoll = undefined;
    if (this.polling || !this.isWorthPolling()) return;
    this.cancelPoll = this.options.clock.after(Math.max(minMs, this.delayMs()), () => {
      this.cancelPoll = undefined;
      void this.poll();
    });
  }

  private async poll(): Promise<void> {
    const leaseId = this.leader?.leaseId;
    if (leaseId === undefined || !this.isWorthPolling()) return;
    this.polling = true;
    const answer = await this.options.store.leaseRemaining(leaseId, { budgetMs: POLL_BUDGET_MS });
    this.polling = false;
    if (leaseId === this.leader?.leaseId) {
      if (answer.kind === 'alive') this.lastPoll = answer;
      if (answer.kind === 'gone') this.noteLeaseEnd();
    }
    this.schedule(this.gone === undefined && answer.kind === 'alive' ? 0 : SUSPICIOUS_POLL_MS);
  }

  /** Deleting the key manually leaves its lease alive. The lease counts as expired only if it is gone and was due to expire. */
  private noteLeaseEnd(): void {
    this.leaseEnded = true;
    this.ranOut = this.seemedOver || this.shouldBeOver(this.options.clock.bootMs());
    if (this.ranOut && this.gone !== undefined) this.options.onChange('the leader lease expired');
  }
}
