import { syncSetOf } from '../../src/core/election/sync-set.ts';
import type { Tags } from '../../src/core/model/cluster.ts';
import { isNeverLeader } from '../../src/core/model/tags.ts';
import { FOREIGN_SYSTEM_ID, holds } from '../database/disk.ts';
import { reportedLoss } from '../database/lost-files.ts';
import { contains, normalized, type WalEnd, walEndToText } from '../database/wal.ts';
import type { PgHost, PgServer, Witness } from '../database/world.ts';
import type { Agenda } from '../time/agenda.ts';
import type { Ledger, Term } from './ledger.ts';
import type { GuardState } from '../../src/ports/guard.ts';
import { BUDGETS } from '../../src/runtime/budgets.ts';
import type { Options } from '../options.ts';
import { LossCheck } from './loss.ts';
import { PauseCheck } from './pause-check.ts';
import { brokenVote } from './vote-check.ts';
import { type Beginning, isForeign, isLossy, type Promoted, PromotionCheck } from './promotion-check.ts';
import { type Fencers, GuardWatch, type Program, THAW_MS } from './guard-watch.ts';
import { RefusalWatch } from './refusal-watch.ts';
import { StopCheck } from './stop-check.ts';
import { Violation } from './violation.ts';
import { AloneCheck } from './alone-check.ts';
import { DamageCheck } from './damage-check.ts';

/**
 * Time from the last check of the leader key, which a slow network may delay, to the end of recovery. A key deleted in
 * between is noticed too late.
 */
const PROMOTE_MS = 260;
/** The guard's reaction time: its timer plus the kill. */
const KILL_MS = 15;
/** A wait can be this much shorter on a machine whose clock runs fast. */
const FAST_CLOCK = 0.9;

type MemberOf = (name: string) => (Fencers & { readonly tags: Tags }) | undefined;

export interface CheckContext {
  readonly agenda: Agenda;
  readonly ledger: Ledger;
  readonly options: Options;
}

export interface Tally {
  acknowledged: number;
  acknowledgedSynchronously: number;
  /** Asynchronous commits lost with a leader. Such loss is allowed within bounds. */
  lostAsynchronously: number;
  /** Writes of a primary that thawed before its guard. */
  excusedAfterThaw: number;
  /** Writes of a primary whose agent and guard were both stopped. */
  leftAlone: number;
  /** Commits that reported success after a cancel request. PostgreSQL allows that, so I1 and I2 do not cover them. */
  acknowledgedByCancel: number;
  /** Disturbances that the primary had to survive (A3). */
  disturbances: number;
}

/** Checks every event against the invariants in docs/internals/safety.md. The first violation ends the run. */
export class Checker implements Witness {
  violation: Violation | undefined;
  readonly tally: Tally = {
    acknowledged: 0,
    acknowledgedSynchronously: 0,
    lostAsynchronously: 0,
    excusedAfterThaw: 0,
    leftAlone: 0,
    acknowledgedByCancel: 0,
    disturbances: 0,
  };
  private readonly agenda: Agenda;
  private readonly ledger: () => Ledger;
  private readonly hosts: ReadonlyMap<string, PgHost>;
  /** The last synchronously acknowledged commit. A server that has it also has all earlier ones. */
  private newest: WalEnd | undefined;

  readonly pause: PauseCheck;
  private readonly promoteMs: number;
  private readonly isGuarded: boolean;
  private readonly lostFilesWaitMs: number;
  readonly losses: LossCheck;
  readonly promotions: PromotionCheck;

  /** Tracks whether an agent or a guard could have fenced each member. */
  private readonly guards: GuardWatch;
  readonly refusals: RefusalWatch;
  /** The members that an operator has named in a failover, knowing that they have lost files. */
  readonly forcedCandidates = new Set<string>();
  private readonly memberOf: MemberOf;
  private readonly stop = new StopCheck();
  readonly alone = new AloneCheck((text) => this.fail('I13', text));
  readonly damage = new DamageCheck((text) => this.fail('I11', text));

