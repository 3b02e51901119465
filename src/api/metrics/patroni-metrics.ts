// The metrics that dashboards and alert rules made for Patroni look for: names, types and order are the contract's.
import type { StandbyStatus } from '../../core/model/local-postgres.ts';
import { failoverPriority } from '../../core/model/tags.ts';
import type { Situation } from '../status/situation.ts';
import { type Metric, metricsOf } from './exposition.ts';

const gauge = metricsOf<Situation>('patroni', 'gauge');
const counter = metricsOf<Situation>('patroni', 'counter');

/** In the order of their numbers. */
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

export const PATRONI_METRICS: readonly Metric<Situation>[] = [
  gauge('version', 'Version of Patroni whose contract is kept, two digits a part.', ({ observation }) =>
    observation.self.version
      .split('.')
      .map((part) => part.padStart(2, '0'))
      .join(''),
  ),
  gauge('postgres_running', '1 while PostgreSQL runs and answers.', ({ state }) => state === 'running'),
  gauge('postmaster_start_time', 'When PostgreSQL started, in epoch seconds.', ({ sql }) => epochS(sql?.startedAt)),
  gauge('primary', '1 on a primary.', ({ role }) => role === 'primary'),
  counter('xlog_location', 'How far a primary has flushed WAL.', ({ sql }) =>
    sql?.kind === 'primary' ? sql.flushLsn : 0,
  ),
  gauge('standby_leader', '1 on the leader of a standby cluster.', ({ role }) => role === 'standby_leader'),
  gauge('replica', '1 on a replica.', ({ role }) => role === 'replica'),
  gauge('sync_standby', '1 on a synchronous standby.', ({ syncStandby }) => syncStandby === 'sync_standby'),
  gauge('quorum_standby', '1 on a standby of the quorum.', ({ syncStandby }) => syncStandby === 'quorum_standby'),
  counter('xlog_received_location', 'How far a standby has received WAL.', (it) => standby(it)?.receivedLsn ?? 0),
  counter('xlog_replayed_location', 'How far a standby has replayed WAL.', (it) => standby(it)?.replayedLsn ?? 0),
  gauge('xlog_replayed_timestamp', 'The last replayed commit, in epoch seconds.', (it) =>
    epochS(standby(it)?.replayedAt),
  ),
  gauge('xlog_paused', '1 while replay is paused.', (it) => standby(it)?.replayPaused === true),
  gauge('postgres_streaming', '1 while it streams.', (it) => it.sql && it.replicationState === 'streaming'),
  gauge(
    'postgres_in_archive_recovery',
    '1 while it takes WAL from the archive.',
    (it) => it.sql && it.replicationState === 'in archive recovery',
  ),
  gauge('postgres_server_version', 'As in server_version_num.', ({ sql }) => sql?.serverVersion ?? 0),
  gauge('cluster_unlocked', '1 while no leader is known.', ({ view }) => view?.leader === undefined),
  gauge('failsafe_mode_is_active', '1 while promises carry the lead without the store.', (it) => it.isFailsafe),
  gauge('failsafe_mode_enabled', '1 where failsafe_mode is set.', ({ config }) => config.failsafeMode),
  gauge('failsafe_member', '1 where /failsafe names this member.', ({ lastView, observation }) =>
    Object.hasOwn(lastView?.failsafe.value ?? {}, observation.self.name),
  ),
  gauge('postgres_timeline', 'Timeline of PostgreSQL.', ({ sql }) => sql?.timeline ?? 0),
  gauge('dcs_last_seen', 'When the store last answered, in epoch seconds.', (it) => it.storeSeenAtS),
  gauge('pending_restart', '1 while parameters wait for a restart.', ({ member }) => member?.pendingRestart === true),
  gauge('is_paused', '1 in maintenance mode.', ({ isPaused }) => isPaused),
  {
    ...gauge('postgres_state', 'State of PostgreSQL; -1 unknown.', (it) => Object.values(STATES).indexOf(it.state)),
    comment: `Values: ${Object.keys(STATES)
      .map((name, index) => `${index}=${name}`)
      .join(', ')}`,
  },
  gauge('failover_priority', 'By the tags; 0 never leads.', (it) => failoverPriority(it.observation.self.tags)),
];

function standby({ sql }: Situation): StandbyStatus | undefined {
  return sql?.kind === 'standby' ? sql : undefined;
}

function epochS(at: string | null | undefined): number {
  return Date.parse(at ?? '') / 1000 || 0;
}
