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
/** The keys of members that are lost at the same moment expire within this time. */
const TOGETHER_MS = 15_000;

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
  for (const incident of active.toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || byOrigin(a, b)))
    for (const channel of channels) {
      const isOwed = incident.stages[channel.id] === undefined && subscribes(channel, incident);
      if (isOwed && !(channel.type === 'pagerduty' && isPagedFor(result, incident, channel.id, nowMs)))
        result = withStage(result, incident.id, channel.id, STAGE.queued);
    }
  return result;
}

/** A lost member is noticed after its consequences, but comes before them. */
function byOrigin(a: Incident, b: Incident): number {
  return Number(b.alert === 'member_down') - Number(a.alert === 'member_down') || a.startedMs - b.startedMs;
}

/**
 * Whether `other` stands for the same problem: it is at least as urgent and began at about the same time, or it is more urgent and
 * began later. The time decides and not the cause, because an incident that someone has acknowledged must not hide an outage hours later.
 */
function standsFor(other: Incident, incident: Incident): boolean {
  const laterMs = incident.startedMs - other.startedMs;
  if (incident.alert === 'member_down' && !mayReportLoss(other, incident)) return false;
  if (urgencyOf(other) !== urgencyOf(incident)) return urgencyOf(other) > urgencyOf(incident) && laterMs <= RELATED_MS;
  return Math.abs(laterMs) <= RELATED_MS;
}

/** A warning about something else must not hide a lost member. Of those that are lost together, the first message names all. */
function mayReportLoss(other: Incident, { member, startedMs }: Incident): boolean {
  if (other.member === member || isOutage(other)) return true;
  if (other.alert === 'member_down') return Math.abs(startedMs - other.startedMs) <= TOGETHER_MS;
  return other.member === '' && CONDITIONS[other.alert].severity === 'critical';
}

/** Whether the channel has an incident for the same problem. */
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
      standsFor(other, incident) &&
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
    .toSorted((a, b) => rankOf(b.incident) - rankOf(a.incident) || byOrigin(a.incident, b.incident));
}

export function rankOf({ alert }: Subject): number {
  return severityRank(CONDITIONS[alert].severity);
}