  constructor(context: CheckContext, hosts: ReadonlyMap<string, PgHost>, fencersOf: MemberOf) {
    this.memberOf = fencersOf;
    this.agenda = context.agenda;
    this.guards = new GuardWatch(fencersOf, () => this.agenda.nowMs);
    this.refusals = new RefusalWatch(() => this.agenda.nowMs);
    const guardOf = (name: string): GuardState['kind'] | 'away' =>
      this.guards.isBetweenGuards(name) ? 'away' : (fencersOf(name)?.guard.state().kind ?? 'disarmed');
    this.ledger = () => context.ledger;
    this.hosts = hosts;
    this.losses = new LossCheck(context.options);
    const fail = (invariant: string, text: string): void => this.fail(invariant, text);
    this.pause = new PauseCheck({
      ledger: this.ledger,
      nowMs: () => this.agenda.nowMs,
      hosts,
      guardOf,
      isSettled: (name, lengthMs) => this.guards.isSettled(name, lengthMs),
      fail,
    });
    this.promotions = new PromotionCheck({
      ledger: this.ledger,
      nowMs: () => this.agenda.nowMs,
      hosts,
      losses: this.losses,
      excuses: (host, term) => this.excusePromotion(host, term),
      fail,
    });
    this.isGuarded = context.options.isGuarded !== false;
    this.lostFilesWaitMs = context.options.primaryStartTimeoutMs * FAST_CLOCK;
    this.promoteMs = PROMOTE_MS + (context.options.slowRate > 0 ? BUDGETS.confirm : 0);
  }

  serving(
    host: PgHost,
    how: ({ readonly kind: 'promoted' } & Promoted) | { readonly kind: 'started' | 'byHand' },
  ): void {
    const log = host.disk.files?.log;
    if (log === undefined) return;
    if (how.kind === 'promoted') this.promotions.promoted(host, how, log);
    if (how.kind === 'byHand') this.promotions.promotedByHand(host, log);
    this.promotions.unprotected = undefined;
    const { newest } = this;
    // An old leader may restart on its old timeline before its deadline. It is not a later primary, and I1 checks its
    // commits.
    if (how.kind === 'started' && newest !== undefined && log.branch.timeline < newest.branch.timeline) return;
    if (newest !== undefined && !contains(log, newest) && !this.isThawedFormerLeader(host)) {
      this.fail(
        this.damage.invariantFor(newest),
        `${host.name} serves from ${walEndToText(log)} without the acknowledged commit at ${walEndToText(newest)}`,
      );
    }
  }

  /**
   * A member with an empty data directory cannot vote, and neither can one whose files were swapped under its server. Once a clone
   * has started, only /sync prevents it from voting.
   */
  private isEmpty(name: string): boolean {
    const host = this.hosts.get(name);
    if (host !== undefined && hasLostFiles(host)) return true;
    const disk = host?.disk.kept ?? host?.disk;
    return disk !== undefined && disk.files === undefined && disk.unfinished === undefined;
  }

  private hasForeignData(name: string): boolean {
    const host = this.hosts.get(name);
    const leader = this.hosts.get(this.ledger().sync.leader ?? '');
    return host?.disk.files?.systemId === FOREIGN_SYSTEM_ID || isForeign(host, leader);
  }

  /** A server that was running before the cluster existed is guarded only once its agent has learned that it has the first lock. */
  private precedesFirstLock({ server, disk }: PgHost): boolean {
    return disk.firstPid !== undefined && disk.firstPid === server?.id.pid;
  }

  private isThawedFormerLeader(host: PgHost): boolean {
    return this.ledger().current?.name !== host.name && this.hasJustThawed(host);
  }

  accepted(host: PgHost): void {
    if (this.precedesFirstLock(host)) return;
    if (this.isGuarded) {
      if (this.guards.isLeftAlone(host.name)) {
        this.tally.leftAlone += 1;
        return;
      }
      if (!this.hasJustThawed(host)) this.checkGuarded(host);
    }
    if (this.pause.isExcused(host)) return;
    this.checkTerm(host);
    const why = this.hasJustThawed(host) ? undefined : this.stop.whyNoWrite(host);
    if (why !== undefined) this.fail('I10', `${host.name} accepts a write ${why}`);
  }

