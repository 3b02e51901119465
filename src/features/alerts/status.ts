// The responses of /kornak/alerts/…. Times are ISO 8601.
import type { ConditionName } from '../health/catalog.ts';
import type { Severity } from '../health/condition.ts';

/** `GET /kornak/alerts/status`. Alerts and silences cover the whole cluster. The rest describes the member that answers. */
export interface AlertsStatus {
  readonly member: string;
  /** Active alerts, the most urgent cause first, each followed by its consequences. */
  readonly alerts: readonly AlertStatus[];
  /** Problems that have not yet lasted long enough to fire, or that planned work holds back. */
  readonly pending: readonly PendingStatus[];
  /** Recently resolved alerts, the newest first. */
  readonly resolved: readonly AlertStatus[];
  readonly silences: readonly SilenceStatus[];
  readonly channels: readonly ChannelStatus[];
  /** Absent if no heartbeat URL is configured. */
  readonly heartbeat?: AttemptHistory | undefined;
}

export interface AlertStatus {
  /** The same on every member, and in the "firing" and "resolved" notifications of one occurrence. */
  readonly id: string;
  readonly alert: ConditionName;
  readonly title: string;
  readonly severity: Severity;
  /** The affected member, or empty if the alert is about the cluster. */
  readonly member: string;
  /** Plain text, which may contain names and errors from anywhere. */
  readonly summary: string;
  readonly hint: string;
  /** A URL if `runbook_url` is set, and otherwise the command that prints the entry. */
  readonly runbook: string;
  readonly started_at: string;
  readonly resolved_at?: string | undefined;
  readonly is_silenced: boolean;
  /** The id of the active alert that explains this one. */
  readonly caused_by?: string | undefined;
}

export interface PendingStatus extends Pick<AlertStatus, 'alert' | 'title' | 'severity' | 'member' | 'summary'> {
  readonly held_by?: HeldBy | undefined;
}

export interface HeldBy {
  /** The id that `kornakctl operations` shows. */
  readonly operation: string;
  readonly kind: string;
}

/** Created by `POST /kornak/alerts/silences` with a `SilenceRequest`, and ended by `DELETE /kornak/alerts/silences/ID`. */
export interface SilenceStatus {
  readonly id: string;
  /** An alert's name, or `all`. */
  readonly alert: string;
  /** Empty for any member. */
  readonly member: string;
  readonly reason: string;
  readonly ends_at: string;
}

export interface SilenceRequest {
  readonly alert: ConditionName | 'all';
  readonly seconds: number;
  readonly member?: string | undefined;
  readonly reason?: string | undefined;
}

export interface AttemptHistory {
  /** `unused` until the first attempt since the feature host started. */
  readonly state: 'ok' | 'failing' | 'unused';
  readonly last_success_at?: string | undefined;
  readonly last_failure_at?: string | undefined;
  /** Present while the state is `failing`. */
  readonly error?: string | undefined;
  readonly sent: number;
  readonly failed: number;
}

export interface ChannelStatus extends AttemptHistory {
  readonly name: string;
  readonly type: 'webhook' | 'slack' | 'telegram' | 'smtp' | 'command';
  /** The receiver's host or the program's name, without secrets. */
  readonly target: string;
  /** Notifications that wait for delivery. */
  readonly queued: number;
  /** Notifications that were discarded because the queue was full or they were too old. */
  readonly dropped: number;
}

/** `POST /kornak/alerts/test`, optionally with `{"channel": NAME}`. */
export interface TestResponse {
  readonly results: readonly TestResult[];
}

export interface TestResult {
  readonly channel: string;
  readonly target: string;
  readonly duration_ms: number;
  /** Absent if the receiver accepted the notification. */
  readonly error?: string | undefined;
}
