// The result of `kornakctl doctor --json` and of `GET /kornak/monitor/doctor`.
import type { SiteLoss } from '../../../core/explain/site-loss.ts';
import { CONDITIONS, isConditionName } from '../../health/catalog.ts';
import type { EtcdQuorum } from '../../health/conditions/etcd.ts';
import type { Skipped } from '../../health/snapshot.ts';

/** Most urgent first. A notice does not affect the exit code. */
export const SEVERITIES = ['critical', 'warning', 'notice'] as const;
export type Severity = (typeof SEVERITIES)[number];

export interface Finding {
  /** Stable, such as `slot-abandoned`. The runbook lists them. */
  readonly id: string;
  /** Its name in the catalog and in alerts. Kornak 0.3 lacks it. */
  readonly condition?: string | undefined;
  /** The finding that explains this one, as `condition/member`. */
  readonly caused_by?: string | undefined;
  readonly severity: Severity;
  /** Null if it concerns no single member. */
  readonly member: string | null;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly fix: string;
  /** Shell commands that carry out the fix, in order. */
  readonly commands: readonly string[];
}

export interface DoctorReport {
  readonly cluster: string;
  readonly checked_at: string;
  readonly status: 'ok' | 'warning' | 'critical';
  readonly members: readonly string[];
  /** The most urgent cause first, each followed by its consequences. */
  readonly findings: readonly Finding[];
  /** About optional features that are off. They do not affect the status. */
  readonly notes?: readonly Finding[] | undefined;
  readonly etcd?: EtcdQuorum | undefined;
  readonly skipped: readonly Skipped[];
  /** What the loss of each site would do. Absent unless the leader has a site. */
  readonly sites?: readonly SiteLoss[];
}

/** What `caused_by` refers to. */
export function subjectOf({ condition = '', member }: Finding): string {
  return `${condition}/${isConditionName(condition) && CONDITIONS[condition].about === 'cluster' ? '' : (member ?? '')}`;
}
