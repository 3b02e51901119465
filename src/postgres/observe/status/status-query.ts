// These queries call the functions behind the statistics views. A view needs a lock, and so fails while the lock table is full.
// So does a catalog lookup that the session has not cached yet.

/** The OID of pg_database. */
const DATABASES = 1262;

/** Whole rows, because each version has more columns than the one before. */
const SLOTS = `(SELECT coalesce(json_agg(row_to_json(r) ORDER BY slot_name), '[]')
  FROM (SELECT *, age(catalog_xmin) AS catalog_xmin_age,
      (pg_identify_object_as_address(${DATABASES}, datoid, 0)).object_names[1] AS database
    FROM pg_get_replication_slots()) r WHERE NOT temporary)`;

/** A connection's slot is matched by pid, because a name does not identify a standby. */
const SENDERS = `(SELECT coalesce(json_agg(json_build_object(
    'pid', s.pid, 'name', a.application_name, 'user', pg_get_userbyid(a.usesysid), 'clientAddress', host(a.client_addr),
    'state', s.state, 'sentLsn', s.sent_lsn::text,
    'clientPort', a.client_port, 'syncState', s.sync_state, 'syncPriority', s.sync_priority, 'writeLsn', s.write_lsn::text,
    'flushLsn', s.flush_lsn::text, 'replayLsn', s.replay_lsn::text, 'slot', p.slot_name) ORDER BY a.application_name, s.pid), '[]')
  FROM pg_stat_get_wal_senders() s JOIN pg_stat_get_activity(NULL) a ON a.pid = s.pid
  LEFT JOIN pg_get_replication_slots() p ON p.active_pid = s.pid AND p.slot_type = 'physical'
  WHERE s.pid <> pg_backend_pid())`;

const RECEIVER = `(SELECT json_build_object('status', status, 'host', sender_host, 'port', sender_port,
    'slot', slot_name, 'timeline', received_tli, 'latestEndLsn', latest_end_lsn::text,
    'lastMessageAgeMs', (1000 * extract(epoch FROM clock_timestamp() - last_msg_receipt_time))::float8)
  FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL)`;

const ACTIVITY = `(SELECT coalesce(json_agg(json_build_object('kind', backend_type, 'pid', pid, 'waitsFor', wait_event)), '[]')
  FROM pg_stat_get_activity(NULL) WHERE backend_type IN ('checkpointer', 'startup'))`;

/**
 * Reads the whole status in one query, so that it describes one moment. A promotion can happen meanwhile, so the role
 * is read once, and the standby functions also work on a server that was just promoted. The timeline comes from the
 * current WAL file, because pg_control lags.
 *
 * Each position is read after the fact that qualifies it: the received position after the receiver's state, the
 * replayed position after the startup process's wait event, and the flushed position after the walsenders' sync state.
 */
export const STATUS_QUERY = `WITH role AS MATERIALIZED (SELECT pg_is_in_recovery() AS standby)
SELECT json_build_object(
  'standby', standby,
  'version', current_setting('server_version_num')::int,
  'port', current_setting('port')::int,
  'startedAt', pg_postmaster_start_time(),
  'loadedAt', extract(epoch FROM pg_conf_load_time())::text,
  'syncNames', current_setting('synchronous_standby_names'),
  'syncCommit', current_setting('synchronous_commit'),
  'fullPageWrites', current_setting('full_page_writes')::boolean,
  'segmentBytes', pg_size_bytes(current_setting('wal_segment_size')),
  'conninfo', current_setting('primary_conninfo', true),
  'restoreCommand', current_setting('restore_command', true),
  'syncsSlots', current_setting('sync_replication_slots', true)::boolean,
  'standbySlots', current_setting('synchronized_standby_slots', true),
  'walFile', CASE WHEN NOT standby THEN pg_walfile_name(pg_current_wal_insert_lsn()) END,
  'activity', ${ACTIVITY},
  'receiver', ${RECEIVER},
  'receivedLsn', CASE WHEN standby THEN pg_last_wal_receive_lsn()::text END,
  'replayedLsn', CASE WHEN standby THEN pg_last_wal_replay_lsn()::text END,
  'replayedAt', CASE WHEN standby THEN pg_last_xact_replay_timestamp() END,
  'isPaused', CASE WHEN standby THEN pg_is_wal_replay_paused() END,
  'senders', ${SENDERS},
  'flushLsn', CASE WHEN NOT standby THEN pg_current_wal_flush_lsn()::text END,
  'slots', ${SLOTS}
)::text AS status FROM role`;

// The proofs of a reload run seldom. They use only functions, operators and casts that STATUS_QUERY keeps in the cache.

export const CHECKPOINTER_QUERY = `SELECT wait_event AS "waitsFor" FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'`;

export const WALSENDERS_QUERY = `SELECT s.pid, a.wait_event AS "waitsFor", s.sent_lsn::text AS "sent"
  FROM pg_stat_get_wal_senders() s JOIN pg_stat_get_activity(NULL) a ON a.pid = s.pid`;
