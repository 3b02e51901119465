// People get the alerts of one incident together: a first message, an update once it has settled, and one when it is over.
// Conversations are derived from the ledger, so any member can continue one, and nothing more is stored.
import { CONDITIONS } from '../../health/catalog.ts';
import type { Subject } from '../../health/verdict.ts';
import { type Incident, type Ledger, RELATED_MS, STAGE } from './ledger.ts';
import { type QueuedNotification, withSent } from './queue.ts';
import { isActive } from './transitions.ts';

/** The next message of a conversation. */
export interface Digest {
  readonly status: 'digest';
  /** What the channel has not heard yet, the most urgent first. */
  readonly news: readonly [QueuedNotification, ...QueuedNotification[]];
  /** All alerts of the conversation, oldest first. */
  readonly incidents: readonly Incident[];
}

/** A first warning, and any failover, waits this long for the alerts that come with it. */
const FIRST_MS = 30_000;
/** A lost machine's alerts are spread over the 30 s until its keys expire, plus their `delay`. */
const SETTLE_MS = 45_000;
const UPDATE_MAX_MS = 180_000;
/** The end of a warning waits this long for the end of the others. */
const RESOLVED_MAX_MS = 900_000;
/** Keeps a message within Telegram's 4096 characters. The rest is sent in the next one. */
const NEWS_MAX = 20;

/** These report something that has happened. They end when `failover_window` has passed, which is no news. */
export function isEvent({ alert }: Subject): boolean {
  return ['failover', 'restored', 'postgres_crashed'].includes(alert) || CONDITIONS[alert].isSentOnce === true;
}

export function isOpen(incident: Incident): boolean {
  return isActive(incident) && !isEvent(incident);
}

export function isCritical({ alert }: Subject): boolean {
  return CONDITIONS[alert].severity === 'critical';
}

export function isNewFailover({ status, incident }: QueuedNotification): boolean {
  return status === 'firing' && incident.alert === 'failover';
}

export function isUrgent({ news }: Digest): boolean {
  return news.some(({ status, incident }) => status === 'firing' && isCritical(incident));
}

/** Groups the items of `queue` by conversation. */
export function digestsOf(ledger: Ledger, channel: string, queue: readonly QueuedNotification[]): readonly Digest[] {
  if (queue.length === 0) return [];
  return conversationsOf(ledger.incidents.filter(({ stages }) => channel in stages)).flatMap((incidents) => {
    const items = queue.filter(({ incident }) => incidents.includes(incident));
    return items.flatMap((first, at): Digest[] =>
      at % NEWS_MAX === 0
        ? [{ status: 'digest', news: [first, ...items.slice(at + 1, at + NEWS_MAX)], incidents }]
        : [],
    );
  });
}

function conversationsOf(incidents: readonly Incident[]): readonly (readonly Incident[])[] {
  const moments = incidents
    .flatMap((incident) => {
      const { startedMs, resolvedMs = startedMs } = incident;
      return [startedMs, isEvent(incident) ? startedMs : resolvedMs].map((ms) => ({ incident, ms }));
    })
    .toSorted((a, b) => a.ms - b.ms);
  const groups = new Map(incidents.map((incident) => [incident, [incident]]));
  for (const [at, { incident, ms }] of moments.entries()) {
    const previous = moments[at - 1];
    if (previous === undefined || ms - previous.ms > RELATED_MS) continue;
    const earlier = groups.get(previous.incident) ?? [];
    const own = groups.get(incident) ?? [];
    if (earlier === own) continue;
    earlier.push(...own);
    for (const each of own) groups.set(each, earlier);
  }
  return [...new Set(groups.values())].map((group) => group.toSorted((a, b) => a.startedMs - b.startedMs));
}

/** When to send it, on the clock of `queuedMs`. A critical alert never waits. `delayMs` is the alerts' `delay`. */
export function digestDueMs(
  digest: Digest,
  channel: string,
  delayMs: number,
  queuedMs: (item: QueuedNotification) => number,
): number {
  const { news, incidents } = digest;
  const oldestMs = (items: readonly QueuedNotification[]): number => Math.min(...items.map(queuedMs));
  if (isUrgent(digest)) return oldestMs(news.filter((each) => each.status === 'firing' && isCritical(each.incident)));
  if (incidents.every(({ stages }) => stages[channel] === STAGE.queued)) return oldestMs(news) + FIRST_MS;
  const settledMs = Math.max(...news.map(queuedMs)) + SETTLE_MS + delayMs;
  const notable = news.filter(({ status, incident }) => status === 'firing' || isCritical(incident));
  const latestMs = Math.min(
    oldestMs(news.filter(isNewFailover)) + FIRST_MS,
    oldestMs(notable) + UPDATE_MAX_MS,
    oldestMs(news) + RESOLVED_MAX_MS,
  );
  return notable.length === 0 && incidents.some(isOpen) ? latestMs : Math.min(settledMs, latestMs);
}

/** An alert that was already over, or an event, needs no further message. */
export function withDigestSent(ledger: Ledger, { news }: Digest, channel: string): Ledger {
  return news.reduce(
    (result, { incident }) => withSent(result, { incident, status: isOpen(incident) ? 'firing' : 'resolved' }, channel),
    ledger,
  );
}
