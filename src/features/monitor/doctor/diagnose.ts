import { isDeepStrictEqual } from 'node:util';
import { ALERT_NAMES, ALERTS } from '../../alerts/catalog.ts';
import { ctl, sentence, withCluster } from './checks/check.ts';
import { CONSISTENCY_CHECKS } from './checks/consistency.ts';
import { ETCD_CHECKS } from './checks/etcd.ts';
import { LEADERSHIP_CHECKS } from './checks/leadership.ts';
import { operationsInProgress } from './checks/operations.ts';
import { pausedReplay } from './checks/replication.ts';
import { SECURITY_CHECKS } from './checks/security.ts';
import { SERVICE_CHECKS } from './checks/services.ts';
import { siteFindings, siteReport } from './checks/sites.ts';
import { STORAGE_CHECKS } from './checks/storage.ts';
import type { Evidence } from './evidence.ts';
import { factsOf } from './facts-of.ts';
import { type DoctorReport, type Finding, OLDER, SEVERITIES } from './report.ts';

/** Findings of equal severity keep this order, which puts causes before their effects. */
const CHECKS = [
  ETCD_CHECKS,
  operationsInProgress,
  catalogFindings,
  LEADERSHIP_CHECKS,
  pausedReplay,
  siteFindings,
  STORAGE_CHECKS,
  SERVICE_CHECKS,
  CONSISTENCY_CHECKS,
  SECURITY_CHECKS,
].flat();

export function diagnose(evidence: Evidence): DoctorReport {
  // Some of doctor's own checks are wider than a condition, and repeat its finding.
  const found = CHECKS.flatMap((check) => check(evidence))
    .filter((finding, at, all) => all.findIndex((other) => isDeepStrictEqual(other, finding)) === at)
    .toSorted((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const findings = found.every(({ severity }) => severity === 'notice') ? [...failedChecks(evidence), ...found] : found;
  const sites = siteReport(evidence);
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
    ...(sites.length > 0 && { sites }),
  };
}

function catalogFindings(evidence: Evidence): readonly Finding[] {
  const facts = factsOf(evidence);
  return ALERT_NAMES.flatMap((name) => {
    const { severity, hint, detect } = ALERTS[name];
    return detect(facts).flatMap(({ member, symptoms }) =>
      symptoms.map(({ summary, advice }) => ({
        id: name.replaceAll('_', '-'),
        severity: severity === 'info' ? 'notice' : severity,
        member: member === '' ? null : member,
        summary,
        evidence: [],
        fix: sentence(hint),
        commands: [ctl('alerts', 'runbook', name)],
        ...advice?.(evidence),
      })),
    );
  });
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
      fix: 'Correct the cause, such as wrong REST API credentials, and run doctor again. If a request timed out, raise --timeout.',
      commands: [],
    },
  ];
}
