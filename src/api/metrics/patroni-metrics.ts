// The metrics that Patroni dashboards and alerts use. Names, types and order match Patroni.
import type { StandbyStatus } from '../../core/model/local-postgres.ts';
import { failoverPriority } from '../../core/model/tags.ts';
import type { Situation } from '../status/situation.ts';
import { type Metric, metricsOf } from './exposition.ts';

interface Facts extends Situation {
  /** Of the certificate that the REST API serves. */
  readonly certificateExpiryS?: number | undefined;
}

const gauge = metricsOf<Facts>('patroni', 'gauge');
const counter = metricsOf<Facts>('patroni', 'counter');

/** The position of each state is its metric value. */
const STATES = {
  initdb: 'initializing new cluster',
  initdb_failed: 'initdb failed',
  custom_bootstrap: 'running custom bootstrap script',
  custom_bootstrap_failed: 'custom bootstrap failed',
  creating_replica: 'creating replica',
  running: 'running',
  starting: 'starting',
  bootstrap_starting: 'starting after custom bootstrap',
  start_failed: 'start failed',
  restarting: 'restarting',
  restart_failed: 'restart failed',
  stopping: 'stopping',
  stopped: 'stopped',
  stop_failed: 'stop failed',
  crashed: 'crashed',
};

export const PATRONI_METRICS: readonly Metric<Facts>[] = [
  gauge('version', 'Compatible Patroni version, with two digits for each part.', ({ observation }) =>
    observation.self.version
      .split('.')
      .map((part) => part.padStart(2, '0'))
      .join(''),
  ),
  gauge('postgres_running', '1 if PostgreSQL is running and answers queries.', ({ state }) => state === 'running'),
  gauge('postmaster_start_time', 'When PostgreSQL started, in epoch seconds.', ({ sql }) => epochS(sql?.startedAt)),
  gauge('primary', '1 on a primary.', ({ role }) => role === 'primary'),
  counter('xlog_location', 'Flushed WAL position of a primary.', ({ sql }) =>
    sql?.kind === 'primary' ? sql.flushLsn : 0,
  ),
  gauge('standby_leader', '1 on the leader of a standby cluster.', ({ role }) => role === 'standby_leader'),
  gauge('replica', '1 on a replica.', ({ role }) => role === 'replica'),
  gauge('sync_standby', '1 on a synchronous standby.', ({ syncStandby }) => syncStandby === 'sync_standby'),
  gauge('quorum_standby', '1 on a quorum standby.', ({ syncStandby }) => syncStandby === 'quorum_standby'),
  counter('xlog_received_location', 'Received WAL position of a standby.', (it) => standby(it)?.receivedLsn ?? 0),
  counter('xlog_replayed_location', 'Replayed WAL position of a standby.', (it) => standby(it)?.replayedLsn ?? 0),
  gauge('xlog_replayed_timestamp', 'Commit time of the last replayed transaction, in epoch seconds.', (it) =>
    epochS(standby(it)?.replayedAt),
  ),
  gauge('xlog_paused', '1 while replay is paused.', (it) => standby(it)?.replayPaused === true),
  gauge(
    'postgres_streaming',
    '1 if PostgreSQL is streaming WAL.',
    (it) => it.sql && it.replicationState === 'streaming',
  ),
  gauge(
    'postgres_in_archive_recovery',
    '1 if PostgreSQL is restoring WAL from the archive.',
    (it) => it.sql && it.replicationState === 'in archive recovery',
  ),
  gauge(
    'postgres_server_version',
    'PostgreSQL version, as in server_version_num.',
    ({ sql }) => sql?.serverVersion ?? 0,
  ),
  gauge('cluster_unlocked', '1 while no leader is known.', ({ view }) => view?.leader === undefined),
  gauge(
    'failsafe_mode_is_active',
    '1 while failsafe mode keeps the primary running without etcd.',
    (it) => it.isFailsafe,
  ),
  gauge('failsafe_mode_enabled', '1 if failsafe_mode is enabled.', ({ config }) => config.failsafeMode),
  gauge('failsafe_member', '1 if the failsafe key lists this member.', ({ lastView, observation }) =>
    Object.hasOwn(lastView?.failsafe.value ?? {}, observation.self.name),
  ),
  gauge('postgres_timeline', 'Timeline of PostgreSQL.', ({ sql }) => sql?.timeline ?? 0),
  gauge('dcs_last_seen', 'When etcd last answered, in epoch seconds.', (it) => it.storeSeenAtS),
  gauge(
    'pending_restart',
    '1 if changed parameters require a restart.',
    ({ member }) => member?.pendingRestart === true,
  ),
  gauge('is_paused', '1 in maintenance mode.', ({ isPaused }) => isPaused),
  {
    ...gauge('postgres_state', 'State of PostgreSQL; -1 unknown.', (it) => Object.values(STATES).indexOf(it.state)),
    comment: `Values: ${Object.keys(STATES)
      .map((name, index) => `${index}=${name}`)
      .join(', ')}`,
  },
  gauge('failover_priority', 'Failover priority from the tags; 0 means never promoted.', (it) =>
    failoverPriority(it.observation.self.tags),
  ),
  gauge(
    'restapi_certificate_expiry',
    "When the REST API's certificate expires, in epoch seconds. Only with TLS.",
    (it) => it.certificateExpiryS,
  ),
];

function standby({ sql }: Situation): StandbyStatus | undefined {
  return sql?.kind === 'standby' ? sql : undefined;
}

function epochS(at: string | null | undefined): number {
  return Date.parse(at ?? '') / 1000 || 0;
}
