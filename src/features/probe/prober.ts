// The work of the one member that probes. Attempts run independently, so an endpoint that hangs delays no other.
import { type Endpoints, readEndpoints } from '../../client/connect/endpoints.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Redacted } from '../../core/model/redacted.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { FeatureContext } from '../feature.ts';
import { runningPrimary } from '../routing/members.ts';
import { Commits, replicationOf } from './commits.ts';
import { type Endpoint, endpointsOf, isStandby, type Leader, leaderIn, probedLeader } from './endpoints.ts';
import type { Failing } from './history.ts';
import { isPoolPaused, mayWrite, plannedWork } from './planned.ts';
import { Recorder } from './recorder.ts';
import { ProbeSession, type Reading } from './session.ts';
import { blockingEndpoints } from './status.ts';
import { type Blocked, Tracker } from './tracker.ts';

/** Time for PgBouncer to notice that its connections were terminated. */
const SESSIONS_END_MS = 500;
const NO_PRIMARY = 'the cluster had no primary';

export class Prober {
  readonly tracker: Tracker;
  readonly commits: Commits;
  password: Redacted<string>;
  readonly #context: FeatureContext<'probe'>;
  readonly #recorder: Recorder;
  #installed: { readonly endpoints: Endpoints | undefined; readonly readAtMs: number } | undefined;
  /** The last one, while there is none. */
  #leader: Leader | undefined;
  #primary: string | undefined;
  /** When the members last stopped reporting a primary. */
  #primaryLostMs = -Infinity;
  #replication = '';
  /** What PgBouncer's connections for the probe logged in with. */
  #pooled: Pick<Required<Reading>, 'reloadedAt' | 'lookupRole'> | undefined;
  #isReconnecting = false;
  #lockedOutAtMs = -Infinity;

  constructor(context: FeatureContext<'probe'>, password: Redacted<string>, probedUntilMs: number) {
    this.#context = context;
    this.password = password;
    this.#recorder = new Recorder(context, probedUntilMs);
    const { endpoints, commit_failure: failure } = this.#recorder.inherited ?? {};
    this.tracker = new Tracker(() => context.settings(), endpoints);
    this.commits = new Commits(() => context.settings());
    this.commits.failing = failure && { failure, sinceMs: context.clock.bootMs(), isConfirmed: true };
  }

  /** The probe's own role or database does not work. */
  get isLockedOut(): boolean {
    return this.tracker.statuses('latest').some(({ kind, failure }) => kind !== 'read' && failure?.hop === 'probe');
  }

