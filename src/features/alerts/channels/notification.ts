// What a channel sends. A webhook and a command get the notification as JSON, and people get its text.
import { oneLine } from '../../../core/layout/one-line.ts';
import { CONDITIONS, runbookReference } from '../../health/catalog.ts';
import type { Severity } from '../../health/condition.ts';
import type { Finding } from '../../health/verdict.ts';
import type { QueuedNotification } from '../ledger/queue.ts';

export interface Notification {
  readonly version: 1;
  /** A receiver can drop duplicates by `id` and `status`. */
  readonly id: string;
  readonly status: 'firing' | 'resolved' | 'test';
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
}

export interface Sender {
  readonly scope: string;
  readonly name: string;
  readonly runbookUrl: string | undefined;
}

/** A member that may be cut off does not state as a fact that there is no primary. */
export function headingOf({ alert, seenOnlyBy }: Finding): Pick<Notification, 'title' | 'severity' | 'hint'> {
  if (alert !== 'no_primary' || seenOnlyBy === undefined) return CONDITIONS[alert];
  return {
    title: `no primary reachable from ${seenOnlyBy}`,
    severity: CONDITIONS[alert].severity,
    hint: `run "kornakctl list" on another host before you force a failover; if it shows a primary, check the network of ${seenOnlyBy}`,
  };
}

export function notificationOf({ incident, status }: QueuedNotification, sender: Sender): Notification {
  const { id, alert, member, summary, startedMs, resolvedMs = startedMs } = incident;
  const { title, severity, hint } = headingOf(incident);
  return {
    version: 1,
    id,
    status,
    alert,
    title,
    severity,
    cluster: sender.scope,
    member: member === '' ? null : member,
    summary,
    hint,
    runbook: runbookReference(sender.runbookUrl, alert),
    started_at: new Date(startedMs).toISOString(),
    resolved_at: status === 'resolved' ? new Date(resolvedMs).toISOString() : null,
    sent_by: sender.name,
  };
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
export function subjectOf({ status, severity, cluster, title, member }: Notification): string {
  const label = (status === 'firing' ? severity : status).toUpperCase();
  return oneLine(`[${label}] ${cluster}: ${title}${member === null ? '' : ` (${member})`}`);
}

export function textOf(notification: Notification): string {
  const { id, summary, hint, runbook, started_at: start, resolved_at: end, sent_by: sender } = notification;
  const body =
    end === null
      ? [summary, `Since: ${start}`, `Hint: ${hint}`, `Runbook: ${runbook}`]
      : [`Was: ${summary}`, `Since: ${start}`, `Status: resolved at ${end}`];
  return [subjectOf(notification), ...body, `Alert ${id}, sent by ${sender}`].map(oneLine).join('\n');
}
