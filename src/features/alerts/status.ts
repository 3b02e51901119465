// The responses of /kornak/alerts/…. Times are ISO 8601.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import type { ConditionName } from '../health/catalog.ts';

export const ALERT_STATUS = z.object({
  /** The same on every member, and in the "firing" and "resolved" notifications of one occurrence. */
  id: z.string(),
  alert: z.string(),
  title: z.string(),
  severity: z.enum(['critical', 'warning', 'info']),
  /** The affected member, or empty if the alert is about the cluster. */
  member: z.string(),
  /** Plain text, which may contain names and errors from anywhere. */
  summary: z.string(),
  hint: z.string(),
  /** A URL if `runbook_url` is set, and otherwise the command that prints the entry. */
  runbook: z.string(),
  started_at: z.string(),
  resolved_at: z.string().optional(),
  is_silenced: z.boolean(),
  /** The id of the active alert that explains this one. */
  caused_by: z.string().optional(),
});
export type AlertStatus = Shape<typeof ALERT_STATUS>;

export const HELD_BY = z.object({
  /** The id that `kornakctl operations` shows. */
  operation: z.string(),
  kind: z.string(),
});
export type HeldBy = Shape<typeof HELD_BY>;

export const PENDING_STATUS = ALERT_STATUS.pick({ alert: true, member: true, summary: true }).extend({
  title: z.string().optional(),
  severity: z.enum(['critical', 'warning', 'info']).optional(),
  held_by: HELD_BY.optional(),
  /** The alert is about the machine of a silenced member, and does not fire during the silence. */
  is_silenced: z.boolean().optional(),
});
export type PendingStatus = Shape<typeof PENDING_STATUS>;

/** Created by `POST /kornak/alerts/silences` with a `SilenceRequest`, and ended by `DELETE /kornak/alerts/silences/ID`. */
export const SILENCE_STATUS = z.object({
  id: z.string(),
  /** An alert's name, or `all`. */
  alert: z.string(),
  /** Empty for any member. */
  member: z.string(),
  reason: z.string(),
  ends_at: z.string(),
});
export type SilenceStatus = Shape<typeof SILENCE_STATUS>;

export const ATTEMPT_HISTORY = z.object({
  /** `unused` until the first attempt since the feature host started. */
  state: z.enum(['ok', 'failing', 'unused']),
  last_success_at: z.string().optional(),
  last_failure_at: z.string().optional(),
  /** Present while the state is `failing`. */
  error: z.string().optional(),
  sent: z.number(),
  failed: z.number(),
});
export type AttemptHistory = Shape<typeof ATTEMPT_HISTORY>;

export interface SilenceRequest {
  readonly alert: ConditionName | 'all';
  readonly seconds: number;
  readonly member?: string | undefined;
  readonly reason?: string | undefined;
}

export const CHANNEL_STATUS = ATTEMPT_HISTORY.extend({
  name: z.string(),
  type: z.enum(['webhook', 'slack', 'telegram', 'smtp', 'pagerduty', 'command']),
  /** The receiver's host or the program's name, without secrets. */
  target: z.string(),
  /** Notifications that wait for delivery. */
  queued: z.number(),
  /** Notifications that were discarded because the queue was full or they were too old. */
  dropped: z.number(),
});
export type ChannelStatus = Shape<typeof CHANNEL_STATUS>;

/** `GET /kornak/alerts/status`. Alerts and silences cover the whole cluster. The rest describes the member that answers. */
export const ALERTS_STATUS = z.object({
  member: z.string(),
  /** Active alerts, the most urgent cause first, each followed by its consequences. */
  alerts: z.array(ALERT_STATUS),
  /** Problems that have not yet lasted long enough to fire, or that planned work holds back. */
  pending: z.array(PENDING_STATUS),
  /** Recently resolved alerts, the newest first. */
  resolved: z.array(ALERT_STATUS),
  silences: z.array(SILENCE_STATUS),
  channels: z.array(CHANNEL_STATUS),
  /** Absent if no heartbeat URL is configured. */
  heartbeat: ATTEMPT_HISTORY.optional(),
});
export type AlertsStatus = Shape<typeof ALERTS_STATUS>;

export const TEST_RESULT = z.object({
  channel: z.string(),
  target: z.string(),
  duration_ms: z.number(),
  /** Absent if the receiver accepted the notification. */
  error: z.string().optional(),
});
export type TestResult = Shape<typeof TEST_RESULT>;

/** `POST /kornak/alerts/test`, optionally with `{"channel": NAME}`. */
export const TEST_RESPONSE = z.object({ results: z.array(TEST_RESULT) });
export type TestResponse = Shape<typeof TEST_RESPONSE>;
