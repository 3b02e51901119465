// The result of `kornakctl doctor --json` and of `GET /kornak/monitor/doctor`.
import { z } from 'zod';
import type { SchemaOf, Shape } from '../../../client/endpoint.ts';
import type { SiteLoss } from '../../../core/explain/site-loss.ts';
import { CONDITIONS, isConditionName } from '../../health/catalog.ts';
import { ETCD_QUORUM } from '../../health/conditions/etcd.ts';
import { SKIPPED } from '../../health/snapshot.ts';

/** Most urgent first. A notice does not affect the exit code. */
export const SEVERITIES = ['critical', 'warning', 'notice'] as const;

const SITE_LOSS: SchemaOf<SiteLoss> = z.object({
  site: z.string(),
  members: z.array(z.string()),
  etcd_keeps_majority: z.boolean().nullable(),
  primary: z.string().nullable(),
  accepts_writes: z.boolean(),
  may_lose_commits: z.boolean(),
  outcome: z.string(),
});

const FINDING = z.object({
  /** Stable, such as `slot-abandoned`. The runbook lists them. */
  id: z.string(),
  /** Its name in the catalog and in alerts. */
  condition: z.string(),
  /** The finding that explains this one, as `condition/member`. */
  caused_by: z.string().optional(),
  severity: z.enum(SEVERITIES),
  /** Null if it concerns no single member. */
  member: z.string().nullable(),
  summary: z.string(),
  evidence: z.array(z.string()),
  fix: z.string(),
  /** Shell commands that carry out the fix, in order. */
  commands: z.array(z.string()),
});
export type Finding = Shape<typeof FINDING>;

export const DOCTOR_REPORT = z.object({
  cluster: z.string(),
  checked_at: z.string(),
  status: z.enum(['ok', 'warning', 'critical']),
  members: z.array(z.string()),
  /** The most urgent cause first, each followed by its consequences. */
  findings: z.array(FINDING),
  /** About optional features that are off. They do not affect the status. */
  notes: z.array(FINDING),
  etcd: ETCD_QUORUM.optional(),
  skipped: z.array(SKIPPED),
  /** What the loss of each site would do. Absent unless the leader has a site. */
  sites: z.array(SITE_LOSS).optional(),
});
export type DoctorReport = Shape<typeof DOCTOR_REPORT>;

/** What `caused_by` refers to. */
export function subjectOf({ condition, member }: Finding): string {
  return `${condition}/${isConditionName(condition) && CONDITIONS[condition].about === 'cluster' ? '' : (member ?? '')}`;
}