  /** Takes each new value of `kornak/restore`. A commit discards the commits that the new data lacks. */
  noteStop(value: string): void {
    const host = this.stop.note(value, this.hosts);
    if (host === undefined) return;
    if (host.disk.kept === undefined) this.fail('I10', `${host.name} commits new data after putting the old data back`);
    host.disk.kept = undefined;
    this.release();
    this.losses.forget();
    this.promotions.restored(host);
  }

  /** Call before an agent or a guard starts or resumes. */
  noteUp(name: string, program: Program): void {
    this.guards.noteUp(name, program);
    if (program === 'agent') this.refusals.forget(name);
  }

  private checkGuarded(host: PgHost): void {
    this.pause.checkWrite(host);
    const late = this.pause.isExcused(host) ? undefined : this.guards.overstayed(host.name);
    if (late !== undefined) this.fail('I4', `${host.name} accepts a write ${late}`);
  }

  private checkTerm(host: PgHost): void {
    const ledger = this.ledger();
    const nowMs = this.agenda.nowMs;
    const term = ledger.lastTermOf(host.name);
    if (term === undefined) {
      this.fail('I4', `${host.name} accepts a write and has never been the leader`);
      return;
    }
    const isAlone = ledger.failsafe.length === 1 && ledger.failsafe[0] === host.name;
    const refused = nowMs > term.grantedUntilMs ? this.refusals.overstayed(host.name, term.term) : undefined;
    const why = isAlone ? undefined : (overstayed(term, nowMs) ?? refused);
    if (why === undefined) return;
    if (this.hasJustThawed(host)) this.tally.excusedAfterThaw += 1;
    else this.fail('I4', `${host.name} accepts a write in term ${term.term} ${why}`);
  }

  acknowledged(host: PgHost, at: WalEnd, acceptedAtMs: number): void {
    this.tally.acknowledged += 1;
    this.alone.acknowledged(host, at);
    // A standby confirms garbage before it finds that it cannot replay it. No protocol protects such a commit.
    if (!this.isGarbageConfirmed(host)) this.checkAcknowledged(host, at, acceptedAtMs);
  }

  acknowledgedByCancel(): void {
    this.tally.acknowledgedByCancel += 1;
  }

  private checkAcknowledged(host: PgHost, at: WalEnd, acceptedAtMs: number): void {
    const without = this.promotions.begunWithout(at);
    const later = without.at(-1);
    const isSynchronous = this.isProtected(host) && !without.some((each) => each.gaveUp);
    if (isSynchronous) this.tally.acknowledgedSynchronously += 1;
    if (later === undefined && !isSynchronous) {
      this.losses.acknowledged(host, at, this.agenda.nowMs);
      if (this.ledger().current?.name === host.name) this.promotions.unprotected = at;
    }
    if (later !== undefined) this.checkLate(host, { at, acceptedAtMs, isSynchronous }, later);
    if (!isSynchronous || this.damage.mayBeWronglyConfirmed(host, at)) return;
    this.protect(at);
    const broken = brokenVote(this.ledger(), this.hosts.values(), host, at);
    if (broken !== undefined) this.fail('I5', broken);
  }

  private isGarbageConfirmed({ server }: PgHost): boolean {
    if (server?.garblesFrom === undefined) return false;
    return [...this.hosts.values()].some((each) => (each.server ?? each.disk).files?.garbledFrom !== undefined);
  }

  fenced(host: PgHost): void {
    this.pause.checkFenced(host);
  }

  /** A manually promoted server has no synchronous standbys until /sync names it as the leader. */
  private isProtected(host: PgHost): boolean {
    const { isSynchronous, sync, current } = this.ledger();
    const leads = sync.leader === host.name && current?.name === host.name;
    // A manual failover gives up the former primary's extra commits when the lock is acquired, before the promotion.
    if (current !== undefined && current.name !== host.name && isLossy(current)) return false;
    return isSynchronous && !this.wasLeftAsynchronous(host) && (host.server?.isByHand !== true || leads);
  }

