import { backOffMs } from '../../../core/model/back-off.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { problemFields } from '../../../errors/problem.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { FailingChannel } from '../../health/facts/failing-channel.ts';
import type { Finding } from '../../health/verdict.ts';
import { type Digest, digestDueMs, digestsOf, isOpen, isUrgent, withDigestSent } from '../ledger/conversations.ts';
import { type Ledger, STAGE } from '../ledger/ledger.ts';
import { type QueuedNotification, queueOf, withSent } from '../ledger/queue.ts';
import { dueReminder, isOlderThanADay, type Reminder, wasReminded, withReminded } from '../ledger/reminders.ts';
import type { ChannelStatus, TestResult } from '../status.ts';
import { type Attempt, NO_ATTEMPTS, withAttempt } from './attempt.ts';
import { type Channel, isForPeople } from './channel.ts';
import { digestNotification } from './digest.ts';
import { type Notification, notificationOf, reminderNotification, type Sender } from './notification.ts';
import { isActive, isOutage } from '../ledger/transitions.ts';

export interface OutboxParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly ledger: () => Ledger;
  /** Records a delivery. */
  readonly update: (ledger: Ledger) => void;
  readonly sender: () => Sender;
  /** What the members see now. */
  readonly findings: () => readonly Finding[];
  /** Adds what this member knows at the moment of sending. */
  readonly amend: (notification: Notification) => Notification;
  /** The alerts' `delay`. */
  readonly delayMs: () => number;
  /** The number of reachable members that get the chance to send on this channel before this one. */
  readonly position: (channelId: string) => number;
}

/** What is known of the other members. */
interface OtherSenders {
  /** When they were asked. */
  readonly askedMs: number;
  /** The `sending` of their outboxes. */
  readonly sending: readonly string[];
}

type Item = QueuedNotification | Reminder;
type Message = Item | Digest;

interface Scheduled {
  readonly message: Message;
  /** Those of its items. */
  readonly entries: readonly Entry[];
  readonly dueMs: number;
}

/** The failed attempts since any member last delivered a notification. */
interface Failures {
  readonly count: number;
  readonly firstMs: number;
  readonly since: string;
  readonly error: string;
}

interface Entry {
  /** The same on every member. */
  readonly id: string;
  readonly queuedMs: number;
  failures: number;
  /** The failed attempts that may have arrived. `failures` counts the others. */
  copies: number;
  /** Its last attempt described the alert as open. */
  wasOpen?: boolean;
  retryAtMs: number;
  isSending: boolean;
  /** Since when its next attempt has waited for that of another member. */
  yieldedMs?: number | undefined;
}

/** Each member waits this much longer than the one before it, and sends only what is still queued by then. */
const TURN_MS = 2_000;
/** The same for a message that is in no hurry. Members may have learned of its alerts seconds apart. */
const SLOW_TURN_MS = 10_000;
const TURNS_MAX = 3;
/** The longest wait for another member's attempt. That member may be the only one that cannot reach the receiver. */
const YIELD_MS = 10_000;
const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 30_000;
/** The same after an attempt that may have arrived. */
const COPY_FIRST_MS = 60_000;
const COPY_MAX_MS = 600_000;
const SENDING_MAX = 4;
const FAILURES_MIN = 3;
const REMINDER_KEY = 'reminder';

/** Sends the queued notifications of one channel, and retries them until a member has delivered them. */
export class Outbox {
  channel: Channel;
  readonly #parts: OutboxParts;
  readonly #entries = new Map<string, Entry>();
  /** The alerts for which this member may have opened an incident at PagerDuty, and has not resolved it. */
  readonly #triggered = new Set<string>();
  #history = NO_ATTEMPTS;
  #failures: Failures | undefined;
  /** The end of the wait that the receiver has asked for. It applies to every message. */
  #pausedUntilMs = 0;
  #dropped = 0;
  #sending = 0;

  constructor(channel: Channel, parts: OutboxParts) {
    this.channel = channel;
    this.#parts = parts;
  }

