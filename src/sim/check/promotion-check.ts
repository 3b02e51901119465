import { LIMITS } from '../../core/decide/limits.ts';
import { comparePositions, positionToText } from '../../core/model/lsn.ts';
import { heldBy } from '../database/disk.ts';
import { type Branch, contains, positionOf, type WalEnd } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import type { Ledger, Term } from './ledger.ts';
import type { LossCheck } from './loss.ts';

/** A timeline that began: where it forked, and when. */
export interface Beginning {
  readonly branch: Branch;
  readonly host: PgHost;
  readonly atMs: number;
  /** People had somebody lead who lacks what only others hold: they gave up what those others acknowledge. */
  readonly gaveUp: boolean;
}

export interface Promoted {
  readonly term: number;
  readonly from: WalEnd;
}

interface Scene {
  readonly ledger: () => Ledger;
  readonly nowMs: () => number;
  readonly hosts: ReadonlyMap<string, PgHost>;
  readonly losses: LossCheck;
  /** Whether a promotion under a reign that is over could not have been held back any more. */
  readonly excuses: (host: PgHost, term: number) => boolean;
  readonly fail: (invariant: string, text: string) => void;
}

/** I5 and I3: who is promoted holds the key, begins a timeline of its own, and is behind nobody whom it counted. */
export class PromotionCheck {
  /** When the agent of a member was started last. */
  readonly agentStarts = new Map<string, number>();
  private readonly scene: Scene;
  private readonly beginnings: Beginning[] = [];
  private readonly timelines = new Set<number>([1]);
  private readonly byHand = new Map<string, { readonly timeline: number; readonly term: number | undefined }>();

  constructor(scene: Scene) {
    this.scene = scene;
  }

  promoted(host: PgHost, how: Promoted, log: WalEnd): void {
    const { terms, isSynchronous } = this.scene.ledger();
    // `maximum_lag_on_failover` binds neither a synchronous member nor one that people named.
    const mayLag = isSynchronous || terms.some(({ term, isOrdered }) => term === how.term && isOrdered);
    if (mayLag) this.scene.losses.gaveUp(how.from);
    this.check(host, how, log);
  }

  promotedByHand({ name }: PgHost, { branch: { timeline } }: WalEnd): void {
    this.timelines.add(timeline);
    this.byHand.set(name, { timeline, term: this.scene.ledger().lastTermOf(name)?.term });
  }

  /** The later timelines that do not have a commit. */
  begunWithout(at: WalEnd): readonly Beginning[] {
    return this.beginnings.filter(
      ({ branch }) => branch.timeline > at.branch.timeline && !contains({ branch, lsn: branch.end }, at),
    );
  }

  lastTimeline(): number {
    return Math.max(...this.timelines);
  }

  private check(host: PgHost, how: Promoted, log: WalEnd): void {
    const { ledger, nowMs, excuses, fail } = this.scene;
    const { current } = ledger();
    const { timeline } = log.branch;
    if (this.timelines.has(timeline)) fail('I5', `${host.name} starts timeline ${timeline}, which was used before`);
    this.timelines.add(timeline);
    if (current?.name !== host.name || current.term !== how.term) {
      if (!excuses(host, how.term)) fail('I5', `${host.name} promotes under reign ${how.term} while ${holds(current)}`);
      return;
    }
    // Whoever follows another cluster ends that reign before it is promoted in another.
    if (current.ofStandby) fail('I5', `${host.name} promotes under a reign of a standby cluster`);
    this.beginnings.push({ branch: log.branch, host, atMs: nowMs(), gaveUp: isLossy(current) });
    for (const name of current.counted) this.checkCounted(host, name, how.from);
    this.checkLoss(host, current, how.from);
  }

  private checkLoss(host: PgHost, term: Term, from: WalEnd): void {
    const { terms, isSynchronous } = this.scene.ledger();
    if (isSynchronous) return;
    const previous = terms.findLast((each) => each.term < term.term);
    const agentStartedAtMs = this.agentStarts.get(host.name) ?? 0;
    const nowMs = this.scene.nowMs();
    const isPreviousBack = previous !== undefined && this.hadItsTurn(previous.name, nowMs);
    const why = this.scene.losses.judge({ host, from, term, previous, agentStartedAtMs, isPreviousBack, nowMs });
    if (why !== undefined) this.scene.fail('I3', why);
  }

  /** It is back: for so long that it could have taken the key like everybody else, or to say that it will not. */
  private hadItsTurn(name: string, nowMs: number): boolean {
    const startedAtMs = this.agentStarts.get(name);
    const isBack = startedAtMs !== undefined && nowMs - startedAtMs > LIMITS.betterWaitMs;
    return (isBack || this.scene.ledger().declines(name)) && this.scene.hosts.get(name)?.server?.role === 'standby';
  }

  private checkCounted(host: PgHost, name: string, from: WalEnd): void {
    const other = this.scene.hosts.get(name);
    const log = other === undefined ? undefined : heldBy(other.disk);
    // Another cluster's data copied over its own are no position at all.
    if (log === undefined || name === host.name || isForeign(other, host)) return;
    // What people promote with its pledge standing goes beyond it; that is between them and who they paused.
    if (other?.server?.isByHand === true || this.strayed(name, log)) return;
    if (comparePositions(positionOf(log), positionOf(from)) <= 0) return;
    this.scene.fail(
      'I5',
      `${host.name} promotes from ${positionToText(positionOf(from))}, below ${name}, which it counted and which is at ${positionToText(positionOf(log))}`,
    );
  }

  /** Still on the timeline that people gave it, restarted or not, and it has not led on it. */
  private strayed(name: string, log: WalEnd): boolean {
    const made = this.byHand.get(name);
    return made?.timeline === log.branch.timeline && made.term === this.scene.ledger().lastTermOf(name)?.term;
  }
}

function holds(current: Term | undefined): string {
  return `${current?.name ?? 'nobody'} holds the key, reign ${current?.term ?? 0}`;
}

/** By order of people, whatever only the synchronous members hold. */
export function isLossy({ isOutsider, isOrdered }: Term): boolean {
  return isOutsider && isOrdered;
}

/** Its agent refuses such data: it neither votes nor leads. */
export function isForeign(host: PgHost | undefined, leader: PgHost | undefined): boolean {
  const [own, theirs] = [host, leader].map((each) => each?.disk.files?.systemId);
  return own !== undefined && theirs !== undefined && own !== theirs;
}
