// Grafana dashboards, in the JSON model that its import dialog and its provisioning read.
import { lagQuery } from './rules.ts';

interface Panel {
  readonly title: string;
  readonly expr: string;
  /** A panel without a legend shows one number. */
  readonly legend?: string;
  readonly unit?: string;
}

const IN = '{scope="$scope"}';
const NAME = '{{name}}';
const DATASOURCE = { type: 'prometheus', uid: '${datasource}' };
const GRID_WIDTH = 24;
const STAT = { w: 6, h: 4 };
/** Grafana would otherwise show every number below 80 in green, and the others in red. */
const NEUTRAL = { mode: 'fixed', fixedColor: 'text' };
const GRAPH = { w: 12, h: 8 };

function rate(metric: string): string {
  return `rate(${metric}${IN}[$__rate_interval])`;
}

const CLUSTER: readonly Panel[] = [
  { title: 'Primaries', expr: `sum(patroni_primary${IN} + patroni_standby_leader${IN}) or vector(0)` },
  { title: 'Members up', expr: 'sum(up{job="kornak", scope="$scope"})' },
  { title: 'Synchronous standbys', expr: `sum(patroni_sync_standby${IN} + patroni_quorum_standby${IN})` },
  { title: 'Active alerts', expr: `sum(max by (alert, member) (kornak_alert_firing${IN}))` },
  { title: 'Primary', expr: `patroni_primary${IN}`, legend: NAME },
  { title: 'Replication lag', expr: lagQuery(IN), legend: NAME, unit: 'bytes' },
  {
    title: 'WAL written',
    // The position drops to 0 on a replica, which would look like a counter reset.
    expr: `${rate('patroni_xlog_location')} and min_over_time(patroni_xlog_location${IN}[$__rate_interval]) > 0`,
    legend: NAME,
    unit: 'Bps',
  },
  { title: 'Alerts', expr: `max by (alert) (kornak_alert_firing${IN})`, legend: '{{alert}}' },
  { title: 'Timeline', expr: `patroni_postgres_timeline${IN}`, legend: NAME },
  { title: 'Remaining leader lease', expr: `kornak_lease_margin_seconds${IN}`, legend: NAME, unit: 's' },
  {
    title: 'Time since etcd answered',
    expr: `timestamp(patroni_dcs_last_seen${IN}) - patroni_dcs_last_seen${IN}`,
    legend: NAME,
    unit: 's',
  },
  {
    title: 'HA cycle, 99th percentile',
    expr: `histogram_quantile(0.99, sum by (name, le) (${rate('kornak_cycle_seconds_bucket')}))`,
    legend: NAME,
    unit: 's',
  },
  { title: 'Pending restart', expr: `patroni_pending_restart${IN}`, legend: NAME },
  { title: 'Maintenance mode', expr: `patroni_is_paused${IN}`, legend: NAME },
];

/** The member that exports these metrics changes, so they are not shown by member. */
function clusterWide(metric: string, labels = 'scope'): string {
  return `max by (${labels}) (kornak_${metric}${IN})`;
}

/** The timestamp is 0 if it has never happened. */
function ageOf(metric: string): string {
  return `time() - (${clusterWide(`${metric}_timestamp_seconds`)} > 0)`;
}

const BACKUPS: readonly Panel[] = [
  { title: 'Age of the last backup', expr: ageOf('backup_last_success'), unit: 's' },
  { title: 'Age of the last restore drill', expr: ageOf('backup_last_drill_success'), unit: 's' },
  { title: 'Unusable backups', expr: clusterWide('backup_unusable_backups') },
  { title: 'Archive gaps after the last backup', expr: clusterWide('archive_uncovered_gaps') },
  { title: 'WAL waiting to be archived', expr: clusterWide('archive_lag_bytes'), legend: 'WAL', unit: 'bytes' },
  { title: 'Archiving fails', expr: clusterWide('archive_failing'), legend: 'failing' },
  { title: 'Last backup failed', expr: clusterWide('backup_last_attempt_failed'), legend: 'failed' },
  { title: 'Backup duration', expr: clusterWide('backup_last_duration_seconds'), legend: 'backup', unit: 's' },
  { title: 'Size of the backups', expr: clusterWide('backup_repository_bytes'), legend: 'backups', unit: 'bytes' },
  { title: 'Ready to archive as the leader', expr: `kornak_backup_ready${IN}`, legend: NAME },
];

const ENDPOINT = '{{kind}} on {{host}}';
const WRITABLE = clusterWide('probe_write_available');
const PROXY_UP = clusterWide('proxy_up', 'proxy, router');

