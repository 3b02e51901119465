// The catalog of conditions, from which the alerts, doctor, check, the dashboard and the Prometheus rules are derived. The names appear
// in notifications, metrics and silences, and are the anchors of the runbook.
import { BACKUP_CONDITIONS } from './conditions/backups.ts';
import { CANDIDATE_CONDITIONS } from './conditions/candidates.ts';
import { type Condition, SEVERITIES, type Severity } from './conditions/condition.ts';
import { ETCD_CONDITIONS } from './conditions/etcd.ts';
import { EVENT_CONDITIONS } from './conditions/events.ts';
import { INTEGRITY_CONDITIONS } from './conditions/integrity.ts';
import { MEMBER_CONDITIONS } from './conditions/members.ts';
import { PRIMARY_CONDITIONS } from './conditions/primary.ts';
import { PROXY_CONDITIONS } from './conditions/proxies.ts';
import { RESOURCE_CONDITIONS } from './conditions/resources.ts';
import { SESSION_CONDITIONS } from './conditions/sessions.ts';
import { SITE_CONDITIONS } from './conditions/sites.ts';

export type { Severity };

/** Doctor keeps this order within a severity, so causes come before their effects. */
const CONDITIONS = {
  ...ETCD_CONDITIONS,
  ...PRIMARY_CONDITIONS,
  ...EVENT_CONDITIONS,
  ...MEMBER_CONDITIONS,
  ...CANDIDATE_CONDITIONS,
  ...SITE_CONDITIONS,
  ...SESSION_CONDITIONS,
  ...PROXY_CONDITIONS,
  ...RESOURCE_CONDITIONS,
  ...INTEGRITY_CONDITIONS,
  ...BACKUP_CONDITIONS,
};

export type AlertName = keyof typeof CONDITIONS;

export const ALERTS: Readonly<Record<AlertName, Condition>> = CONDITIONS;

export const ALERT_NAMES = Object.keys(ALERTS) as readonly AlertName[];

export function isAlertName(name: string): name is AlertName {
  return Object.hasOwn(ALERTS, name);
}

/** Higher is worse. */
export function severityRank(severity: Severity): number {
  return SEVERITIES.indexOf(severity);
}

/** Where to read the runbook, or one of its entries: a link if `runbook_url` is set, and otherwise the command that prints it. */
export function runbookReference(runbookUrl: string | undefined, entry?: string): string {
  if (runbookUrl === undefined) return `kornakctl alerts runbook${entry === undefined ? '' : ` ${entry}`}`;
  return entry === undefined ? runbookUrl : `${runbookUrl}#${entry}`;
}
