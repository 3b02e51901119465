// Reads once in each slice what the samples of sessions cannot show: the server's counters, its connections and its oldest snapshot.
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import { increase } from '../charts.ts';
import type { Counters } from '../counters-schema.ts';
import { type ClientName, clientKey, type Count, type Counts } from '../details.ts';
import type { Series } from '../model.ts';
import { added, sum } from '../series.ts';
import type { Snapshot, Usage } from '../usage.ts';
import { WORKING_SESSIONS, type WorkingSessions, type WorkReading } from './application-work.ts';
import { serverTicks, stolenTicks } from './host-counters.ts';
import { CLIENT } from './sessions.ts';

interface Row {
  readonly totals: Totals;
  readonly clients: readonly (ClientName & { readonly sessions: number })[];
  readonly working: readonly WorkingSessions[];
  readonly allowed: number;
  readonly pids: readonly number[];
  readonly lags: Series;
  readonly snapshot: Snapshot | null;
}
type Totals = Readonly<Partial<Record<Count, number | null | undefined>>>;

const LOGINS_SINCE = 140_000;
const CHECKPOINTER_SINCE = 170_000;
const FULL_SHARE = 0.95;
/** The CPU time of more processes is not read. */
const PIDS_MAX = 1_000;

/** A session comes before a standby or a slot that is as old. Vacuum holds back no other vacuum. */
const SNAPSHOT = `
  select holder, pid, round(date_part('epoch', now() - since)) as seconds, age(id) as age from (
    select coalesce(nullif(application_name, ''), pg_get_userbyid(usesysid)) as holder, pid, xact_start as since,
      unnest(array[backend_xid, backend_xmin]) as id from activity
      where backend_type = 'client backend' and xact_start < now() - interval '5s' and query !~* '^ *vacuum'
    union all select 'a prepared transaction', null, prepared, transaction from pg_prepared_xact() where prepared < now() - interval '5s'
    union all select 'the standby ' || application_name, null, null, backend_xmin from activity where backend_type = 'walsender'
    union all select 'the slot ' || slot_name, null, null, s.xmin from pg_get_replication_slots() s) holders
  where id is not null and (since is not null or age(id) > 10000) order by age desc, since limit 1`;

/** The client probe logs in and commits all the time, so its database is left out. */
function workloadSql(version: number): string {
  const logins = version >= LOGINS_SINCE ? 'sum(pg_stat_get_db_sessions(oid))' : '0';
  const checkpoints = version >= CHECKPOINTER_SINCE ? 'checkpointer_num_requested' : 'bgwriter_requested_checkpoints';
  return `
    with activity as materialized (
      select pid, datid, usesysid, application_name, backend_type, xact_start, backend_xid, backend_xmin, query, state, state_change
      from pg_stat_get_activity(null))
    select (select to_json(t) from (
        select sum(pg_stat_get_db_xact_commit(oid) + pg_stat_get_db_xact_rollback(oid)) as transactions,
          sum(pg_stat_get_db_xact_rollback(oid)) as rollbacks,
          sum(pg_stat_get_db_temp_bytes(oid)) as temp_bytes, ${logins} as logins, pg_stat_get_${checkpoints}() as checkpoints
        from pg_database where datname <> '${PROBE_NAME}') t) as totals,
      (select coalesce(json_agg(c), '[]') from (
        select ${CLIENT}, datname as database, count(*) as sessions from activity join pg_database d on d.oid = datid
        where backend_type = 'client backend' group by 1, 2, 3) c) as clients,
      (select coalesce(json_agg(w), '[]') from (${WORKING_SESSIONS}) w) as working,
      current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0) as allowed,
      array(select pid from activity) as pids,
      (select coalesce(json_object_agg(application_name, date_part('epoch', replay_lag)), '{}')
        from pg_stat_get_wal_senders() s join activity using (pid) where replay_lag > interval '1s' and replay_lsn < sent_lsn) as lags,
      (select to_json(s) from (${SNAPSHOT}) s) as snapshot`;
}

export class WorkloadCounter {
  #last: { readonly atMs: number; readonly totals: Totals; readonly working: Row['working'] } | undefined;

  /** What has happened since the last reading. `counters` are those that the charts have just read. */
  async read(
    query: Query,
    version: number,
    counters: Counters,
  ): Promise<Partial<Usage> & { readonly work?: WorkReading }> {
    const row = await selectRow<Row>(query, workloadSql(version));
    const last = this.#last;
    const atMs = performance.now();
    const totals = { ...row.totals, ...totalsOf(counters, row.pids) };
    this.#last = { atMs, totals, working: row.working };
    const snapshot = row.snapshot ?? undefined;
    const grown = last === undefined || atMs - last.atMs > MINUTE_MS ? {} : growthOf(last.totals, totals);
    // After a restart or a reset of the statistics, the time would count without its transactions.
    if (last === undefined || grown.transactions === undefined) return { snapshot };
    const ms = atMs - last.atMs;
    const isFull = sum(row.clients.map(({ sessions }) => sessions)) >= FULL_SHARE * row.allowed;
    const details = {
      counts: { ...grown, ms, full_ms: isFull ? ms : 0 },
      connected: added(row.clients.map((client) => ({ [clientKey(client)]: client.sessions * ms }))),
      lags: added(Object.entries(row.lags).map(([name, seconds]) => ({ [name]: (seconds * ms) / 1_000 }))),
    };
    return { snapshot, details, work: { sessions: row.working, earlier: last.working, ms } };
  }
}

function totalsOf({ disks = [], ...counters }: Counters, pids: readonly number[]): Totals {
  return {
    read_blocks: (counters.blocks_fetched ?? Number.NaN) - (counters.blocks_hit ?? Number.NaN),
    wal_bytes: counters.wal_position,
    cpu: counters.cpu_ticks,
    cpu_busy: counters.cpu_busy_ticks,
    cpu_stolen: stolenTicks(),
    cpu_postgres: pids.length > PIDS_MAX ? undefined : serverTicks(pids),
    // The disks are found only after the first reading.
    disk_requests: disks.length === 0 ? undefined : sum(disks.map(({ requests }) => requests)),
    disk_ms: disks.length === 0 ? undefined : sum(disks.map((disk) => disk.request_ms)),
  };
}

/** The machine's CPU time counts only together with PostgreSQL's, because the rest is taken for that of other programs. */
function growthOf(before: Totals, now: Totals): Counts {
  const grown = (Object.keys(now) as Count[])
    .map((name) => [name, increase(before[name] ?? undefined, now[name] ?? undefined)] as const)
    .filter(([, value]) => Number.isFinite(value));
  const hasCpu = grown.some(([name]) => name === 'cpu_postgres');
  return Object.fromEntries(grown.filter(([name]) => hasCpu || !name.startsWith('cpu')));
}
