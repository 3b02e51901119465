// Turns the stored events and audit entries into the timeline, and groups them into leader changes.
import {
  failoverChain,
  isStartKnown,
  lastRoleChange,
  type LinkName,
  type RoleChange,
  type StoredEvent,
} from '../../../core/explain/failover-chain.ts';
import { textField } from '../../../core/layout/fields.ts';
import { RETAINED_BYTES } from '../../../core/layout/journal.ts';
import { withoutLikelySecrets } from '../../../core/settings/hidden-secrets.ts';
import { masked } from '../../../core/settings/mask.ts';
import { factsOf } from '../../../client/event-text.ts';
import type { LeaderChange, Level, Timeline, TimelineEntry } from '../protocol.ts';
import { requestText } from './request-text.ts';
import type { AlertsStatus } from '../../alerts/status.ts';

/** Beside the audit, of which etcd keeps 32 KiB. */
const EVENTS_MAX = 300;
/** The audit drops whole keys, of up to 8 KiB, so a smaller one has not lost an entry yet. */
const SMALL_AUDIT_BYTES = RETAINED_BYTES.audit - 8 * 1024;
/** What the key of an entry and its envelope add to it. */
const STORED_ENTRY_BYTES = 100;
/** Nobody notices a failure and asks for a failover this fast. */
const PROMPT_MS = 10_000;
const CHANGES_MAX = 20;
/** How long before a leader change a request may have caused it. */
const REQUEST_MS = 60_000;
const LEADER_ROUTES = ['POST /switchover', 'POST /failover'];

const CRITICAL = /^leader\.lost$|\.(crashed|fenced|unfenced|failed|unfit)$/;
const WARNING = /^(leader\.suspected|failsafe\.began|cluster\.paused)$|\.(blocked|refused|clash|unready|healing)$/;

/** A step is named after the moment that ends it. */
const STEP_NAMES: Readonly<Record<LinkName, string>> = {
  'last seen': 'Last sign of life',
  fault: 'Failure',
  suspected: 'Detect the failure',
  'key gone': 'Wait for the leader lock',
  'key taken': 'Elect the new leader',
  'promote sent': 'Prepare the promotion',
  writable: 'Promote PostgreSQL',
};

/** `events` are sorted by time. */
export function timelineOf(events: readonly StoredEvent[]): Timeline {
  const omitted = new Set(events.filter((event) => !isRequest(event)).slice(0, -EVENTS_MAX));
  const shown = events.filter((event) => !omitted.has(event));
  const entries = shown.map((event, at) => ({
    ...entryOf(event),
    ...(isAnswered(event, shown.slice(at + 1)) && { isAnswered: true }),
  }));
  return { entries: entries.toReversed(), omittedCount: omitted.size, changes: leaderChanges(events) };
}

/** An entry for the beginning of each alert, and one for its end. A failover and other news have events of their own. */
export function alertEntries({ alerts, resolved, member }: AlertsStatus): readonly TimelineEntry[] {
  return [...alerts, ...resolved].flatMap((alert): readonly TimelineEntry[] => {
    const { severity: level, hint, started_at: start, resolved_at: end } = alert;
    if (level === 'info') return [];
    const name = alert.member === '' ? alert.alert : `${alert.alert} (${alert.member})`;
    const common = { member, actor: 'alerts', facts: [`alert ${alert.id}`] };
    const text = `${name}: ${masked(alert.summary)}`;
    const firing = { ...common, at: Date.parse(start), kind: 'alert.firing', level, text, hint };
    if (end === undefined) return [firing];
    return [
      firing,
      { ...common, at: Date.parse(end), kind: 'alert.resolved', level: 'ok', text: `${name} is resolved` },
    ];
  });
}

function isAnswered({ kind, member, request }: StoredEvent, later: readonly StoredEvent[]): boolean {
  if (kind !== 'request.asked' || request === undefined) return false;
  const next = later.find((event) => event.member === member && event.request?.id === request.id);
  return next?.kind === 'request.answered';
}

function asksForLeaderChange({ request }: StoredEvent): boolean {
  return LEADER_ROUTES.includes(request?.route ?? '');
}

function isRequest({ kind }: StoredEvent): boolean {
  return kind.startsWith('request.');
}

