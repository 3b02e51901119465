import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { problemFields } from '../../../errors/problem.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { type Ledger, STAGE } from '../ledger/ledger.ts';
import { type QueuedNotification, queueOf, withSent } from '../ledger/queue.ts';
import type { ChannelStatus, TestResult } from '../status.ts';
import { type Attempt, NO_ATTEMPTS, withAttempt } from './attempt.ts';
import type { Channel } from './channel.ts';
import { type Notification, notificationOf, type Sender } from './notification.ts';
import { isOutage } from '../ledger/transitions.ts';

export interface OutboxParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly ledger: () => Ledger;
  readonly update: (ledger: Ledger) => void;
  readonly sender: () => Sender;
  /** The number of reachable members that get the chance to send on this channel before this one. */
  readonly position: (channelId: string) => number;
}

interface Entry {
  readonly queuedMs: number;
  failures: number;
  retryAtMs: number;
  isSending: boolean;
}

/** Each member waits this much longer than the one before it, and sends only what is still queued by then. */
const TURN_MS = 2_000;
const TURNS_MAX = 3;
const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 30_000;
const SENDING_MAX = 4;

/** Sends the queued notifications of one channel, and retries them until a member has delivered them. */
export class Outbox {
  channel: Channel;
  readonly #parts: OutboxParts;
  readonly #entries = new Map<string, Entry>();
  #history = NO_ATTEMPTS;
  #dropped = 0;
  #sending = 0;

  constructor(channel: Channel, parts: OutboxParts) {
    this.channel = channel;
    this.#parts = parts;
  }

  get hasDue(): boolean {
    return this.#due().some(([notification]) => this.#hasRoomFor(notification));
  }

  /** Starts the attempts that are due, without waiting for them. */
  flush(): void {
    for (const [notification, entry] of this.#due())
      if (this.#hasRoomFor(notification)) void this.#send(notification, entry);
  }

  async test(notification: Notification): Promise<TestResult> {
    const { clock } = this.#parts;
    const startMs = clock.bootMs();
    const { error } = this.#record(await this.channel.send(notification));
    const { name, target } = this.channel;
    return { channel: name, target, duration_ms: Math.round(clock.bootMs() - startMs), error };
  }

  status(): ChannelStatus {
    const { name, type, target } = this.channel;
    return { name, type, target, ...this.#history, queued: this.#queue().length, dropped: this.#dropped };
  }

  /** A backlog on a slow receiver must not hold up the most urgent alert. */
  #hasRoomFor({ incident }: QueuedNotification): boolean {
    return this.#sending < (isOutage(incident) ? 2 * SENDING_MAX : SENDING_MAX);
  }

  #queue(): readonly QueuedNotification[] {
    const { ledger, clock } = this.#parts;
    return queueOf(ledger(), this.channel.id, Date.parse(clock.wallAt()));
  }

  #due(): readonly (readonly [QueuedNotification, Entry])[] {
    const { clock, position } = this.#parts;
    const nowMs = clock.bootMs();
    const queue = new Map(this.#queue().map((each) => [`${each.incident.id}/${each.status}`, each]));
    for (const key of this.#entries.keys()) if (!queue.has(key)) this.#forget(key);
    return [...queue].flatMap(([key, notification]) => {
      const entry = this.#entries.get(key) ?? { queuedMs: nowMs, failures: 0, retryAtMs: 0, isSending: false };
      this.#entries.set(key, entry);
      const turnMs = entry.queuedMs + TURN_MS * Math.min(position(this.channel.id), TURNS_MAX);
      return entry.isSending || nowMs < Math.max(turnMs, entry.retryAtMs) ? [] : [[notification, entry] as const];
    });
  }

  /** The notification has left the queue: it was delivered by some member, or discarded. */
  #forget(key: string): void {
    const [id, status] = key.split('/');
    const stage = this.#parts.ledger().incidents.find((each) => each.id === id)?.stages[this.channel.id] ?? -1;
    if (stage < (status === 'firing' ? STAGE.firingSent : STAGE.resolvedSent)) this.#dropped += 1;
    this.#entries.delete(key);
  }

  async #send(queued: QueuedNotification, entry: Entry): Promise<void> {
    const { clock, ledger, update, sender } = this.#parts;
    const { channel } = this;
    entry.isSending = true;
    this.#sending += 1;
    const { isDelivered } = this.#record(await channel.send(notificationOf(queued, sender())));
    this.#sending -= 1;
    entry.isSending = false;
    if (isDelivered) {
      update(withSent(ledger(), queued, channel.id));
      return;
    }
    entry.retryAtMs = clock.bootMs() + Math.min(RETRY_FIRST_MS * 2 ** entry.failures, RETRY_MAX_MS);
    entry.failures += 1;
  }

  #record(result: Attempt): Attempt {
    const { clock, log } = this.#parts;
    const wasFailing = this.#history.state === 'failing';
    this.#history = withAttempt(this.#history, result, clock.wallAt());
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