  /** Synchronous mode enabled by a successor guarantees nothing for a former primary that thaws. */
  private wasLeftAsynchronous({ name }: PgHost): boolean {
    const ledger = this.ledger();
    return ledger.sync.leader !== name && ledger.lastTermOf(name)?.endedAsynchronous === true;
  }

  replaced(host: PgHost): void {
    this.checkElectable(`the data of ${host.name} changed`);
  }

  /** Discarded WAL must have a divergence record, and /sync must not rely on this copy. */
  discardsWal(host: PgHost, at: WalEnd): void {
    this.damage.discards(host, at);
    const systemId = host.disk.files?.systemId;
    const isOfCluster = [...this.hosts.values()].some(
      (each) => each !== host && each.disk.files?.systemId === systemId,
    );
    if (!isOfCluster || this.stop.formerSystemIds.includes(systemId ?? '')) return;
    const isRecorded = host.disk.records.some(({ end }) => contains(end, at));
    if (!isRecorded)
      this.fail('I7', `${host.name} discards its WAL at ${walEndToText(at)} without a divergence record`);
    const { sync } = this.ledger();
    const syncSet = [sync.leader, ...sync.voters];
    if (syncSet.includes(host.name))
      this.fail('I7', `${host.name} discards its data while /sync names it (${syncSet.join(', ')})`);
  }

  rejoins(host: PgHost): void {
    this.damage.rejoins(host);
  }

  protectsWal(host: PgHost): void {
    this.damage.protects(host);
  }

  stops({ host, phase, hasLongRecovery }: PgServer): void {
    if (phase === 'starting' && hasLongRecovery && !this.damage.mustBeCloned(host))
      this.fail('I8', `${host.name} stops a recovery that is making progress`);
  }

  startedTorn(host: PgHost): void {
    this.fail('I7', `${host.name} starts PostgreSQL after an interrupted rewind`);
  }

  /**
   * Only an operator may start a directory that is incomplete or holds another copy. Any other is better than nothing if the intact
   * members of /sync cannot elect a leader, or have had their time.
   */
  startedWithoutFiles(host: PgHost): void {
    const { name } = host;
    if (this.forcedCandidates.has(name)) return;
    const { isIncomplete = false, isReplaced = false } = reportedLoss(host) ?? {};
    if (isIncomplete || isReplaced)
      return this.fail('I7', `${name} starts PostgreSQL on a directory that has lost files`);
    const { sync, terms } = this.ledger();
    const rivals = syncSetOf({ sync: { value: sync } }).filter((other) => hasKeptFiles(this.hosts.get(other)));
    const couldElect =
      rivals.length > sync.quorum && rivals.some((other) => !isNeverLeader(this.memberOf(other)?.tags));
    const vacantMs = this.agenda.nowMs - (terms.at(-1)?.endedAtMs ?? Infinity);
    if (couldElect && vacantMs < this.lostFilesWaitMs)
      this.fail('I7', `${name} starts PostgreSQL after losing files, although ${rivals.join(', ')} might take over`);
  }

  /** Any `quorum + 1` of the members in /sync must include one that has every acknowledged commit. */
  checkElectable(when: string): void {
    const { newest } = this;
    const { sync } = this.ledger();
    if (newest === undefined || sync.leader === undefined) return;
    const syncSet = [...new Set([sync.leader, ...sync.voters])];
    const lacking = syncSet.filter(
      (name) => !this.holds(name, newest) && !this.hasForeignData(name) && !this.isEmpty(name),
    );
    if (lacking.length < sync.quorum + 1) return;
    this.fail(
      'I6',
      `${when}: ${lacking.join(', ')} form a quorum of /sync (${syncSet.join(', ')}; quorum ${sync.quorum}) and lack the acknowledged commit at ${walEndToText(newest)}`,
    );
  }

  /** Stops protecting earlier commits, after synchronous mode was disabled or an operator accepted data loss. */
  release(): void {
    this.newest = undefined;
  }