  /** Just after the probe's own login was repaired, some endpoints still have the failure from before. */
  get #isRecovering(): boolean {
    const sinceMs = this.#context.clock.bootMs() - this.#lockedOutAtMs;
    return sinceMs < 2 * this.#context.settings().timeoutMs && this.blocked() !== undefined;
  }

  /** Whether `blocked` says anything about applications. */
  get observesWrites(): boolean {
    const isTried = this.tracker.statuses('latest').some(({ kind, state }) => kind !== 'read' && state !== 'new');
    return isTried && this.tracker.hasTriedAll && !this.isLockedOut && !isStandby(this.#context.cluster().view);
  }

  blocked(): Blocked | undefined {
    const { failing, workedMs } = this.commits;
    const isCommitBlocked = failing !== undefined && failing.failure.hop !== 'probe';
    if (!isCommitBlocked) return this.tracker.blocked();
    return this.tracker.blocked() ?? { sinceMs: failing.sinceMs, cause: failing.failure.message, workedMs };
  }

  /** Setup changes the list without a reload. If it is unreadable, the last one stays in use. */
  async readInstalled(): Promise<void> {
    const readAtMs = this.#context.clock.bootMs();
    if (readAtMs - (this.#installed?.readAtMs ?? -Infinity) < this.#context.settings().intervalMs) return;
    this.#installed = { endpoints: await readEndpoints(this.#context.scope), readAtMs };
  }

  /** Starts the attempts that are due. */
  tick(): void {
    const context = this.#context;
    const { view } = context.cluster();
    const nowMs = context.clock.bootMs();
    if (view === undefined || this.#installed === undefined) return;
    this.#follow(view, nowMs);
    this.#leader ??= probedLeader(this.#recorder.inherited?.endpoints ?? []);
    const sources = { settings: context.settings(), installed: this.#installed.endpoints, leader: this.#leader };
    this.tracker.setEndpoints(endpointsOf({ ...sources, isStandbyCluster: isStandby(view) }), nowMs);
    if (!mayWrite(context)) this.commits.suspend(view);
    this.#note();
    const isQuiet = context.isQuiet();
    if (this.#isReconnecting || (isQuiet && this.#primary === undefined)) return;
    for (const endpoint of this.tracker.start(nowMs, isPoolPaused(context), isQuiet))
      void this.#attempt(endpoint, nowMs);
  }

  /** `isLast` says that this member stops probing. */
  async save(isLast = false): Promise<void> {
    const isSettled = this.tracker.hasTriedAll && (!this.#isRecovering || this.isLockedOut);
    const { failing } = this.commits;
    const state = {
      endpoints: this.tracker.statuses('confirmed'),
      ...(failing?.isConfirmed === true && { commit_failure: failing.failure }),
    };
    await this.#recorder.save(isSettled ? state : undefined, isLast);
  }

  #follow(view: ClusterView, nowMs: number): void {
    const before = this.#leader;
    const leader = leaderIn(view) ?? this.#leader;
    const primary = runningPrimary(view);
    const replication = replicationOf(view);
    if (![undefined, primary].includes(this.#primary)) this.#primaryLostMs = nowMs;
    if (before !== undefined && leader?.name !== before.name) {
      this.#pooled = undefined;
      this.tracker.leaderChanged(nowMs);
      this.#primary = undefined;
      this.#note();
    }
    if (primary !== this.#primary) {
      if (primary !== undefined && before !== undefined) this.tracker.primaryStarted(nowMs);
      this.tracker.sweep();
    }
    if (replication !== this.#replication) this.tracker.hurry();
    this.#leader = leader;
    this.#primary = primary;
    this.#replication = replication;
  }

  async #attempt(endpoint: Endpoint, startedMs: number): Promise<void> {
    const { clock } = this.#context;
    const { timeoutMs } = this.#context.settings();
    const session = new ProbeSession(endpoint, { password: this.password, timeoutMs, clock });
    const login = await session.logIn();
    const counts = this.tracker.finish(endpoint, startedMs, login, clock.bootMs());
    const reading = counts && endpoint.mustWrite ? login.reading : undefined;
    const isStale = reading !== undefined && endpoint.kind === 'pool' && this.#isPoolStale(reading);
    const commits = reading !== undefined && !isStale && this.#startsCommit(reading);
    this.#note();
    if (isStale) await this.#reconnect(session, reading);
    if (commits) await this.#commit(session);
    await session.close();
  }

  #startsCommit(reading: Reading): boolean {
    return mayWrite(this.#context) && this.commits.start(reading, this.#replication, this.#context.clock.bootMs());
  }

  async #commit(session: ProbeSession): Promise<void> {
    this.commits.finish(await session.commit(), this.#context.clock.bootMs());
    if (this.commits.failing?.isConfirmed === false) this.tracker.hurry();
    this.#note();
  }

  /** PgBouncer's open connections would hide a new pg_hba.conf, or a change of its role, for an hour. */
  #isPoolStale({ reloadedAt = 0, lookupRole }: Reading): boolean {
    // Reconnecting discards the running attempts, which would delay the recorded end of a leader change's outage.
    if (this.#pooled === undefined) return this.tracker.blocked() === undefined && !this.#context.isQuiet();
    return reloadedAt > this.#pooled.reloadedAt || lookupRole !== this.#pooled.lookupRole;
  }

  async #reconnect(session: ProbeSession, { reloadedAt = 0, lookupRole = null }: Reading): Promise<void> {
    this.#isReconnecting = true;
    // This may also end the sessions of the attempts that are running.
    this.tracker.sweep(true);
    this.#pooled = { reloadedAt, lookupRole };
    const { log, clock } = this.#context;
    if (!(await session.endPooledSessions()))
      log.log('WARNING', 'the client probe could not make PgBouncer log in again');
    await session.close();
    await pause(SESSIONS_END_MS, deadlineIn(clock, SESSIONS_END_MS));
    this.#isReconnecting = false;
  }

  #note(): void {
    const context = this.#context;
    if (isStandby(context.cluster().view)) this.#recorder.clearHistory();
    if (this.isLockedOut) this.#lockedOutAtMs = context.clock.bootMs();
    if (this.observesWrites && !this.#isRecovering) this.#record(this.blocked() ?? this.#announced());
  }

  #record(blocked: Blocked | undefined): void {
    if (blocked === undefined && this.commits.isInDoubt) return;
    // A new primary admits logins while its commits still wait for a standby.
    if (blocked === undefined && this.commits.isRunning && this.#recorder.isFailing) return this.#recorder.noteSame();
    this.#recorder.note(
      blocked && this.#failingOf(blocked),
      blocked !== undefined && blockingEndpoints(this.tracker.statuses('confirmed')).length > 0,
    );
  }

  /** No attempt is made while the primary is being replaced or restarted. */
  #announced(): Blocked | undefined {
    const isLost = this.#primary === undefined && this.#primaryLostMs > (this.tracker.workedMs ?? Infinity);
    return isLost && this.#context.isQuiet() ? { sinceMs: this.#primaryLostMs, cause: NO_PRIMARY } : undefined;
  }

  /** A failure begins at some time between the last success and the attempt that finds it. */
  #failingOf({ sinceMs, cause, workedMs }: Blocked): Failing {
    const planned = plannedWork(this.#context);
    if (this.#primary !== undefined) return { sinceMs, cause, workedMs, planned };
    const reachedMs = this.tracker.workedMs;
    const isAnnounced = this.#primaryLostMs > (reachedMs ?? Infinity) && this.#primaryLostMs <= sinceMs;
    const fromMs = isAnnounced ? this.#primaryLostMs : sinceMs;
    // The leader reports a planned stop as it begins.
    const isExact = isAnnounced && planned !== undefined;
    return { sinceMs: fromMs, cause: NO_PRIMARY, workedMs: isExact ? fromMs : reachedMs, planned };
  }
}