function entryOf(event: StoredEvent): TimelineEntry {
  const { wallMs, kind, member, rule, text, evidence, code, hint } = event;
  const worded = isRequest(event) ? requestText(member, masked(text)) : undefined;
  return {
    at: wallMs,
    kind,
    level: levelOf(event),
    member,
    text: worded ?? masked(text),
    actor: isRequest(event) ? requesterOf(event) : (textField(evidence, 'requested_by') ?? member),
    rule: rule === '?' ? undefined : rule,
    repo: textField(evidence, 'repo'),
    facts: [...(worded === undefined ? [] : [masked(text)]), ...factsOf(withoutLikelySecrets(evidence))],
    code,
    hint,
  };
}

function levelOf({ kind, code, evidence }: StoredEvent): Level {
  if (CRITICAL.test(kind)) return 'critical';
  const hasBecomeUnhealthy = kind === 'health.changed' && evidence['before'] === '';
  return WARNING.test(kind) || hasBecomeUnhealthy || code !== undefined ? 'warning' : 'ok';
}

/** The client's own claim comes first, because all clients share one REST API user. */
function requesterOf({ evidence }: StoredEvent): string {
  return ['claims', 'certificate', 'user', 'from'].map((name) => textField(evidence, name)).find(Boolean) ?? 'unknown';
}

function leaderChanges(events: readonly StoredEvent[]): readonly LeaderChange[] {
  const decisions = events.filter((event) => !isRequest(event));
  const promotions = decisions.flatMap((event, at) => (event.kind === 'postgres.promoted' ? [at] : []));
  return promotions
    .slice(-CHANGES_MAX)
    .flatMap((at) => {
      const change = lastRoleChange(decisions.slice(0, at + 1), decisions[at]?.member);
      // If the promotion's own election is no longer stored, an earlier one is found.
      return change !== undefined && change.story.at(-1) === decisions[at] ? [changeOf(change, events)] : [];
    })
    .toReversed();
}

function changeOf(change: RoleChange, events: readonly StoredEvent[]): LeaderChange {
  const { leader, previous, timeline, isSwitchover, links, totalMs } = failoverChain(change);
  const [first] = links;
  const startMs = first?.wallMs ?? change.taken.wallMs;
  const steps = links.slice(1).map(({ name, member, text, wallMs, afterMs = 0 }) => ({
    name: isSwitchover && name === 'key gone' ? 'Stop the old primary' : STEP_NAMES[name],
    member,
    text: masked(text),
    // Clock skew between two members can make an interval negative.
    startMs: Math.max(0, Math.round(wallMs - afterMs - startMs)),
    durationMs: Math.max(0, Math.round(afterMs)),
  }));
  const request = requestBehind(change.taken.wallMs, startMs, events);
  const isPrompt = isStartKnown({ links }) && totalMs <= PROMPT_MS;
  return {
    at: change.story.at(-1)?.wallMs ?? startMs,
    kind: isSwitchover ? 'switchover' : 'failover',
    from: previous,
    to: leader,
    timeline,
    cause: masked((links.find(({ name }) => name !== 'last seen') ?? change.taken).text),
    actor: request && requesterOf(request),
    isAutomatic: request === undefined && !isSwitchover && (isPrompt || isAudited(startMs - REQUEST_MS, events)),
    isStartKnown: isStartKnown({ links }),
    totalMs: Math.max(0, Math.round(totalMs)),
    steps,
  };
}

/** Whether the audit still has every request since that time. */
function isAudited(sinceMs: number, events: readonly StoredEvent[]): boolean {
  const audit = events.filter(isRequest);
  const bytes = JSON.stringify(audit).length + audit.length * STORED_ENTRY_BYTES;
  return audit.some(({ wallMs }) => wallMs <= sinceMs) || bytes < SMALL_AUDIT_BYTES;
}

/** The request for a leader change that was still unanswered when the change began. */
function requestBehind(takenMs: number, startMs: number, events: readonly StoredEvent[]): StoredEvent | undefined {
  const last = events.findLast(
    (event) =>
      isRequest(event) && asksForLeaderChange(event) && event.wallMs <= takenMs && event.wallMs >= startMs - REQUEST_MS,
  );
  return last?.kind === 'request.asked' ? last : undefined;
}