/** The client probe and the proxies. */
const CLIENTS: readonly Panel[] = [
  { title: 'Clients can write', expr: WRITABLE, unit: 'bool_yes_no' },
  { title: 'Write availability while probed', expr: `avg_over_time((${WRITABLE})[$__range:30s])`, unit: 'percentunit' },
  { title: 'Failing endpoints', expr: `sum(1 - ${clusterWide('probe_up', 'kind, host')})` },
  { title: 'Failing proxies', expr: `sum(1 - ${PROXY_UP})` },
  { title: 'Commit latency', expr: clusterWide('probe_commit_latency_seconds'), legend: 'last commit', unit: 's' },
  {
    title: 'Login and query latency',
    expr: clusterWide('probe_latency_seconds', 'kind, host'),
    legend: ENDPOINT,
    unit: 's',
  },
  {
    title: 'Successful probes',
    expr: `sum by (kind, host) (${rate('kornak_probe_successes_total')}) / sum by (kind, host) (${rate('kornak_probe_attempts_total')})`,
    legend: ENDPOINT,
    unit: 'percentunit',
  },
  { title: 'Proxy up', expr: PROXY_UP, legend: '{{proxy}} on {{router}}' },
  { title: 'Clients waiting in PgBouncer', expr: clusterWide('proxy_clients_waiting', 'router'), legend: '{{router}}' },
  { title: 'PgBouncer paused', expr: clusterWide('proxy_paused', 'router'), legend: '{{router}}' },
  { title: 'Availability unknown (not probed)', expr: `absent(${WRITABLE}) or vector(0)`, legend: 'unknown' },
];

function perMember(title: string, expr: string, unit?: string): Panel {
  return { title, expr: `sum by (name) (${expr})`, legend: NAME, ...(unit && { unit }) };
}

/** From postgres-exporter. */
const POSTGRESQL: readonly Panel[] = [
  perMember('Commits', rate('pg_stat_database_xact_commit'), 'ops'),
  perMember('Rollbacks', rate('pg_stat_database_xact_rollback'), 'ops'),
  {
    title: 'Connections, share of max_connections',
    expr: `sum by (name) (pg_stat_database_numbackends${IN}) / max by (name) (pg_settings_max_connections${IN})`,
    legend: NAME,
    unit: 'percentunit',
  },
  { title: 'Sessions by state', expr: `sum by (state) (pg_stat_activity_count${IN})`, legend: '{{state}}' },
  {
    title: 'Longest transaction',
    expr: `max by (name) (pg_stat_activity_max_tx_duration${IN})`,
    legend: NAME,
    unit: 's',
  },
  { title: 'Locks', expr: `sum by (mode) (pg_locks_count${IN})`, legend: '{{mode}}' },
  perMember('Blocks read from outside shared buffers', rate('pg_stat_database_blks_read'), 'ops'),
  perMember('Temporary files', rate('pg_stat_database_temp_bytes'), 'Bps'),
  perMember('Deadlocks', rate('pg_stat_database_deadlocks'), 'ops'),
  {
    title: 'Database size',
    expr: `max by (datname) (pg_database_size_bytes${IN})`,
    legend: '{{datname}}',
    unit: 'bytes',
  },
];

/** By file name. */
export function dashboards(hasExporter: boolean): Readonly<Record<string, unknown>> {
  return {
    'kornak-cluster.json': dashboard('kornak-cluster', 'Kornak: cluster', CLUSTER),
    'kornak-backups.json': dashboard('kornak-backups', 'Kornak: backups', BACKUPS),
    'kornak-clients.json': dashboard('kornak-clients', 'Kornak: client access', CLIENTS),
    ...(hasExporter && { 'kornak-postgresql.json': dashboard('kornak-postgresql', 'Kornak: PostgreSQL', POSTGRESQL) }),
  };
}

function dashboard(uid: string, title: string, panels: readonly Panel[]): unknown {
  const scopes = 'label_values(up{job="kornak"}, scope)';
  return {
    uid,
    title,
    tags: ['kornak'],
    schemaVersion: 39,
    refresh: '30s',
    time: { from: 'now-6h', to: 'now' },
    templating: {
      list: [
        { type: 'datasource', name: 'datasource', label: 'Data source', query: 'prometheus' },
        { type: 'query', name: 'scope', label: 'Cluster', datasource: DATASOURCE, query: scopes, refresh: 1 },
      ],
    },
    panels: placed(panels),
  };
}

/** Fills the grid row by row. */
function placed(panels: readonly Panel[]): readonly unknown[] {
  let x = 0;
  let y = 0;
  return panels.map(({ title, expr, legend, unit = 'none' }, index) => {
    const isStat = legend === undefined;
    const gridPos = { x, y, ...(isStat ? STAT : GRAPH) };
    x = (x + gridPos.w) % GRID_WIDTH;
    if (x === 0) y += gridPos.h;
    return {
      id: index + 1,
      type: isStat ? 'stat' : 'timeseries',
      title,
      gridPos,
      datasource: DATASOURCE,
      fieldConfig: { defaults: { unit, ...(isStat && { color: NEUTRAL }) }, overrides: [] },
      targets: [{ refId: 'A', datasource: DATASOURCE, expr, legendFormat: legend, instant: isStat, range: !isStat }],
    };
  });
}
