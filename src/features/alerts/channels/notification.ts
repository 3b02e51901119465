// What a channel sends. A webhook and a command get the notification as JSON, and people get its text.
import { firstFew } from '../../../core/basics/first-few.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import { CONDITIONS, runbookReference } from '../../health/catalog.ts';
import type { Severity } from '../../health/condition.ts';
import { type Finding, keyOf } from '../../health/verdict.ts';
import type { QueuedNotification } from '../ledger/queue.ts';
import type { Reminder } from '../ledger/reminders.ts';
import { isActive, plainSummary } from '../ledger/transitions.ts';

/** These keep a reminder within Telegram's 4096 characters. */
const REMINDER_LINES_MAX = 10;
const REMINDER_LINE_LENGTH_MAX = 300;

export interface Notification {
  readonly version: 1;
  /** A receiver can drop duplicates by `id` and `status`. */
  readonly id: string;
  readonly status: 'firing' | 'resolved' | 'reminder' | 'test';
  readonly alert: string;
  readonly title: string;
  readonly severity: Severity;
  readonly cluster: string;
  /** The affected member, or null if the alert is about the cluster. */
  readonly member: string | null;
  readonly summary: string;
  readonly hint: string;
  readonly runbook: string;
  readonly started_at: string;
  readonly resolved_at: string | null;
  readonly sent_by: string;
  /** Only in a reminder: the open alerts, the most urgent first. */
  readonly alerts?: readonly Notification[];
  /** Only on a channel for people: the incident's first alert, and what its other alerts add to the subject and the text. */
  readonly conversation?: { readonly id: string; readonly subject: string; readonly lines: readonly string[] };
}

export interface Sender {
  readonly scope: string;
  readonly name: string;
  readonly runbookUrl: string | undefined;
}

/** A member that may be cut off does not state as a fact that there is no primary. */
export function headingOf({
  alert,
  seenOnlyBy,
  hint = CONDITIONS[alert].hint,
}: Finding): Pick<Notification, 'title' | 'severity' | 'hint'> {
  if (alert !== 'no_primary' || seenOnlyBy === undefined) return { ...CONDITIONS[alert], hint };
  return {
    title: `no primary reachable from ${seenOnlyBy}`,
    severity: CONDITIONS[alert].severity,
    hint: `run "kornakctl list" on another host before you force a failover; if it shows a primary, check the network of ${seenOnlyBy}`,
  };
}

/** A hint in the current `findings` is used with its summary, because the advice may have changed since the alert fired. */
export function notificationOf(
  { incident, status }: QueuedNotification,
  sender: Sender,
  findings: readonly Finding[] = [],
): Notification {
  const { id, alert, member, startedMs, resolvedMs = startedMs } = incident;
  const current = findings.find(
    (each) => isActive(incident) && keyOf(each) === keyOf(incident) && each.hint !== undefined,
  );
  const { title, severity, hint } = headingOf(current ?? incident);
  return {
    version: 1,
    id,
    status,
    alert,
    title,
    severity,
    cluster: sender.scope,
    member: member === '' ? null : member,
    summary: current === undefined ? incident.summary : plainSummary(current.summary),
    hint,
    runbook: runbookReference(sender.runbookUrl, alert),
    started_at: new Date(startedMs).toISOString(),
    resolved_at: status === 'resolved' ? new Date(resolvedMs).toISOString() : null,
    sent_by: sender.name,
  };
}

/** `findings` have the current summaries. The one that an alert fired with may be months old. */
export function reminderNotification(
  { id, incidents }: Reminder,
  findings: readonly Finding[],
  sender: Sender,
): Notification {
  const alerts = incidents.map((incident) => {
    const { summary } = findings.find((each) => keyOf(each) === keyOf(incident)) ?? incident;
    return notificationOf(
      { incident: { ...incident, summary: plainSummary(summary) }, status: 'firing' },
      sender,
      findings,
    );
  });
  return {
    ...notificationOf({ incident: incidents[0], status: 'firing' }, sender),
    id,
    status: 'reminder',
    alert: 'reminder',
    title: `${alerts.length} ${alerts.length === 1 ? 'alert is' : 'alerts are'} still open`,
    member: null,
    summary: plainSummary(alerts.map(titleWithMember).join(', ')),
    hint: 'run "kornakctl doctor" for the fixes, or "kornakctl alerts silence" to pause the reminders about an alert',
    runbook: runbookReference(sender.runbookUrl),
    started_at: new Date(Math.min(...incidents.map(({ startedMs }) => startedMs))).toISOString(),
    alerts,
  };
}

/** The JSON for a webhook or a command. A reminder repeats its most urgent alert, because released receivers know no other status. */
export function payloadOf(
  notification: Notification,
): Notification & { readonly text: string; readonly reminder_id?: string } {
  const { id, alerts } = notification;
  const repeated = alerts?.[0] && { ...alerts[0], reminder_id: id };
  return { ...notification, ...repeated, text: textOf(notification) };
}

export function testNotification(id: string, at: string, { scope, name, runbookUrl }: Sender): Notification {
  return {
    version: 1,
    id,
    status: 'test',
    alert: 'test',
    title: 'test notification',
    severity: 'info',
    cluster: scope,
    member: null,
    summary: `${name} can send notifications to this channel`,
    hint: 'no action is needed',
    runbook: runbookReference(runbookUrl),
    started_at: at,
    resolved_at: null,
    sent_by: name,
  };
}

/** One line, such as `[CRITICAL] main: no primary`. */
export function subjectOf(notification: Notification): string {
  const { status, severity, cluster, conversation } = notification;
  const label = (status === 'firing' ? severity : status).toUpperCase();
  return oneLine(`[${label}] ${cluster}: ${titleWithMember(notification)}${conversation?.subject ?? ''}`);
}

function titleWithMember({ title, member }: Notification): string {
  return member === null ? title : `${title} (${member})`;
}

function problemLines({ alert, alerts, summary, started_at: start }: Notification): readonly string[] {
  if (alerts === undefined) return [`${alert}: ${summary}`, `Since: ${start}`];
  const lines = alerts
    .map(
      (each) =>
        `${each.severity.toUpperCase()} ${each.alert}${each.member === null ? '' : ` (${each.member})`}, since ${each.started_at.slice(0, 10)}: ${each.summary}`,
    )
    .map((line) => plainSummary(line, REMINDER_LINE_LENGTH_MAX));
  return firstFew(lines, REMINDER_LINES_MAX);
}

export function textOf(notification: Notification): string {
  const { id, alert, summary, hint, runbook, started_at: start, resolved_at: end, sent_by: sender } = notification;
  const body =
    end === null
      ? [...problemLines(notification), `Hint: ${hint}`, `Runbook: ${runbook}`]
      : [`${alert} was: ${summary}`, `Since: ${start}`, `Status: resolved at ${end}`];
  const others = notification.conversation?.lines ?? [];
  return [subjectOf(notification), ...body, ...others, `Alert ${id}, sent by ${sender}`].map(oneLine).join('\n');
}
