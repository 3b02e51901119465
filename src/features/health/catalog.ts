// The catalog of conditions. The alerts, doctor, check, the dashboard and the Prometheus rules only present what it detects. The names
// appear in notifications, metrics and silences, and are the anchors of the runbook.
import { type Condition, SEVERITIES, type Severity } from './condition.ts';
import { APPLICATION_CONDITIONS } from './conditions/applications.ts';
import { BACKUP_CONDITIONS } from './conditions/backups.ts';
import { CANDIDATE_CONDITIONS } from './conditions/candidates.ts';
import { CERTIFICATE_CONDITIONS, EXPIRED_CERTIFICATE_CONDITIONS } from './conditions/certificates.ts';
import { CHANNEL_CONDITIONS } from './conditions/channels.ts';
import { CHECKSUM_CONDITIONS } from './conditions/checksums.ts';
import { CLIENT_PROBE_CONDITIONS } from './conditions/client-probe.ts';
import { CONFIG_FILE_CONDITIONS } from './conditions/config-files.ts';
import { CONSISTENCY_CONDITIONS } from './conditions/consistency.ts';
import { CRASH_CONDITIONS } from './conditions/crashes.ts';
import { DISK_SPACE_CONDITIONS } from './conditions/disk-space.ts';
import { ETCD_CONDITIONS } from './conditions/etcd.ts';
import { EVENT_CONDITIONS } from './conditions/events.ts';
import { FAILOVER_DIFFERENCE_CONDITIONS } from './conditions/failover-differences.ts';
import { FEATURE_HOST_CONDITIONS } from './conditions/feature-host.ts';
import { FEED_CONDITIONS } from './conditions/feeds.ts';
import { HOLDER_CONDITIONS } from './conditions/holders.ts';
import { GROWTH_CONDITIONS } from './conditions/growth.ts';
import { DUMP_CONDITIONS } from './conditions/dumps.ts';
import { IMPORT_CONDITIONS } from './conditions/imports.ts';
import { INTEGRITY_CONDITIONS } from './conditions/integrity.ts';
import { NAME_CONDITIONS } from './conditions/isolation.ts';
import { LOG_LANGUAGE_CONDITIONS } from './conditions/log-language.ts';
import { LOST_MACHINE_CONDITIONS } from './conditions/lost-machines.ts';
import { MEMBER_CONDITIONS } from './conditions/members.ts';
import { OPERATION_CONDITIONS } from './conditions/operations.ts';
import { PACKAGE_CONDITIONS } from './conditions/packages.ts';
import { PRIMARY_CONDITIONS } from './conditions/primary.ts';
import { PROXY_CONDITIONS } from './conditions/proxies.ts';
import { REPLICATION_CONDITIONS } from './conditions/replication.ts';
import { RESOURCE_CONDITIONS } from './conditions/resources.ts';
import { SCHEMA_CONDITIONS } from './conditions/schema.ts';
import { SECURITY_CONDITIONS } from './conditions/security.ts';
import { SESSION_CONDITIONS } from './conditions/sessions.ts';
import { SET_ASIDE_CONDITIONS } from './conditions/set-aside.ts';
import { SITE_CONDITIONS } from './conditions/sites.ts';
import { STANDBY_NAME_CONDITIONS } from './conditions/standby-names.ts';
import { STORAGE_CONDITIONS } from './conditions/storage.ts';
import { SUBSCRIPTION_CONDITIONS } from './conditions/subscriptions.ts';
import { SUPPORT_CONDITIONS } from './conditions/support.ts';
import { SUSPENDED_WORK_CONDITIONS } from './conditions/suspended-work.ts';
import { UNLOGGED_CONDITIONS } from './conditions/unlogged.ts';
import { VIRTUAL_IP_CONDITIONS } from './conditions/virtual-ip.ts';
import { WINDOW_CONDITIONS } from './conditions/window.ts';
import { FITNESS_CONDITIONS } from './conditions/fitness.ts';
import { RELEASE_CONDITIONS } from './conditions/releases.ts';

/** Findings of equal urgency keep this order. */
const DECLARED = {
  ...EXPIRED_CERTIFICATE_CONDITIONS,
  ...ETCD_CONDITIONS,
  ...PRIMARY_CONDITIONS,
  ...EVENT_CONDITIONS,
  ...OPERATION_CONDITIONS,
  ...MEMBER_CONDITIONS,
  ...LOST_MACHINE_CONDITIONS,
  ...CRASH_CONDITIONS,
  ...SUSPENDED_WORK_CONDITIONS,
  ...NAME_CONDITIONS,
  ...REPLICATION_CONDITIONS,
  ...STANDBY_NAME_CONDITIONS,
  ...RELEASE_CONDITIONS,
  ...CANDIDATE_CONDITIONS,
  ...FITNESS_CONDITIONS,
  ...SITE_CONDITIONS,
  ...SESSION_CONDITIONS,
  ...PROXY_CONDITIONS,
  ...VIRTUAL_IP_CONDITIONS,
  ...CLIENT_PROBE_CONDITIONS,
  ...APPLICATION_CONDITIONS,
  ...DISK_SPACE_CONDITIONS,
  ...STORAGE_CONDITIONS,
  ...SET_ASIDE_CONDITIONS,
  ...GROWTH_CONDITIONS,
  ...UNLOGGED_CONDITIONS,
  ...FEED_CONDITIONS,
  ...SUBSCRIPTION_CONDITIONS,
  ...IMPORT_CONDITIONS,
  ...INTEGRITY_CONDITIONS,
  ...CHECKSUM_CONDITIONS,
  ...RESOURCE_CONDITIONS,
  ...SCHEMA_CONDITIONS,
  ...HOLDER_CONDITIONS,
  ...FEATURE_HOST_CONDITIONS,
  ...BACKUP_CONDITIONS,
  ...DUMP_CONDITIONS,
  ...PACKAGE_CONDITIONS,
  ...WINDOW_CONDITIONS,
  ...FAILOVER_DIFFERENCE_CONDITIONS,
  ...CONFIG_FILE_CONDITIONS,
  ...CONSISTENCY_CONDITIONS,
  ...LOG_LANGUAGE_CONDITIONS,
  ...CERTIFICATE_CONDITIONS,
  ...SECURITY_CONDITIONS,
  ...CHANNEL_CONDITIONS,
  ...SUPPORT_CONDITIONS,
};

export type ConditionName = keyof typeof DECLARED;

export const CONDITIONS: Readonly<Record<ConditionName, Condition>> = DECLARED;

export const CONDITION_NAMES = Object.keys(CONDITIONS) as readonly ConditionName[];

/** The conditions that notify. */
export const ALERT_NAMES = CONDITION_NAMES.filter(isAlertName);

export function isConditionName(name: string): name is ConditionName {
  return Object.hasOwn(CONDITIONS, name);
}

export function isAlertName(name: string): name is ConditionName {
  return isConditionName(name) && CONDITIONS[name].quiet === undefined;
}

export function doctorIds(name: ConditionName): readonly string[] {
  return CONDITIONS[name].ids ?? [name.replaceAll('_', '-')];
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
