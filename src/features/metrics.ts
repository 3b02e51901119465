// The metrics of all features, with their help texts. `npm run generate` lists them in docs/reference/metrics.md.
import type { FeatureMetric } from './feature.ts';

const ALERT = {
  kornak_alert_firing: '1 for each active alert. The label member is empty for the cluster.',
  kornak_alert_held: '1 for each alert that planned work holds back.',
  kornak_alert_channel_failing: '1 if the last attempt to send on a channel failed.',
  kornak_alert_queue_length: 'Notifications waiting for delivery.',
  kornak_alert_notifications_sent_total: 'Notifications that this member delivered.',
  kornak_alert_notifications_dropped_total: 'Notifications discarded because the queue was full or they were too old.',
} as const;

const BACKUP = {
  kornak_backup_last_success_timestamp_seconds: 'When the newest good backup finished; 0 if there is none.',
  kornak_backup_last_duration_seconds: 'How long the newest good backup took.',
  kornak_backup_repository_bytes: 'Size of all backups in the repository, without WAL.',
  kornak_backup_unusable_backups: 'Backups that are damaged or lack WAL.',
  kornak_backup_restorable_from_timestamp_seconds: 'Start of the newest range that can be restored.',
  kornak_archive_gaps: 'Gaps in the WAL archive.',
  kornak_archive_uncovered_gaps: 'Gaps in the WAL archive with no backup after them.',
  kornak_backup_ready: '1 if this member could archive and back up as the leader.',
  kornak_backup_members_not_ready: 'Other members that could become the leader but could not archive.',
  kornak_backup_last_attempt_failed: '1 if the last backup failed.',
  kornak_backup_last_drill_failed: '1 if the last restore drill failed.',
  kornak_backup_last_drill_success_timestamp_seconds: 'When the last successful drill finished; 0 if none has.',
  kornak_backup_last_drill_duration_seconds: 'How long the last successful drill took.',
  kornak_archive_failing: '1 if the last attempt to archive WAL failed.',
  kornak_archive_suspended: '1 if this one of two repositories receives no WAL.',
  kornak_archive_lag_bytes: 'Size of the complete WAL segments that wait to be archived.',
  kornak_archive_lag_seconds: 'How long the oldest of those segments has waited.',
} as const;

const DUMP = {
  kornak_dump_last_success_timestamp_seconds: 'When the last complete dump finished.',
  kornak_dump_failing: '1 if the last dump failed.',
} as const;

const CHECKSUMS = {
  kornak_checksums_last_pass_timestamp_seconds: "When this member's last complete pass ended; 0 if none has.",
  kornak_checksums_damaged_pages: 'Damaged pages that are listed for this member, at most 20.',
} as const;

const CACHE = {
  kornak_cache_wanted_bytes: "Size of the pages in the primary's buffers; 0 unless this member is a likely successor.",
  kornak_cache_read_bytes: 'How much of that this member has read into its memory.',
} as const;

const DISK = {
  kornak_disk_free_bytes: 'Free space of a file system that the member writes to.',
  kornak_disk_size_bytes: 'Its size, without the space that is reserved for root.',
  kornak_disk_full_timestamp_seconds: 'When it will be full. Absent without steady growth.',
} as const;

const PROBE = {
  kornak_probe_up: '1 if the last login through this endpoint worked.',
  kornak_probe_attempts_total: 'Logins tried through this endpoint.',
  kornak_probe_successes_total: 'Logins through this endpoint that worked.',
  kornak_probe_latency_seconds: 'Duration of the last login and its query.',
  kornak_probe_write_available: '0 while applications have no working way to write.',
  kornak_probe_commit_attempts_total: 'Commits tried.',
  kornak_probe_commit_successes_total: 'Commits confirmed in time and without a warning.',
  kornak_probe_commit_latency_seconds: 'Duration of the last successful commit.',
} as const;

const PROXY = {
  kornak_proxy_up: '1 if the proxy is up to date and its router reports.',
  kornak_proxy_paused: '1 while the proxy holds clients.',
  kornak_proxy_clients_waiting: 'Clients that wait in PgBouncer for a server connection.',
} as const;

const ROUTING = {
  kornak_routing_proxy_ok: '1 if the proxy on this machine is up to date.',
  kornak_routing_proxy_paused: '1 while it holds clients.',
  kornak_routing_clients_waiting: 'Clients that wait in PgBouncer for a server connection.',
} as const;

export const METRIC_GROUPS = [
  {
    title: 'Alerts',
    note: 'Members with alerts on export these. The first two have the labels `alert` and `member`, and ignore silences. The others have the label `channel`.',
    helps: ALERT,
  },
  {
    title: 'Backups',
    note: 'Every member with backups exports `kornak_backup_ready`, and the primary exports the rest. Samples of a second repository have the label `repo="second"`.',
    helps: BACKUP,
  },
  { title: 'Dumps', note: 'Members export these once `kornak.dump.path` is set.', helps: DUMP },
  { title: 'Checksum passes', note: 'Members export these while the passes are on.', helps: CHECKSUMS },
  { title: 'Disks', note: 'Members with a load history export these, with the label `path`.', helps: DISK },
  {
    title: 'The client probe',
    note: 'Only the member that probes exports these, so aggregate them by `scope`. The first four have the labels `kind`, `host` and `address`.',
    helps: PROBE,
  },
  {
    title: 'Proxies',
    note: 'Members with alerts on export these for all registered proxies, with the labels `proxy`, `router` and `address`.',
    helps: PROXY,
  },
  { title: 'Cache warming', note: 'Each member with `kornak.cache.warm` exports these.', helps: CACHE },
  {
    title: "A member's own proxies",
    note: 'A member with `kornak.routing` in its own file exports these, with the label `proxy`.',
    helps: ROUTING,
  },
] as const;

const HELP = { ...ALERT, ...BACKUP, ...DUMP, ...CHECKSUMS, ...CACHE, ...DISK, ...PROBE, ...PROXY, ...ROUTING } as const;

export type MetricName = keyof typeof HELP;

export function metric(name: MetricName, samples: FeatureMetric['samples']): FeatureMetric {
  return { name, type: name.endsWith('_total') ? 'counter' : 'gauge', help: HELP[name], samples };
}
