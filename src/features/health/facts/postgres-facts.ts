// Queries about replication and WAL. They read only shared memory and pg_wal, so their cost does not grow with the number of tables.
import type { Query } from '../../feature.ts';
import { HAS_IMPORTS } from '../../import/record-table.ts';
import { jsonRows, selectRow } from '../../query.ts';
import type { PostgresFacts } from './member-facts.ts';

/** The end of this server's WAL, on a primary or a standby. */
export const WAL_END = `(case when pg_is_in_recovery() then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
  else pg_current_wal_lsn() end)`;

function bytesBehind(lsn: string): string {
  return `case when ${lsn} is not null then greatest(${WAL_END} - ${lsn}, 0) end`;
}

export function seconds(interval: string): string {
  return `round(extract(epoch from ${interval})::numeric, 3)`;
}

export const REPLICATION = `
  select application_name as name, host(client_addr) as client_addr, state, sync_state, sync_priority,
    ${bytesBehind('write_lsn')} as write_lag_bytes,
    ${bytesBehind('flush_lsn')} as flush_lag_bytes,
    ${bytesBehind('replay_lsn')} as replay_lag_bytes,
    ${seconds('write_lag')} as write_lag_seconds,
    ${seconds('flush_lag')} as flush_lag_seconds,
    ${seconds('replay_lag')} as replay_lag_seconds
  from pg_stat_replication where pid <> pg_backend_pid() order by application_name`;

const LISTED_SENDERS = `
  select application_name as name, pid, host(client_addr) as client_addr, slot_name as slot
  from pg_stat_replication left join pg_replication_slots on active_pid = pid
  where sync_priority > 0 and state = 'streaming' order by pid`;

export const RECEIVER = `
  select status, sender_host, sender_port, slot_name,
    ${bytesBehind('pg_last_wal_replay_lsn()')} as unreplayed_bytes,
    ${seconds('clock_timestamp() - last_msg_receipt_time')} as last_message_seconds
  from pg_stat_wal_receiver`;

/** `wal_status` is read from JSON because PostgreSQL 12 has no such column. */
export const SLOTS = `
  select slot_name as name, slot_type as type, plugin, database, active as is_active, temporary as is_temporary,
    to_json(s) ->> 'wal_status' as wal_status,
    ${bytesBehind('restart_lsn')} as retained_bytes,
    greatest(age(s.xmin), age(catalog_xmin)) as xmin_age
  from pg_replication_slots s order by retained_bytes desc nulls last, slot_name`;

/** A standby that does not archive may have .ready files too, so they count only if archiving is enabled. */
export const ARCHIVER = `
  select is_enabled,
    files > 0 and coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false) as is_failing,
    files as waiting_files, ${seconds('clock_timestamp() - oldest')} as oldest_waiting_seconds,
    archived_count, failed_count, last_archived_wal, last_archived_time as last_archived_at,
    last_failed_wal, last_failed_time as last_failed_at
  from pg_stat_archiver,
    (select current_setting('archive_mode') = 'always'
      or (current_setting('archive_mode') = 'on' and not pg_is_in_recovery()) as is_enabled) mode,
    lateral (select count(*) as files, min(modification) as oldest
      from pg_ls_archive_statusdir() where is_enabled and name like '%.ready') waiting`;

/** Counts the names, because pg_ls_waldir would call stat for each file. */
const WAL = `
  select pg_size_bytes(current_setting('max_wal_size')) as max_bytes, segment_bytes,
    pg_size_bytes(current_setting('min_wal_size')) as min_bytes,
    segment_bytes * (select count(*) from pg_ls_dir('pg_wal') name where length(name) = 24) as size_bytes
  from pg_size_bytes(current_setting('wal_segment_size')) segment_bytes`;

const FACTS = `
  select current_setting('server_version_num')::int as version,
    pg_is_in_recovery() as is_in_recovery,
    case when pg_is_in_recovery() then pg_is_wal_replay_paused() else false end as is_replay_paused,
    not pg_is_in_recovery() and ${HAS_IMPORTS} as has_imports,
    current_setting('temp_file_limit') <> '-1' as has_temp_file_limit,
    ${jsonRows(REPLICATION)} as replication,
    ${jsonRows(LISTED_SENDERS)} as listed_senders,
    ${jsonRows(RECEIVER)} -> 0 as receiver,
    ${jsonRows(SLOTS)} as slots,
    ${jsonRows(ARCHIVER)} -> 0 as archiver,
    ${jsonRows(WAL)} -> 0 as wal,
    (select coalesce(json_object_agg(name, current_setting(name)), '{}')
      from unnest(array['ssl_cert_file', 'ssl_ca_file']) name
      where current_setting('ssl')::bool and current_setting(name) <> '') as tls_files`;

/** One round trip. */
export function postgresFacts(query: Query): Promise<PostgresFacts> {
  return selectRow<PostgresFacts>(query, FACTS);
}
