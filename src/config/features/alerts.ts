import { integerFromText } from '../../core/settings/quantity.ts';
import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { duration, flag, integer } from '../settings/kinds.ts';
import { channelList, type ChannelSettings, secretUrl } from './alert-channels.ts';

export const CERTIFICATE_WARNING_DAYS = 90;

/** There are channels, but no warning reaches any of them. */
export function takesOnlyCritical(alerts: { isEnabled: boolean; channels: readonly ChannelSettings[] }): boolean {
  const { isEnabled, channels } = alerts;
  return isEnabled && channels.length > 0 && channels.every(({ minSeverity }) => minSeverity === 'critical');
}

const size = kind({ types: ['integer', 'text'], unit: 'bytes' }, (value) => {
  const bytes = integerFromText(value, 'B');
  if (bytes === undefined || bytes < 1) throw new InvalidValue('must be a positive size, such as 512MB or 2GB');
  return bytes;
});

const pageUrl = kind({ types: ['text'] }, (value) => {
  const url = typeof value === 'string' ? value.trim() : '';
  if (!/^https?:\/\/[^\s#]+$/i.test(url) || !URL.canParse(url))
    throw new InvalidValue('must be a URL that starts with http:// or https://, without an anchor');
  return url;
});

export const ALERTS_SETTINGS = plainSection({
  isEnabled: flag({
    key: 'enabled',
    default: true,
    description: 'Evaluate alerts. Write `true` to get their metrics without a channel. `false` stops notifications.',
  }),
  channels: channelList({
    key: 'channels',
    default: [],
    fromEtcd: 'never',
    example: '[{webhook: {url: "https://example.com/hook"}}]',
    description:
      'Where notifications go. Each item has one of `webhook`, `slack`, `telegram`, `smtp`, `pagerduty` and `command`.',
  }),
  heartbeatUrl: secretUrl({
    key: 'heartbeat_url',
    fromEtcd: 'never',
    description:
      'Requested regularly while the cluster has a primary, so that an outside service can notice an outage. It also stops if every channel keeps failing.',
  }),
  heartbeatIntervalMs: duration({
    key: 'heartbeat_interval',
    default: 60,
    min: 1,
    max: 86_400,
    description: 'Time between two heartbeat requests.',
  }),
  noPrimaryDelayMs: duration({
    key: 'no_primary_delay',
    default: 5,
    description:
      'Time without a primary before `no_primary` fires, or with several before `multiple_primaries` does. `writes_failing` uses it too.',
  }),
  delayMs: duration({
    key: 'delay',
    default: 15,
    description: 'Time that any other problem must last before its alert fires, and be gone before it is resolved.',
  }),
  failoverWindowMs: duration({
    key: 'failover_window',
    default: 300,
    min: 10,
    description: 'Time after a failover, a restore or a crash until its alert is resolved.',
  }),
  replicaLagBytes: size({
    key: 'replica_lag',
    default: '64MB',
    description: 'Lag above which `replica_lagging` fires.',
  }),
  slotRetentionBytes: size({
    key: 'slot_retention',
    default: '2GB',
    description: 'WAL retained by a replication slot above which `slot_retention` fires.',
  }),
  diskUsedPercent: integer({
    key: 'disk_used_percent',
    default: 85,
    min: 1,
    max: 100,
    description: "Usage of one of the member's file systems at which `disk_filling` fires.",
  }),
  etcdQuotaPercent: integer({
    key: 'etcd_quota_percent',
    default: 80,
    min: 1,
    max: 100,
    description: "Share of etcd's quota at which `etcd_quota` fires.",
  }),
  backupAgeMs: duration({
    key: 'backup_age',
    default: '26h',
    min: 1,
    description: 'Age of the newest backup above which `backup_too_old` fires.',
  }),
  certificateExpiryMs: duration({
    key: 'certificate_expiry',
    default: `${CERTIFICATE_WARNING_DAYS}d`,
    description:
      'Remaining validity of a certificate below which `certificate_expiring` fires. At the default, a certificate of less than a year is reported in its last quarter, or its last 14 days.',
  }),
  connectionsUsedPercent: integer({
    key: 'connections_used_percent',
    default: 90,
    min: 1,
    max: 100,
    description:
      'Share of the connections for ordinary users at which `connections_high` fires. `proxy_clients_high` uses it too.',
  }),
  lockQueueSessions: integer({
    key: 'lock_queue_sessions',
    default: 5,
    min: 1,
    description: 'Number of sessions that must wait for locks before `lock_queue` fires.',
  }),
  lockQueueAgeMs: duration({
    key: 'lock_queue_age',
    default: 30,
    min: 1,
    description: 'Age that the transaction that blocks them must have before `lock_queue` fires.',
  }),
  idleTransactionMs: duration({
    key: 'idle_transaction',
    default: '10min',
    min: 1,
    description:
      'Time that a transaction may be idle or prepared before `idle_transaction` or `prepared_transaction` fires.',
  }),
  longTransactionMs: duration({
    key: 'long_transaction',
    default: '1h',
    min: 1,
    description:
      'Age of a transaction on the primary above which `long_transaction` fires. `vacuum_held_back` uses it and `idle_transaction` too.',
  }),
  wraparoundAge: integer({
    key: 'wraparound_age',
    default: 1_000_000_000,
    min: 1,
    max: 2_000_000_000,
    description: 'Age of the oldest transaction or multixact ID above which `wraparound` fires.',
  }),
  cpuUsedPercent: integer({
    key: 'cpu_used_percent',
    default: 95,
    min: 1,
    max: 100,
    description: "Average use of a machine's CPU over 15 minutes above which `cpu_exhausted` fires. 100 turns it off.",
  }),
  memoryUsedPercent: integer({
    key: 'memory_used_percent',
    default: 95,
    min: 1,
    max: 100,
    description:
      "Average use of a machine's memory over 15 minutes above which `memory_exhausted` fires. 100 turns it off.",
  }),
  poolWaitMs: duration({
    key: 'pool_wait',
    default: 5,
    min: 1,
    description:
      'Time that a client must have waited in PgBouncer, or its queue must have stood still, before `pool_queue` fires.',
  }),
  pauseAgeMs: duration({
    key: 'pause_age',
    default: '2h',
    min: 1,
    description: 'Time in maintenance mode after which `paused_too_long` fires.',
  }),
  collectIntervalMs: duration({
    key: 'collect_interval',
    default: 30,
    min: 1,
    max: 3600,
    description:
      'Time between two readings of sessions, disks, slots, the archiver, certificates, backups, etcd and the virtual IP.',
  }),
  runbookUrl: pageUrl({
    key: 'runbook_url',
    example: 'runbook_url: https://wiki.example.com/kornak/alerts',
    description:
      'Where you have published the runbook. Notifications link to it, with the name of the alert as the anchor. Without it, they name "kornakctl alerts runbook".',
  }),
})({ key: 'alerts', default: {}, description: 'Alerts and their notifications.' });
