// The notifications that a channel is owed. The queue is derived from the ledger, so it is bounded and shared with it.
import type { ChannelSettings } from '../../../config/features/alert-channels.ts';
import { CONDITIONS, severityRank } from '../../health/catalog.ts';
import type { Severity } from '../../health/condition.ts';
import { type Subject, urgencyOf, type Verdict } from '../../health/verdict.ts';
import { DELIVERY_MS, type Incident, type Ledger, RELATED_MS, STAGE } from './ledger.ts';
import { isActive, isOutage } from './transitions.ts';

export interface QueuedNotification {
  readonly incident: Incident;
  readonly status: 'firing' | 'resolved';
}

export interface Subscriber {
  readonly id: string;
  readonly type?: ChannelSettings['type'];
  readonly minSeverity: Severity;
  /** The channel is failing, and has nothing left to retry. It gets `channel_failing` at any severity, or its recovery would go unnoticed. */
  readonly needsRetry?: boolean;
}

/** The alerts of one problem do not end at the same moment. */
const ENDING_MS = 60_000;

export function isSilenced({ silences }: Ledger, subject: Subject, nowMs: number): boolean {
  // In a planned outage, the last member to stop sees itself as isolated.
  const names = ['all', subject.alert, ...(isOutage(subject) ? ['no_primary'] : [])];
  return silences.some(
    ({ alert, member, endsMs }) =>
      endsMs > nowMs && names.includes(alert) && (member === '' || member === subject.member),
  );
}

/** Whether all that is wrong with the subject is on the machines of silenced members. That can change, so it is judged before the alert fires. */
export function isMachineSilenced(ledger: Ledger, subject: Subject, { details }: Verdict, nowMs: number): boolean {
  const symptoms = details.filter(({ alert, member }) => alert === subject.alert && member === subject.member);
  const silenced = ledger.silences.filter(({ alert, endsMs }) => alert === 'all' && endsMs > nowMs);
  return (
    symptoms.length > 0 &&
    symptoms.every(({ symptom }) => silenced.some(({ member }) => symptom.machine?.includes(member) === true))
  );
}

/** Queues the active alerts that a channel has not had yet. Returns `ledger` itself if there are none. */
export function withQueued(ledger: Ledger, channels: readonly Subscriber[], nowMs: number): Ledger {
  let result = ledger;
  const active = ledger.incidents.filter((each) => isActive(each) && !isSilenced(ledger, each, nowMs));
  for (const incident of active.toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || a.startedMs - b.startedMs))
    for (const channel of channels) {
      const isOwed = incident.stages[channel.id] === undefined && subscribes(channel, incident);
      if (isOwed && !(channel.type === 'pagerduty' && isPagedFor(result, incident, channel.id, nowMs)))
        result = withStage(result, incident.id, channel.id, STAGE.queued);
    }
  return result;
}

/**
 * Whether the channel has an incident for the same problem: an alert that began at about the same time, and is at least as urgent.
 * The time decides and not the cause, because an incident that someone has acknowledged must not hide an outage hours later.
 */
function isPagedFor(ledger: Ledger, incident: Incident, channel: string, nowMs: number): boolean {
  // Two primaries lose data with every minute, whatever else is wrong.
  if (incident.alert === 'multiple_primaries') return false;
  const lasts = ({ resolvedMs }: Incident): boolean =>
    resolvedMs === undefined || (incident.startedMs < resolvedMs && Math.abs(nowMs - resolvedMs) < ENDING_MS);
  return ledger.incidents.some(
    (other) =>
      other.stages[channel] !== undefined &&
      !isSilenced(ledger, other, nowMs) &&
      CONDITIONS[other.alert].isSentOnce !== true &&
      urgencyOf(other) >= urgencyOf(incident) &&
      Math.abs(other.startedMs - incident.startedMs) <= RELATED_MS &&
      lasts(other),
  );
}

export function subscribes({ minSeverity, needsRetry = false }: Subscriber, subject: Subject): boolean {
  return rankOf(subject) >= severityRank(minSeverity) || (needsRetry && subject.alert === 'channel_failing');
}

export function withSent(ledger: Ledger, { incident, status }: QueuedNotification, channel: string): Ledger {
  const isLast = status === 'resolved' || CONDITIONS[incident.alert].isSentOnce === true;
  return withStage(ledger, incident.id, channel, isLast ? STAGE.resolvedSent : STAGE.firingSent);
}

function withStage(ledger: Ledger, id: string, channel: string, stage: number): Ledger {
  const advanced = (incident: Incident): Incident => ({
    ...incident,
    stages: { ...incident.stages, [channel]: Math.max(stage, incident.stages[channel] ?? stage) },
  });
  return { ...ledger, incidents: ledger.incidents.map((each) => (each.id === id ? advanced(each) : each)) };
}

/** The next notification of each incident, the most urgent first. "Resolved" follows only after "firing" has been accepted. */
export function queueOf({ incidents }: Ledger, channel: string, nowMs: number): readonly QueuedNotification[] {
  return incidents
    .filter(({ resolvedMs = nowMs }) => nowMs - resolvedMs < DELIVERY_MS)
    .flatMap((incident): QueuedNotification[] => {
      const stage = incident.stages[channel];
      if (stage === STAGE.queued) return [{ incident, status: 'firing' }];
      return stage === STAGE.firingSent && !isActive(incident) ? [{ incident, status: 'resolved' }] : [];
    })
    .toSorted((a, b) => rankOf(b.incident) - rankOf(a.incident) || a.incident.startedMs - b.incident.startedMs);
}

export function rankOf({ alert }: Subject): number {
  return severityRank(CONDITIONS[alert].severity);
}
