// The result of `kornakctl doctor --json` and of `GET /kornak/monitor/doctor`.
import type { SiteLoss } from '../../../core/explain/site-loss.ts';

/** Most urgent first. A notice does not affect the exit code. */
export const SEVERITIES = ['critical', 'warning', 'notice'] as const;
export type Severity = (typeof SEVERITIES)[number];

export interface Finding {
  /** Stable, such as `slot-abandoned`. docs/operate/troubleshooting.md lists them. */
  readonly id: string;
  readonly severity: Severity;
  /** Null if it concerns no single member. */
  readonly member: string | null;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly fix: string;
  /** Shell commands that carry out the fix, in order. */
  readonly commands: readonly string[];
}

/** The reason for skipping checks that a member does not offer. */
export const OLDER = 'it runs Patroni or an older version of Kornak';

/** Checks that could not run. */
export interface Skipped {
  readonly subject: string;
  readonly reason: string;
}

export interface DoctorReport {
  readonly cluster: string;
  readonly checked_at: string;
  readonly status: 'ok' | 'warning' | 'critical';
  readonly members: readonly string[];
  /** Most urgent first. */
  readonly findings: readonly Finding[];
  readonly skipped: readonly Skipped[];
  /** What the loss of each site would do. Absent unless the leader has a site. */
  readonly sites?: readonly SiteLoss[];
}