  get hasDue(): boolean {
    return this.#due().some(({ message }) => this.#hasRoomFor(message));
  }

  /** Nothing is queued, except for messages that are in no hurry. */
  get isIdle(): boolean {
    return this.#sending === 0 && this.#schedule().every(({ message }) => canWait(message));
  }

  /** See `Subscriber`. */
  get needsRetry(): boolean {
    return this.#failures !== undefined && this.#queue().length === 0;
  }

  /** Null if the channel is not known to fail. Undefined until its failures have lasted for `delayMs`. */
  failure(delayMs: number): FailingChannel | null | undefined {
    if (this.#failures === undefined) return null;
    const { count, firstMs, since, error } = this.#failures;
    const nowMs = this.#parts.clock.bootMs();
    // Further attempts would confirm the failure only after a long wait.
    const isWaiting = nowMs < this.#pausedUntilMs || [...this.#entries.values()].some(({ copies }) => copies > 1);
    if (count < FAILURES_MIN && !isWaiting) return this.#entries.size === 0 ? null : undefined;
    if (nowMs - firstMs < delayMs) return undefined;
    return { id: this.channel.id, name: this.channel.name, since, error };
  }

  get sending(): readonly string[] {
    return [...this.#entries.values()].filter(({ isSending }) => isSending).map(({ id }) => id);
  }

  /** Starts the attempts that are due, without waiting for them. */
  flush({ askedMs, sending }: OtherSenders): void {
    const isFirst = this.#parts.position(this.channel.id) === 0;
    for (const { message, entries, dueMs } of this.#due()) {
      // An answer from before the end of a member's turn does not show that it has failed to send.
      if (!isFirst && dueMs > askedMs) continue;
      if (this.#hasRoomFor(message) && !this.#yields(message, entries, sending)) void this.#send(message, entries);
    }
  }

  async test(notification: Notification): Promise<TestResult> {
    const { clock } = this.#parts;
    const startMs = clock.bootMs();
    const { error } = this.#record(await this.channel.send(notification));
    if (error === undefined) this.#pausedUntilMs = 0;
    const { name, target } = this.channel;
    return { channel: name, target, duration_ms: Math.round(clock.bootMs() - startMs), error };
  }

  status(): ChannelStatus {
    const { name, type, target } = this.channel;
    return { name, type, target, ...this.#history, queued: this.#queue().length, dropped: this.#dropped };
  }

  /** Whether to wait for another member's attempt. "No primary" is too urgent for that. */
  #yields(message: Message, entries: readonly Entry[], sentByOthers: readonly string[]): boolean {
    if (newsOf(message).some(({ incident }) => incident.alert === 'no_primary' && isActive(incident))) return false;
    if (!entries.every(({ id }) => sentByOthers.includes(id))) return false;
    const nowMs = this.#parts.clock.bootMs();
    for (const entry of entries) entry.yieldedMs ??= nowMs;
    return entries.every(({ yieldedMs = nowMs }) => nowMs - yieldedMs < YIELD_MS);
  }

  /** A backlog on a slow receiver must not hold up the most urgent alert. */
  #hasRoomFor(message: Message): boolean {
    return this.#sending < (newsOf(message).some(({ incident }) => isOutage(incident)) ? 2 * SENDING_MAX : SENDING_MAX);
  }

  get #wallMs(): number {
    return Date.parse(this.#parts.clock.wallAt());
  }

  #queue(): readonly Item[] {
    const ledger = this.#parts.ledger();
    const nowMs = this.#wallMs;
    const reminder = dueReminder(ledger, this.channel, nowMs);
    return [
      ...queueOf(ledger, this.channel.id, nowMs),
      ...this.#leftOpen(ledger),
      ...(reminder === undefined ? [] : [reminder]),
    ];
  }

  /** This member's trigger may have arrived after another member's "resolved", which would leave a new incident open for ever. */
  #leftOpen({ incidents }: Ledger): readonly Item[] {
    if (this.#triggered.size === 0) return [];
    for (const id of this.#triggered) if (!incidents.some((each) => each.id === id)) this.#triggered.delete(id);
    return incidents
      .filter(({ id, stages }) => this.#triggered.has(id) && stages[this.channel.id] === STAGE.resolvedSent)
      .map((incident) => ({ incident, status: 'resolved' }));
  }

  /** Call it when the attempt has ended. */
  #noteTrigger({ id, status, alerts }: Notification, isDelivered: boolean): void {
    if (this.channel.type !== 'pagerduty') return;
    if (status !== 'resolved') this.#triggered.add(alerts?.[0]?.id ?? id);
    else if (isDelivered) this.#triggered.delete(id);
  }

  #due(): readonly Scheduled[] {
    return this.#schedule().filter(({ dueMs }) => dueMs <= this.#parts.clock.bootMs());
  }

  /** The messages for the queued items that are not being sent. */
  #schedule(): readonly Scheduled[] {
    const { position, delayMs } = this.#parts;
    const { id } = this.channel;
    const queue = this.#queue();
    const keys = new Set(queue.map(keyOf));
    for (const key of this.#entries.keys()) if (!keys.has(key)) this.#forget(key);
    const queuedMs = (item: Item): number => this.#entryOf(item).queuedMs;
    return this.#messagesFor(queue.filter((item) => !this.#entryOf(item).isSending)).map((message) => {
      const entries = (message.status === 'digest' ? message.news : [message]).map((item) => this.#entryOf(item));
      const readyMs = message.status === 'digest' ? digestDueMs(message, id, delayMs(), queuedMs) : queuedMs(message);
      const turnMs = readyMs + (canWait(message) ? SLOW_TURN_MS : TURN_MS) * Math.min(position(id), TURNS_MAX);
      const retryMs = Math.min(...entries.map(({ retryAtMs }) => retryAtMs));
      return { message, entries, dueMs: Math.max(turnMs, retryMs, this.#pausedUntilMs) };
    });
  }

  #messagesFor(items: readonly Item[]): readonly Message[] {
    if (!isForPeople(this.channel)) return items;
    // People read the end of an alert as a new message, even if its beginning was never confirmed.
    for (const item of items.flatMap(newsOf)) {
      const entry = this.#entryOf(item);
      if (entry.wasOpen === true && !isActive(item.incident))
        Object.assign(entry, { wasOpen: false, copies: 0, retryAtMs: 0 });
    }
    // A new alert is sent on its own. Otherwise it would bring an early copy of the alerts that may have arrived.
    const isCopy = (item: Item): boolean => this.#entryOf(item).copies > 0;
    const digests = [items.filter((item) => !isCopy(item)), items.filter(isCopy)].flatMap((group) =>
      digestsOf(this.#parts.ledger(), this.channel.id, group.flatMap(newsOf)),
    );
    const messages = [...digests, ...items.filter(({ status }) => status === 'reminder')];
    return messages.toSorted((a, b) => Number(canWait(a)) - Number(canWait(b)));
  }

  #entryOf(item: Item): Entry {
    const id = `${this.channel.id}/${keyOf(item)}`;
    const queuedMs = this.#parts.clock.bootMs();
    const entry = this.#entries.get(keyOf(item)) ?? {
      id,
      queuedMs,
      failures: 0,
      copies: 0,
      retryAtMs: 0,
      isSending: false,
    };
    this.#entries.set(keyOf(item), entry);
    return entry;
  }

