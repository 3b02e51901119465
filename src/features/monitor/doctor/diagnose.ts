import { withCluster } from './checks/check.ts';
import { CONSISTENCY_CHECKS } from './checks/consistency.ts';
import { ETCD_CHECKS } from './checks/etcd.ts';
import { LEADERSHIP_CHECKS } from './checks/leadership.ts';
import { operationsInProgress } from './checks/operations.ts';
import { REPLICATION_CHECKS } from './checks/replication.ts';
import { SECURITY_CHECKS } from './checks/security.ts';
import { SERVICE_CHECKS } from './checks/services.ts';
import { STORAGE_CHECKS } from './checks/storage.ts';
import type { Evidence } from './evidence.ts';
import { type DoctorReport, type Finding, OLDER, SEVERITIES } from './report.ts';

/** Findings of equal severity keep this order, which puts causes before their effects. */
const CHECKS = [
  ETCD_CHECKS,
  operationsInProgress,
  LEADERSHIP_CHECKS,
  REPLICATION_CHECKS,
  STORAGE_CHECKS,
  SERVICE_CHECKS,
  CONSISTENCY_CHECKS,
  SECURITY_CHECKS,
].flat();

export function diagnose(evidence: Evidence): DoctorReport {
  const found = CHECKS.flatMap((check) => check(evidence)).toSorted(
    (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  );
  const findings = found.every(({ severity }) => severity === 'notice') ? [...failedChecks(evidence), ...found] : found;
  const worst = findings[0]?.severity ?? 'notice';
  const unknown = {
    subject: evidence.members.length === 0 ? 'the members' : 'further members',
    reason: 'they cannot be listed without etcd; name them with --member-url',
  };
  return {
    cluster: evidence.cluster,
    checked_at: new Date(evidence.nowMs).toISOString(),
    status: worst === 'notice' ? 'ok' : worst,
    members: evidence.members.map(({ name }) => name),
    findings: findings.map((finding) => ({ ...finding, fix: withCluster(finding.fix, evidence.cluster) })),
    skipped: [...(evidence.hasAllMembers ? [] : [unknown]), ...evidence.skipped],
  };
}

/** Keeps an incomplete run from being reported as a healthy cluster. */
function failedChecks({ skipped }: Evidence): readonly Finding[] {
  const reasons = [...new Set(skipped.map(({ reason }) => reason))].filter((reason) => reason !== OLDER);
  if (reasons.length === 0) return [];
  return [
    {
      id: 'checks-incomplete',
      severity: 'warning',
      member: null,
      summary: 'some checks could not run, so problems may have been missed',
      evidence: reasons,
      fix: 'Correct the cause, such as wrong REST API credentials, and run doctor again.',
      commands: [],
    },
  ];
}
