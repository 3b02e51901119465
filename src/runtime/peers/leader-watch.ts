// Listens to the leader's heartbeat. While it is overdue, probes the leader's PostgreSQL and reads the age of its lease from etcd.
// This only collects observations; the core decides what they mean.
import {
  type Beat,
  type LeaderSigns,
  type LeaderToWatch,
  type LinkState,
  OVERDUE_MS,
} from '../../core/model/leader-signs.ts';
import {
  type LeaseAgeSeen,
  leaseAgeAfter,
  rearmOverdueMs,
  standingRearm,
  untilOverdueMs,
} from '../../core/model/lease-age.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { Peers } from '../../ports/peers.ts';
import type { Store } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';

/** A stream without a beat for this long is considered dead and is reopened. */
const STREAM_SILENT_MS = 1_000;
const RELINK_MS = 250;
/** After this many failed reconnections, the interval becomes longer. */
const RELINKS_QUICK = 40;
/** After this many tries without a first heartbeat, the leader may have died right after its promotion. */
const FIRST_BEAT_TRIES = 3;
const RELINK_SLOW_MS = 2_000;
/** The interval between probes while a decision may be imminent. */
const ASK_MS = 100;
/** etcd shows a lease's age in whole seconds, so the first second after a missed beat is polled closely for the moment when it turns. */
const TURN_ASK_MS = 30;
const TURN_WITHIN_MS = 1_000;
/** After this long without a decision, probes become less frequent. */
const URGENT_MS = 10_000;
const PATIENT_ASK_MS = 1_000;
/** If the leader keeps its lease but sends no heartbeat for this long, this member probably cannot reach it. */
const UNREACHABLE_MS = 60_000;
const UNREACHABLE_ASK_MS = 10_000;

export interface LeaderWatchParts {
  readonly peers: Pick<Peers, 'heartbeat' | 'probePostgres'>;
  readonly store: Pick<Store, 'leaseRemaining'>;
  readonly clock: Clock;
  /** Called when there is news that may change a decision. */
  readonly wake: (reason: string) => void;
}

/** Watches one leader for one term. */
class TermWatch {
  readonly leader: LeaderToWatch;
  private readonly parts: LeaderWatchParts;
  private beat: LeaderSigns['beat'];
  private said: LeaderSigns['said'];
  private link: LinkState = 'silent';
  private postgres: LeaderSigns['postgres'];
  private postgresAnsweredMs: number | undefined;
  private lease: LeaseAgeSeen | undefined;
  private over = false;
  private failures = 0;
  /** Since when the heartbeat has been overdue; undefined if it is not. */
  private overdueMs: number | undefined;
  private closeLink: (() => void) | undefined;
  private readonly timers = new Map<'link' | 'overdue' | 'silent' | 'postgres' | 'lease', CancelTimer>();

  constructor(leader: LeaderToWatch, parts: LeaderWatchParts) {
    this.leader = leader;
    this.parts = parts;
    this.connect();
  }

  signs(): LeaderSigns {
    const { beat, said, link, postgres, postgresAnsweredMs, lease } = this;
    return { term: this.leader.term, beat, said, link, postgres, postgresAnsweredMs, lease };
  }

  end(): void {
    this.over = true;
    this.closeLink?.();
    for (const cancel of this.timers.values()) cancel();
    this.timers.clear();
  }

  private later(what: 'link' | 'overdue' | 'silent' | 'postgres' | 'lease', delayMs: number, fire: () => void): void {
    this.timers.get(what)?.();
    this.timers.set(
      what,
      this.parts.clock.after(delayMs, () => {
        this.timers.delete(what);
        if (!this.over) fire();
      }),
    );
  }

  private connect(): void {
    let isOpen = true;
    const stream = this.parts.peers.heartbeat(
      this.leader.apiUrl,
      {
        onBeat: (beat) => {
          if (isOpen && !this.over) this.noteBeat(beat);
        },
        onEnd: (how) => {
          if (!isOpen || this.over) return;
          isOpen = false;
          this.unlinked(how);
        },
      },
      BUDGETS.heartbeat,
    );
    this.closeLink = () => {
      isOpen = false;
      stream.close();
    };
    this.later('silent', STREAM_SILENT_MS, () => this.relink());
  }

  /** The process at the other end may have been replaced, or may be gone. */
  private relink(): void {
    this.closeLink?.();
    this.unlinked('silent');
  }

  private unlinked(how: 'refused' | 'silent'): void {
    const isNews = how !== this.link;
    this.link = how;
    this.timers.get('silent')?.();
    this.failures += 1;
    this.later('link', this.failures < RELINKS_QUICK ? RELINK_MS : RELINK_SLOW_MS, () => this.connect());
    if (this.beat !== undefined || this.failures >= FIRST_BEAT_TRIES) this.suspectBeats();
    if (isNews && how === 'refused') this.parts.wake('the leader heartbeat was interrupted');
  }

  private noteBeat({ term, state, renewMs }: Beat): void {
    this.link = 'open';
    this.failures = 0;
    this.later('silent', STREAM_SILENT_MS, () => this.relink());
    if (term !== this.leader.term) return;
    const isNews = state !== this.said;
    this.said = state;
    if (state !== 'leads' && isNews) this.parts.wake(`the leader heartbeat reports: ${state}`);
    // No probe can end a term while the leader announces a planned stop, and each would cost its successor a cycle.
    if (state !== 'leads' && state !== 'stopping') return;
    if (state === 'leads') this.beat = { atMs: this.parts.clock.bootMs(), renewMs };
    const wasOverdue = this.overdueMs !== undefined;
    this.stopProbing();
    this.later('overdue', OVERDUE_MS, () => {
      this.suspectBeats();
      this.parts.wake('the leader heartbeat is overdue');
    });
    if (wasOverdue) this.parts.wake('the leader heartbeat resumed');
  }

