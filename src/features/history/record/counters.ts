// What a member reports for the charts. It takes no lock.
import { orAfter } from '../../../client/time-limits.ts';
import { deviceOf } from '../../../system/block-device.ts';
import type { FeatureContext, FeatureMetric, LocalMember } from '../../feature.ts';
import { diskFacts } from '../../health/facts/disks.ts';
import { PERIODIC_SQL, selectRow } from '../../query.ts';
import { fromDisk } from '../../health/facts/from-disk.ts';
import { hostCounters } from './host-counters.ts';
import type { ActivityCounters, Counters } from '../counters-schema.ts';

const SQL_MS = 3_000;
/** Requests within this time share one query. */
const SHARED_MS = 1_000;
const DISKS_MS = 60_000;

/** Never rejects. The machine's counters matter most when PostgreSQL is too slow to answer, so they do not depend on it. */
export type CounterReader = () => Promise<Counters>;

export function sharedCounters(context: Pick<FeatureContext, 'member' | 'metricsOf'>): CounterReader {
  const { member } = context;
  if (member === undefined) return () => Promise.resolve({});
  const disks = keptFor(DISKS_MS, () => diskFacts(member.config()));
  // A disk that stalls is missing from the facts, and must stay in the charts.
  const devices = new Set<string>();
  const findDevices = keptFor(DISKS_MS, async () => {
    for (const { path, uses } of await disks()) {
      if (uses.every((use) => use === 'state' || use === 'log')) continue;
      const device = await fromDisk(`device of ${path}`, () => deviceOf(path));
      if (device !== undefined) devices.add(device);
    }
  });
  return keptFor(SHARED_MS, async () => {
    void findDevices();
    const own = { ...hostCounters([...devices]), ...probeCounters(context.metricsOf('probe')) };
    return {
      ...own,
      ...(await orAfter(
        activityCounters(member, disks).catch(() => undefined),
        SQL_MS,
        undefined,
      )),
    };
  });
}

function probeCounters(metrics: readonly FeatureMetric[]): Counters {
  const [commits, seconds] = ['successes_total', 'latency_seconds'].map(
    (suffix) => metrics.find(({ name }) => name === `kornak_probe_commit_${suffix}`)?.samples[0]?.value,
  );
  return { probe_commits: commits, probe_commit_ms: seconds && seconds * 1000 };
}

function keptFor<T>(ageMaxMs: number, read: () => T): () => T {
  let last: { readonly atMs: number; readonly value: T } | undefined;
  return () => {
    if (last === undefined || performance.now() - last.atMs > ageMaxMs)
      last = { atMs: performance.now(), value: read() };
    return last.value;
  };
}

/** Calls the functions behind the statistics views, which spares each new connection the planning of those views. */
function countersSql(serverVersion: number): string {
  const written = serverVersion >= 170_000 ? 'checkpointer_buffers_written' : 'bgwriter_buf_written_checkpoints';
  return `
    select sum(pg_stat_get_db_xact_commit(oid) + pg_stat_get_db_xact_rollback(oid)) as transactions,
      sum(pg_stat_get_db_blocks_hit(oid)) as blocks_hit, sum(pg_stat_get_db_blocks_fetched(oid)) as blocks_fetched,
      pg_stat_get_${written}() * current_setting('block_size')::int as checkpoint_bytes,
      (select coalesce(json_object_agg(a.application_name, date_part('epoch', flush_lag) * 1000), '{}')
        from pg_stat_get_wal_senders() s, pg_stat_get_activity(s.pid) a
        where sync_state in ('sync', 'quorum') and flush_lag is not null) as standby_flush_ms,
      (select coalesce(json_object_agg(a.application_name, pg_current_wal_lsn() - replay_lsn), '{}')
        from pg_stat_get_wal_senders() s, pg_stat_get_activity(s.pid) a
        where replay_lsn is not null and not pg_is_in_recovery()) as standby_lag_bytes,
      case when not pg_is_in_recovery() then pg_current_wal_lsn() - '0/0' end as wal_position,
      pg_conf_load_time() as settings_loaded_at,
      array(select case when state <> 'active' then null when wait_event = 'SyncRep' then wait_event else coalesce(wait_event_type, 'CPU') end
        from pg_stat_get_activity(null) where backend_type = 'client backend' and pid <> pg_backend_pid()) as sessions
    from pg_database`;
}

type Row = Omit<ActivityCounters, 'connections'> & { readonly sessions: readonly (string | null)[] };

export async function activityCounters(
  member: LocalMember,
  readDisks = () => diskFacts(member.config()),
): Promise<ActivityCounters> {
  const [{ sessions, ...counters }, disks] = await Promise.all([
    member.sql({ ...PERIODIC_SQL, task: "the load history's reading of counters" }, async (query) => {
      const [version] = await query('show server_version_num');
      return selectRow<Row>(query, countersSql(Number(version?.['server_version_num'])));
    }),
    readDisks(),
  ]);
  const waits: Record<string, number> = {};
  for (const wait of sessions) if (wait !== null) waits[wait] = (waits[wait] ?? 0) + 1;
  const used = disks
    .filter((disk) => disk.total_bytes > 0)
    .map((disk) => 100 - (100 * disk.free_bytes) / disk.total_bytes);
  return {
    ...counters,
    connections: sessions.length,
    waits,
    ...(used.length > 0 && { disk_used_percent: Math.max(...used) }),
  };
}
