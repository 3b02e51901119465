// The evaluation loop of one member: observe, consult the other members, fire or resolve, and send.
import { withReboots } from '../../core/operations/host-update.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { type FeatureContext, JITTER_MS } from '../feature.ts';
import { CONDITIONS } from '../health/catalog.ts';
import type { FailingChannel } from '../health/facts/failing-channel.ts';
import { membersFrom, type Snapshot } from '../health/snapshot.ts';
import { type Finding, type Subject, type Verdict, verdictOf } from '../health/verdict.ts';
import { logFailure } from '../host/problem-of.ts';
import { channelOf } from './channels/channel.ts';
import { areAllChannelsFailing, Heartbeat } from './channels/heartbeat.ts';
import { withLostMembers } from './channels/lost-members.ts';
import type { Sender } from './channels/notification.ts';
import { Outbox, type OutboxParts } from './channels/outbox.ts';
import { Collector } from './collector.ts';
import { FirstReplicas } from './first-replicas.ts';
import { withHold } from './holds.ts';
import type { LedgerFile } from './ledger/ledger-file.ts';
import { type Ledger, mergeLedgers, pruned } from './ledger/ledger.ts';
import { isMachineSilenced, withQueued } from './ledger/queue.ts';
import { withoutFormerNames, withRemembered, withSlotOwners, withView } from './ledger/roster.ts';
import { type Change, isContradicted, isDue, isOutage, pendingChanges, withChange } from './ledger/transitions.ts';
import { currentView, type Observation, Observer } from './observer.ts';
import { Peers } from './peers.ts';
import type { Report } from './report.ts';
import { unreportedMembers, withWait } from './waits.ts';

/** Catches up on changes that were missed, such as during a network partition. */
const EXCHANGE_INTERVAL_MS = 30_000 - JITTER_MS;
/** A round that took longer was suspended, and its observation is out of date. */
const ROUND_MS_MAX = 10_000;
const SAVE_MS = 500;

export class Alerting {
  readonly context: FeatureContext<'alerts'>;
  readonly collector: Collector;
  readonly heartbeat: Heartbeat;
  readonly peers: Peers;
  readonly #file: LedgerFile;
  readonly #observer: Observer;
  readonly #firstReplicas = new FirstReplicas();
  #outboxes: readonly Outbox[] = [];
  #channelSettings: unknown;
  #observation: Observation = { parts: { members: [] }, unreachable: [] };
  #pending: readonly Change[] = [];
  #round: Promise<void> | undefined;
  #isNew = true;
  #isDelivering = false;
  /** This member has delivered something, and has not yet told the others. */
  #hasDelivered = false;

  constructor(context: FeatureContext<'alerts'>, file: LedgerFile) {
    this.context = context;
    this.collector = new Collector(context);
    this.heartbeat = new Heartbeat(context);
    this.#file = file;
    this.#observer = new Observer(context);
    context.onChange(() => this.#firstReplicas.note(context.cluster().view));
    this.peers = new Peers(
      context,
      () => this.ledger,
      (other) => this.#store(mergeLedgers(this.ledger, other)),
    );
  }

  get ledger(): Ledger {
    return this.#file.ledger;
  }

  get wallMs(): number {
    return Date.parse(this.context.clock.wallAt());
  }

  get sender(): Sender {
    const { scope, name } = this.context;
    return { scope, name, runbookUrl: this.context.settings().runbookUrl };
  }

  /** The problems that this member sees now, whether or not they have fired. */
  get findings(): readonly Finding[] {
    return this.#verdict().findings;
  }

  /** The alerts that are about to fire or to resolve, or are held back. */
  get pending(): readonly Change[] {
    return this.#pending.filter(({ isWaiting }) => isWaiting !== true);
  }

  /** Nothing is about to fire, to resolve or to be sent. */
  get isCalm(): boolean {
    const isIdle = this.outboxes.every((outbox) => outbox.isIdle);
    return this.#observer.hasPrimary && this.pending.length === 0 && isIdle;
  }

  /** A channel keeps its outbox while its destination stays the same. */
  get outboxes(): readonly Outbox[] {
    const settings = this.context.settings();
    if (settings === this.#channelSettings) return this.#outboxes;
    this.#channelSettings = settings;
    const channels = (settings.isEnabled ? settings.channels : []).map((each) => channelOf(each, this.context.clock));
    this.#outboxes = channels.map((channel) => {
      const known = this.#outboxes.find((each) => each.channel.id === channel.id && each.channel.name === channel.name);
      return Object.assign(known ?? new Outbox(channel, this.#outboxParts()), { channel });
    });
    return this.#outboxes;
  }

  isMachineSilenced(subject: Subject, verdict = this.#verdict()): boolean {
    return isMachineSilenced(this.ledger, subject, verdict, this.wallMs);
  }

  report(): Report {
    return {
      version: 1,
      member: this.context.name,
      seesPrimary: this.#observer.hasPrimary,
      findings: this.findings,
      ...this.#channelReport(),
      sending: this.outboxes.flatMap(({ sending }) => sending),
      replicaLagBytes: this.context.settings().replicaLagBytes,
      ledger: this.ledger,
    };
  }

  /** Runs a round, or joins the one that is running. */
  evaluate(): Promise<void> {
    this.#round ??= this.#runRound().finally(() => {
      this.#round = undefined;
      this.#isNew = false;
    });
    return this.#round;
  }