  private stopProbing(): void {
    this.overdueMs = undefined;
    for (const what of ['postgres', 'lease'] as const) {
      this.timers.get(what)?.();
      this.timers.delete(what);
    }
  }

  private suspectBeats(): void {
    if (this.overdueMs !== undefined) return;
    this.overdueMs = this.parts.clock.bootMs();
    this.lease = undefined;
    void this.askPostgres(this.overdueMs);
    void this.askLease(this.overdueMs);
  }

  private isStill(sinceMs: number): boolean {
    return !this.over && this.overdueMs === sinceMs;
  }

  private pauseMs(sinceMs: number): number {
    const overdueMs = this.parts.clock.bootMs() - sinceMs;
    if (overdueMs < URGENT_MS) return ASK_MS;
    return overdueMs < UNREACHABLE_MS ? PATIENT_ASK_MS : UNREACHABLE_ASK_MS;
  }

  private async askPostgres(sinceMs: number): Promise<void> {
    const askedMs = this.parts.clock.bootMs();
    const kind = await this.parts.peers.probePostgres(this.leader.postgres, BUDGETS.probePostgres);
    if (!this.isStill(sinceMs)) return;
    this.postgres = { kind, askedMs };
    if (kind === 'answers') this.postgresAnsweredMs = askedMs;
    this.parts.wake('probed PostgreSQL on the unresponsive leader');
    this.later('postgres', this.pauseMs(sinceMs), () => void this.askPostgres(sinceMs));
  }

  private async askLease(sinceMs: number, outageSinceMs?: number): Promise<void> {
    const { clock, store, wake } = this.parts;
    const askedMs = clock.bootMs();
    const answer = await store.leaseRemaining(this.leader.leaseId, { budgetMs: BUDGETS.leaseAge });
    if (!this.isStill(sinceMs)) return;
    if (answer.kind === 'alive') {
      const answeredMs = clock.bootMs();
      const { grantedMs, remainingMs } = answer;
      const before = this.lease;
      this.lease = leaseAgeAfter(before, { askedMs, answeredMs, grantedMs, remainingMs, outageSinceMs });
      // If the lease was not renewed in the last second, any further answer may be enough for a decision.
      if (isUnrenewed(this.lease) || isUnrenewed(before)) wake('checked the lease of the unresponsive leader');
    }
    // The lease's reset by an etcd election is visible for about a second. Until it is seen, retry immediately after a timeout.
    const isUrgent = answer.kind === 'unanswered' && standingRearm(this.lease) === undefined;
    const waitedMs = isUrgent ? clock.bootMs() - askedMs : 0;
    const failingSinceMs = answer.kind === 'unanswered' ? (outageSinceMs ?? askedMs) : undefined;
    const pauseMs = Math.min(
      this.pauseMs(sinceMs) - waitedMs,
      answer.kind === 'alive' ? this.untilNewsMs(sinceMs) : Infinity,
    );
    this.later('lease', Math.max(0, pauseMs), () => void this.askLease(sinceMs, failingSinceMs));
  }

  /** The time until an answer could show that the lease is overdue, or that its age has turned a second. */
  private untilNewsMs(sinceMs: number): number {
    const { lease, beat } = this;
    if (lease === undefined || beat === undefined) return Infinity;
    const nowMs = this.parts.clock.bootMs();
    const rearm = standingRearm(lease);
    if (!isUnrenewed(lease)) return nowMs - sinceMs < TURN_WITHIN_MS ? TURN_ASK_MS : Infinity;
    const leftMs =
      rearm === undefined ? untilOverdueMs(lease, beat.renewMs) : rearmOverdueMs(rearm, beat.renewMs) - nowMs;
    return leftMs > 0 ? Math.ceil(leftMs) + 1 : Infinity;
  }
}

function isUnrenewed(lease: LeaseAgeSeen | undefined): boolean {
  return lease !== undefined && (lease.minAgeMs > 0 || standingRearm(lease) !== undefined);
}

export class LeaderWatch {
  private readonly parts: LeaderWatchParts;
  private termWatch: TermWatch | undefined;

  constructor(parts: LeaderWatchParts) {
    this.parts = parts;
  }

  /** Sets the leader to watch; undefined stops watching. */
  watch(leader: LeaderToWatch | undefined): void {
    if (leader !== undefined && this.termWatch !== undefined && isSame(leader, this.termWatch.leader)) return;
    this.termWatch?.end();
    this.termWatch = leader && new TermWatch(leader, this.parts);
  }

  /** Returns undefined if no leader is being watched. */
  signs(): LeaderSigns | undefined {
    return this.termWatch?.signs();
  }

  stop(): void {
    this.watch(undefined);
  }
}

function isSame(a: LeaderToWatch, b: LeaderToWatch): boolean {
  const isTerm = a.term === b.term && a.leaseId === b.leaseId && a.name === b.name;
  return isTerm && a.apiUrl === b.apiUrl && a.postgres.host === b.postgres.host && a.postgres.port === b.postgres.port;
}