  /** Returns the last protected commit if `log` does not contain it. */
  missingAt(log: WalEnd): WalEnd | undefined {
    return this.newest === undefined || contains(log, this.newest) ? undefined : this.newest;
  }

  /** Whether `log` contains every protected commit. */
  hasAllCommits(log: WalEnd): boolean {
    return this.missingAt(log) === undefined;
  }

  fail(invariant: string, text: string): void {
    this.violation ??= new Violation(invariant, text);
  }

  private holds(name: string, commit: WalEnd): boolean {
    const host = this.hosts.get(name);
    return host !== undefined && (holds(host.disk, commit) || this.damage.hadFlushed(host, commit));
  }

  private excusePromotion(host: PgHost, term: number): boolean {
    const isExcused = this.hasJustThawed(host) || this.hasJustGone(term);
    if (isExcused) this.tally.excusedAfterThaw += 1;
    return isExcused;
  }

  private checkLate(
    host: PgHost,
    commit: { readonly at: WalEnd; readonly acceptedAtMs: number; readonly isSynchronous: boolean },
    later: Beginning,
  ): void {
    const text = `${host.name} acknowledges a commit at ${walEndToText(commit.at)}, which ${later.host.name} does not have on timeline ${later.branch.timeline}`;
    if (commit.isSynchronous) this.fail('I1', text);
    else if (commit.acceptedAtMs < later.atMs || this.pause.isExcused(host)) this.tally.lostAsynchronously += 1;
    else if (this.isGuarded && this.guards.isLeftAlone(host.name)) this.tally.leftAlone += 1;
    else if (this.hasJustThawed(host)) this.tally.excusedAfterThaw += 1;
    else this.fail('I1', `${text} and which began before`);
  }

  private protect(at: WalEnd): void {
    const { newest } = this;
    if (newest !== undefined && contains(newest, at)) return;
    if (newest !== undefined && !contains(at, newest)) {
      this.fail(
        'I2',
        `the commit acknowledged at ${walEndToText(at)} and the one at ${walEndToText(newest)} are on diverged timelines`,
      );
      return;
    }
    this.newest = { branch: normalized(at).branch, lsn: at.lsn };
    this.checkElectable('a commit was acknowledged');
  }

  /** The leader key was deleted manually before its holder's deadline, after the promote signal was sent. */
  private hasJustGone(term: number): boolean {
    const ended = this.ledger().terms.find((each) => each.term === term);
    if (ended?.endedAtMs === undefined || ended.hasExpired) return false;
    return this.agenda.nowMs - ended.endedAtMs <= this.promoteMs;
  }

  private hasJustThawed(host: PgHost): boolean {
    return this.agenda.nowMs - host.machine.thawedAtMs <= THAW_MS;
  }
}

/** Returns why the leader of a term must no longer write, or undefined if it may. */
function overstayed(term: Term, nowMs: number): string | undefined {
  if (nowMs <= term.grantedUntilMs + KILL_MS) return undefined;
  if (nowMs > term.deadlineAtMs + KILL_MS) return `${Math.round(nowMs - term.deadlineAtMs)} ms past its deadline`;
  if (term.endedAtMs === undefined) return undefined;
  if (term.hasExpired) return 'after its lease expired';
  return nowMs > term.endedAtMs + term.ttlMs
    ? `${Math.round(nowMs - term.endedAtMs)} ms after the leader key was deleted`
    : undefined;
}

/** A member whose files were lost and came back does not count, because the others may not know of their return. */
function hasKeptFiles(host: PgHost | undefined): boolean {
  return host !== undefined && !hasLostFiles(host) && host.disk.lostCopy === undefined;
}

function hasLostFiles({ disk, server }: PgHost): boolean {
  const { isIncomplete = false, lacksDatabase } = disk.files ?? {};
  return (
    isIncomplete ||
    lacksDatabase !== undefined ||
    disk.lostFiles !== undefined ||
    (server !== undefined && server.files !== disk.files)
  );
}
