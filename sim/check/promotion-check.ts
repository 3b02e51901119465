import { LIMITS } from '../../src/core/decide/context/limits.ts';
import { comparePositions, positionToText } from '../../src/core/model/lsn.ts';
import { heldBy } from '../database/disk.ts';
import { type Branch, contains, positionOf, type WalEnd } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import type { Ledger, Term } from './ledger.ts';
import type { LossCheck } from './loss.ts';

/** The start of a timeline: where and when it forked. */
export interface Beginning {
  readonly branch: Branch;
  readonly host: PgHost;
  readonly atMs: number;
  /** An operator promoted a member outside /sync, and so accepted losing what the others acknowledge. */
  readonly gaveUp: boolean;
}

export interface Promoted {
  readonly term: number;
  readonly from: WalEnd;
  /** The member does not wait for the archive, which may have WAL that it lacks. */
  readonly skipsArchive: boolean;
}

interface CheckContext {
  readonly ledger: () => Ledger;
  readonly nowMs: () => number;
  readonly hosts: ReadonlyMap<string, PgHost>;
  readonly losses: LossCheck;
  /** Whether it was too late to stop a promotion whose term has ended. */
  readonly excuses: (host: PgHost, term: number) => boolean;
  readonly fail: (invariant: string, text: string) => void;
}

/** Checks I5 and I3: a promoted member holds the lock, starts an unused timeline, and is not behind any counted voter. */
export class PromotionCheck {
  /** When each member's agent last started. */
  readonly agentStarts = new Map<string, number>();
  /** The last commit that the leader's running server has acknowledged asynchronously. */
  unprotected: WalEnd | undefined;
  private readonly context: CheckContext;
  private readonly beginnings: Beginning[] = [];
  private readonly timelines = new Set<number>([1]);
  private readonly byHand = new Map<string, { readonly timeline: number; readonly term: number | undefined }>();

  constructor(context: CheckContext) {
    this.context = context;
  }

  promoted(host: PgHost, how: Promoted, log: WalEnd): void {
    const { terms, isSynchronous } = this.context.ledger();
    // `maximum_lag_on_failover` applies neither in synchronous mode nor to a candidate named by an operator.
    const mayLag = isSynchronous || terms.some(({ term, isOrdered }) => term === how.term && isOrdered);
    if (mayLag) this.context.losses.gaveUp(how.from);
    if (how.skipsArchive && this.unprotected !== undefined && !contains(how.from, this.unprotected))
      this.context.fail('I3', `${host.name} lacks an acknowledged commit, and is promoted without asking the archive`);
    this.check(host, how, log);
  }

  promotedByHand({ name }: PgHost, { branch: { timeline } }: WalEnd): void {
    this.timelines.add(timeline);
    this.byHand.set(name, { timeline, term: this.context.ledger().lastTermOf(name)?.term });
  }

  restored(host: PgHost): void {
    const branch = host.disk.files?.log.branch;
    this.unprotected = undefined;
    if (branch === undefined) return;
    this.timelines.add(branch.timeline);
    this.beginnings.push({ branch, host, atMs: this.context.nowMs(), gaveUp: true });
  }

  /** The later timelines that do not contain the commit. */
  begunWithout(at: WalEnd): readonly Beginning[] {
    return this.beginnings.filter(
      ({ branch }) => branch.timeline > at.branch.timeline && !contains({ branch, lsn: branch.end }, at),
    );
  }

  lastTimeline(): number {
    return Math.max(...this.timelines);
  }

  private check(host: PgHost, how: Promoted, log: WalEnd): void {
    const { ledger, nowMs, excuses, fail } = this.context;
    const { current } = ledger();
    const { timeline } = log.branch;
    if (this.timelines.has(timeline)) fail('I5', `${host.name} starts timeline ${timeline}, which was used before`);
    this.timelines.add(timeline);
    if (current?.name !== host.name || current.term !== how.term) {
      if (!excuses(host, how.term)) fail('I5', `${host.name} promotes in term ${how.term} while ${holds(current)}`);
      return;
    }
    // A standby leader must end its term and start a new one before it is promoted.
    if (current.ofStandby) fail('I5', `${host.name} promotes in a term of a standby cluster`);
    this.beginnings.push({ branch: log.branch, host, atMs: nowMs(), gaveUp: isLossy(current) });
    for (const name of current.counted) this.checkCounted(host, name, how.from);
    this.checkLoss(host, current, how.from);
  }

  private checkLoss(host: PgHost, term: Term, from: WalEnd): void {
    const { terms, isSynchronous } = this.context.ledger();
    if (isSynchronous) return;
    const previous = terms.findLast((each) => each.term < term.term);
    const agentStartedAtMs = this.agentStarts.get(host.name) ?? 0;
    const nowMs = this.context.nowMs();
    const isPreviousBack =
      term.hadPreviousDeclined || (previous !== undefined && this.hadItsTurn(previous.name, nowMs));
    const why = this.context.losses.judge({ host, from, term, previous, agentStartedAtMs, isPreviousBack, nowMs });
    if (why !== undefined) this.context.fail('I3', why);
  }

  /** The member has been back long enough to compete for the lock, or has published that it will not. */
  private hadItsTurn(name: string, nowMs: number): boolean {
    const startedAtMs = this.agentStarts.get(name);
    const isBack = startedAtMs !== undefined && nowMs - startedAtMs > LIMITS.betterWaitMs;
    return (isBack || this.context.ledger().declines(name)) && this.context.hosts.get(name)?.server?.role === 'standby';
  }

  private checkCounted(host: PgHost, name: string, from: WalEnd): void {
    const other = this.context.hosts.get(name);
    const log = other === undefined ? undefined : (other.disk.files?.garbledFrom ?? heldBy(other.disk));
    // Data from another cluster has no comparable position.
    if (log === undefined || name === host.name || isForeign(other, host)) return;
    // A manually promoted server moves past its vote. That is the operator's responsibility in maintenance mode.
    if (other?.server?.isByHand === true || this.strayed(name, log)) return;
    if (comparePositions(positionOf(log), positionOf(from)) <= 0) return;
    this.context.fail(
      'I5',
      `${host.name} promotes from ${positionToText(positionOf(from))}, behind ${name}, whose vote it counted and which is at ${positionToText(positionOf(log))}`,
    );
  }

  /** The member is still on the timeline of a manual promotion, restarted or not, and has not been the leader on it. */
  private strayed(name: string, log: WalEnd): boolean {
    const made = this.byHand.get(name);
    return made?.timeline === log.branch.timeline && made.term === this.context.ledger().lastTermOf(name)?.term;
  }
}

function holds(current: Term | undefined): string {
  return `${current?.name ?? 'no member'} holds the leader lock, term ${current?.term ?? 0}`;
}

/** An operator chose a leader outside /sync, which may lose commits that only the synchronous standbys have. */
export function isLossy({ isOutsider, isOrdered }: Term): boolean {
  return isOutsider && isOrdered;
}

/** The host has another cluster's data. Its agent then neither votes nor becomes the leader. */
export function isForeign(host: PgHost | undefined, leader: PgHost | undefined): boolean {
  const [own, theirs] = [host, leader].map((each) => each?.disk.files?.systemId);
  return own !== undefined && theirs !== undefined && own !== theirs;
}