  /** The notification has left the queue: it was delivered by some member, or discarded. */
  #forget(key: string): void {
    if (this.#wasDelivered(key)) this.#failures = undefined;
    else if (key !== REMINDER_KEY) this.#dropped += 1;
    this.#entries.delete(key);
  }

  #wasDelivered(key: string): boolean {
    const ledger = this.#parts.ledger();
    if (key === REMINDER_KEY) return wasReminded(ledger, this.channel.id, this.#wallMs);
    const [id, status] = key.split('/');
    const stage = ledger.incidents.find((each) => each.id === id)?.stages[this.channel.id] ?? -1;
    return stage >= (status === 'firing' ? STAGE.firingSent : STAGE.resolvedSent);
  }

  /** A late first notification, as after a silence, also counts as that day's reminder. */
  #withDelivered(message: Message): Ledger {
    const ledger = this.#parts.ledger();
    const { id } = this.channel;
    const nowMs = this.#wallMs;
    if (message.status === 'reminder') return withReminded(ledger, id, nowMs);
    const isLate = newsOf(message).some(({ incident }) => isActive(incident) && isOlderThanADay(incident, nowMs));
    const reminded = isLate ? withReminded(ledger, id, nowMs) : ledger;
    return message.status === 'digest' ? withDigestSent(reminded, message, id) : withSent(reminded, message, id);
  }

  #notificationOf(message: Message): Notification {
    const { sender, findings } = this.#parts;
    if (message.status === 'reminder') return reminderNotification(message, findings(), sender());
    if (message.status === 'digest') return digestNotification(message, findings(), sender());
    return notificationOf(message, sender(), findings());
  }

  async #send(message: Message, entries: readonly Entry[]): Promise<void> {
    const { clock, update, amend } = this.#parts;
    const notification = amend(this.#notificationOf(message));
    for (const entry of entries) entry.isSending = true;
    for (const item of newsOf(message)) this.#entryOf(item).wasOpen = isOpen(item.incident);
    this.#sending += 1;
    const { isDelivered, mayHaveArrived = false, error = '' } = this.#record(await this.channel.send(notification));
    this.#sending -= 1;
    this.#noteTrigger(notification, isDelivered);
    for (const entry of entries) entry.isSending = false;
    if (isDelivered) {
      update(this.#withDelivered(message));
      return;
    }
    // Another member may have delivered it during this attempt.
    if (![...this.#entries.values()].some((entry) => entries.includes(entry))) return;
    const earlier = this.#failures ?? { count: 0, firstMs: clock.bootMs(), since: clock.wallAt() };
    this.#failures = { ...earlier, count: earlier.count + 1, error };
    for (const entry of entries) {
      entry[mayHaveArrived ? 'copies' : 'failures'] += 1;
      const waitMs = mayHaveArrived
        ? backOffMs(entry.copies, COPY_FIRST_MS, COPY_MAX_MS)
        : backOffMs(entry.failures, RETRY_FIRST_MS, RETRY_MAX_MS);
      entry.retryAtMs = clock.bootMs() + waitMs;
      entry.yieldedMs = undefined;
    }
  }

  #record(result: Attempt): Attempt {
    const { clock, log } = this.#parts;
    const wasFailing = this.#history.state === 'failing';
    this.#history = withAttempt(this.#history, result, clock.wallAt());
    if (result.isDelivered) this.#failures = undefined;
    if (result.retryAfterMs !== undefined)
      this.#pausedUntilMs = Math.max(this.#pausedUntilMs, clock.bootMs() + result.retryAfterMs);
    if (result.error !== undefined && !wasFailing) {
      const problem = ALERTS_ERRORS.deliveryFailed({ channel: this.channel.name, detail: result.error });
      log.log('WARNING', problem.message, problemFields(problem));
    }
    if (result.error === undefined && wasFailing) {
      log.log('INFO', `channel ${this.channel.name} accepts notifications again`);
      for (const entry of this.#entries.values()) entry.retryAtMs = 0;
    }
    return result;
  }
}

function keyOf(item: Item): string {
  return item.status === 'reminder' ? REMINDER_KEY : `${item.incident.id}/${item.status}`;
}

function newsOf(message: Message): readonly QueuedNotification[] {
  if (message.status === 'reminder') return [];
  return message.status === 'digest' ? message.news : [message];
}

function canWait(message: Message): boolean {
  return message.status === 'digest' && !isUrgent(message);
}
