// The fixed set of alerts. Their names appear in notifications, metrics and silences, and are the anchors of the runbook.

export const SEVERITIES = ['info', 'warning', 'critical'] as const;
export type Severity = (typeof SEVERITIES)[number];

interface AlertInfo {
  readonly title: string;
  readonly severity: Severity;
  readonly about: 'cluster' | 'member';
  /** The first thing to do. */
  readonly hint: string;
}

export const ALERTS = {
  no_primary: {
    title: 'no primary',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl list" to see what prevents a failover',
  },
  multiple_primaries: {
    title: 'more than one primary',
    severity: 'critical',
    about: 'cluster',
    hint: 'keep clients away from the member without the leader lock, then run "kornakctl doctor"',
  },
  failover: {
    title: 'failover happened',
    severity: 'info',
    about: 'cluster',
    hint: 'run "kornakctl explain" to see the cause',
  },
  restored: {
    title: 'cluster restored',
    severity: 'info',
    about: 'cluster',
    hint: 'check the data, then run "kornakctl backup create"',
  },
  member_down: {
    title: 'member down',
    severity: 'warning',
    about: 'member',
    hint: 'start the member, or run "kornakctl alerts forget MEMBER" if it was removed on purpose',
  },
  replica_lagging: {
    title: 'replica lagging',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats replication" and "kornakctl doctor"',
  },
  sync_degraded: {
    title: 'synchronous replication degraded',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl list", and bring back the missing replicas',
  },
  etcd_unreachable: {
    title: 'etcd unreachable',
    severity: 'critical',
    about: 'cluster',
    hint: 'restore the etcd quorum; no failover is possible without it',
  },
  etcd_quota: {
    title: 'etcd near its quota',
    severity: 'warning',
    about: 'cluster',
    hint: 'compact and defragment etcd; "kornakctl doctor" prints the commands',
  },
  slot_retention: {
    title: 'slot retaining too much WAL',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats slots", then start the consumer or drop the slot',
  },
  disk_filling: {
    title: 'disk filling',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats wal" and free space, but never delete files in pg_wal',
  },
  archiving_failing: {
    title: 'archiving failing',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl logs" to see the error of archive_command',
  },
  archive_held: {
    title: 'archiving on hold',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl backup take-over" if the source is stopped, or else "kornakctl edit-config -s kornak.backup.stanza=NEW_NAME"',
  },
  backup_too_old: {
    title: 'backup too old',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup status", then take a backup',
  },
  expiry_failing: {
    title: 'backups not expiring',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup expire" to see the cause',
  },
  drill_failed: {
    title: 'restore drill failed',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup status" to see the error',
  },
  certificate_expiring: {
    title: 'certificate expiring',
    severity: 'warning',
    about: 'member',
    hint: 'renew the certificate, then run "kornakctl reload CLUSTER"',
  },
} as const satisfies Readonly<Record<string, AlertInfo>>;

export type AlertName = keyof typeof ALERTS;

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