  /** The feature may have been started for the request that it is about to answer. */
  async firstRound(): Promise<void> {
    if (this.#isNew) await Promise.all([this.evaluate(), this.collector.refresh(Infinity)]);
  }

  /** Brings this member up to date for an operator's request. */
  async catchUp(ageMaxMs: number): Promise<void> {
    await this.firstRound();
    if (this.peers.ageMs >= ageMaxMs) await this.peers.exchange(this.#observation.unreachable);
  }

  /** Records a change on this member's disk and on the other members, as far as they answer. */
  async commit(ledger: Ledger): Promise<void> {
    this.#store(ledger);
    const saved = within(this.#file.save(), deadlineIn(this.context.clock, SAVE_MS));
    await Promise.all([saved, this.peers.exchange(this.#observation.unreachable, true)]);
  }

  /** Fetches the news of another member, and starts to send what follows from it. */
  async pull(name: string): Promise<void> {
    await this.peers.pull(name);
    if (this.outboxes.some(({ hasDue }) => hasDue)) void this.#deliver();
  }

  /** Sends what is due between two rounds. Deliveries are announced at once, because this member may fail before it is asked. */
  async #deliver(): Promise<void> {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    try {
      do {
        const hasNews = this.#hasDelivered;
        this.#hasDelivered = false;
        await this.peers.exchange(this.#observation.unreachable, hasNews);
        this.#flush();
      } while (this.#hasDelivered);
    } catch (error) {
      logFailure(this.context.log, 'alerts', error);
    } finally {
      this.#isDelivering = false;
    }
  }

  /** Call it only just after an exchange, which shows whose turn it is and what the others have sent. */
  #flush(): void {
    for (const outbox of this.outboxes) outbox.flush(this.peers);
  }

  async #runRound(): Promise<void> {
    const { clock } = this.context;
    const startMs = clock.bootMs();
    const view = currentView(this.context);
    this.#firstReplicas.note(view);
    const remembered = this.context.member?.status()?.apiUrls ?? {};
    this.#store(
      view === undefined
        ? withRemembered(this.ledger, remembered)
        : withoutFormerNames(withSlotOwners(withView(this.ledger, view), view, remembered), view, this.wallMs),
    );
    this.#observation = await this.#observer.observe(this.ledger);
    const isChanging = this.#dueChanges(startMs).length > 0;
    const isSending = this.outboxes.some(({ hasDue }) => hasDue);
    const isBehind = this.context.isConfigured() && this.peers.ageMs > EXCHANGE_INTERVAL_MS;
    if (isChanging || isSending || isBehind) {
      await this.peers.exchange(this.#observation.unreachable);
      if (clock.bootMs() - startMs > ROUND_MS_MAX) return;
      await this.#applyChanges(startMs);
      this.#flush();
    }
    if (areAllChannelsFailing([this.#channelReport(), ...this.peers.reports])) this.heartbeat.stop();
    else if (this.#observer.hasPrimary) void this.heartbeat.beat();
    // Retries a write that has failed.
    void this.#file.save();
  }

  #channelReport(): Pick<Report, 'channels' | 'failingChannels'> {
    return { channels: this.outboxes.map(({ channel }) => channel.id), failingChannels: this.#failingChannels() };
  }

  /** Undefined while it is too early to say, and on a member that is cut off, where no channel is at fault. */
  #failingChannels(): readonly FailingChannel[] | undefined {
    const isCutOff = this.#observation.unreachable.length > 0 && this.peers.reports.length === 0;
    if (isCutOff && !this.#observer.hasPrimary) return undefined;
    const states = this.outboxes.map((outbox) => outbox.failure(this.context.settings().delayMs));
    const failing = states.flatMap((state) => state ?? []);
    return failing.length === 0 && states.includes(undefined) ? undefined : failing;
  }

  #verdict(): Verdict {
    return verdictOf(this.#snapshot());
  }

  #snapshot(): Snapshot {
    const { readings } = this.collector;
    const { parts } = this.#observation;
    const members = membersFrom(parts.view, [...parts.members, ...(readings.members ?? [])]);
    return {
      ...readings,
      ...parts,
      members,
      cluster: this.context.scope,
      failingChannels: this.#failingChannels(),
      runningAgents: [this.context.name, ...this.peers.reports.map(({ member }) => member)],
      silentAgents: this.peers.silent,
      recentMembers: Object.keys(this.context.member?.status()?.connUrls ?? {}),
      lastView: this.context.cluster().view,
      nowMs: this.wallMs,
      limits: this.context.settings(),
    };
  }

  #isFirstStart(subject: Subject): boolean {
    const { view, history } = this.#observation.parts;
    return (
      view !== undefined &&
      history !== undefined &&
      this.#firstReplicas.explains(subject, view, history.events, this.wallMs)
    );
  }

  #dueChanges(observedMs: number): readonly Change[] {
    const verdict = this.#verdict();
    this.#pending = pendingChanges(this.ledger, verdict, this.#pending, observedMs).filter(
      ({ kind, subject }) => kind !== 'fire' || !this.#isFirstStart(subject),
    );
    if (this.#pending.length === 0) return [];
    const { context } = this;
    const nowMs = context.clock.bootMs();
    // Without etcd, nothing shows that an operation is still running.
    const operations = currentView(context) === undefined ? [] : withReboots(context.operations.list(), this.wallMs);
    const unreported = unreportedMembers(this.ledger, this.#pending, this.peers.silent);
    this.#pending = this.#pending.map((change) =>
      withWait(withHold(change, operations, nowMs), unreported, this.isMachineSilenced(change.subject, verdict), nowMs),
    );
    const pauseToleranceMs = context.cluster().view?.config.value?.pauseToleranceMs;
    return this.#pending.filter((change) => isDue(change, context.settings(), nowMs, pauseToleranceMs));
  }

  async #applyChanges(observedMs: number): Promise<void> {
    const { clock, scope, log } = this.context;
    const due = this.#dueChanges(observedMs);
    const accepted = due.filter((change) => !isContradicted(change, this.peers.reports));
    // A contradicted change starts its delay again, except for "no primary", which must fire as soon as the others agree.
    this.#pending = this.#pending.filter((change) => !due.includes(change) || isOutage(change.subject));
    if (accepted.length === 0) return;
    let ledger = this.ledger;
    for (const change of accepted) {
      ledger = withChange(ledger, change, scope, Math.round(this.wallMs - (clock.bootMs() - change.sinceMs)));
      const { alert, member, summary } = change.subject;
      const fields = { alert, ...(member !== '' && { affected: member }) };
      if (change.kind === 'fire')
        log.log('WARNING', `alert "${CONDITIONS[alert].title}" is firing: ${summary}`, fields);
      else log.log('INFO', `alert "${CONDITIONS[alert].title}" is resolved`, fields);
    }
    await this.commit(ledger);
  }

  /** Every change passes through here, which queues its notifications and keeps the ledger bounded. */
  #store(ledger: Ledger): void {
    const channels = this.outboxes.map(({ channel, needsRetry }) => ({ ...channel, needsRetry }));
    const queued = withQueued(ledger, channels, this.wallMs);
    if (queued !== this.ledger) this.#file.set(pruned(queued, this.wallMs));
  }

  #outboxParts(): OutboxParts {
    const { clock, log } = this.context;
    return {
      clock,
      log,
      ledger: () => this.ledger,
      update: (ledger) => {
        this.#store(ledger);
        this.#hasDelivered = true;
        void this.#deliver();
      },
      sender: () => this.sender,
      findings: () => [...this.findings, ...this.peers.reports.flatMap(({ findings }) => findings)],
      amend: (notification) => withLostMembers(notification, this.ledger, this.#snapshot()),
      delayMs: () => this.context.settings().delayMs,
      position: (channelId) => this.peers.positionFor(channelId),
    };
  }
}
