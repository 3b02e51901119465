// KN8xxx: bootstrap, replication and repair.
import { defineError } from './problem.ts';

export const REPLICATION_ERRORS = {
  // Bootstrap
  clusterHasLeader: defineError({
    code: 'KN8001',
    message: 'the cluster already exists, and {leader} is its leader',
    hint: 'start the agent with an empty data directory to join as a replica',
  }),
  clusterExists: defineError({
    code: 'KN8002',
    message: 'the cluster already exists with system identifier {systemId}',
    hint: 'if its data is permanently lost, run "kornakctl remove {scope}" first',
  }),
  bootstrapInProgress: defineError({
    code: 'KN8003',
    message: '{member} is already initializing the cluster',
    hint: 'wait for it to finish; this member then joins as a replica',
  }),
  dataDirectoryNotEmpty: defineError({
    code: 'KN8004',
    message: 'the data directory is not empty and contains no PostgreSQL cluster: {detail}',
    hint: 'check postgresql.data_dir; once the cluster has a leader, "kornakctl reinit CLUSTER MEMBER" moves the files aside',
  }),
  dataDirectoryHasCluster: defineError({
    code: 'KN8005',
    message: 'the data directory already contains a PostgreSQL cluster',
    hint: 'the agent starts existing data without a bootstrap; to start over, use an empty data directory',
  }),
  dataDirectoryUnreadable: defineError({
    code: 'KN8006',
    message: 'cannot read the data directory: {detail}',
    hint: 'check the disk, and that the directory belongs to the agent\'s user; "kornakctl reinit CLUSTER MEMBER" replaces it from the leader',
  }),
  bootstrapFailed: defineError({
    code: 'KN8007',
    message: 'bootstrap failed',
    hint: "the agent's log has the cause; any partial data is kept next to the data directory",
  }),
  bootstrapNeedsWatchdog: defineError({
    code: 'KN8008',
    message: 'cannot initialize the cluster: the watchdog is required and cannot be used: {detail}',
    hint: 'fix the watchdog device, or set watchdog.mode to automatic',
  }),
  cannotMoveAside: defineError({
    code: 'KN8009',
    message: 'cannot move aside the data of an unfinished {work}: {detail}',
    hint: 'fix the cause, or move the contents of the data directory elsewhere yourself',
  }),
  systemIdMismatch: defineError({
    code: 'KN8010',
    message:
      'system ID mismatch: the data directory belongs to another cluster; its system identifier is {local}, but cluster {scope} has {expected}',
    hint:
      'if the cluster is right, move this data directory aside or correct scope; if etcd still describes an earlier cluster, ' +
      'keep the data, and follow "System ID mismatch" in docs/troubleshoot/repairing-a-replica.md',
  }),
  leaderHasNoData: defineError({
    code: 'KN8011',
    message: 'the leader has no usable data: its data directory is {state}',
    hint: 'check that the data volume is mounted and that postgresql.data_dir is correct',
  }),
  restoreWouldLoseCommits: defineError({
    code: 'KN8012',
    message:
      'not restoring from a backup, which may lack commits: the data directory is empty, but /sync lists this member',
    hint: 'start another member that has data; this member is cloned once the cluster has a leader',
  }),

  // Standby clusters and existing servers
  noRemoteSource: defineError({
    code: 'KN8101',
    message: 'standby_cluster has no host to copy from',
    hint: 'set standby_cluster.host, or list a no_leader method in standby_cluster.create_replica_methods',
  }),
  remoteCloneFailed: defineError({
    code: 'KN8102',
    message: 'could not clone the remote cluster; another member may try',
    hint: "the agent's log has the cause; check standby_cluster.host, the replication credentials and the remote pg_hba.conf",
  }),
  takeoverWrongScope: defineError({
    code: 'KN8103',
    message: 'not taking over the running PostgreSQL: {scope} is another cluster in etcd',
    hint: 'correct scope; PostgreSQL was left running',
  }),
  takeoverOfPrimary: defineError({
    code: 'KN8104',
    message: 'not taking over the running PostgreSQL: it is a primary, and standby_cluster is configured',
    hint: 'remove standby_cluster from the configuration; PostgreSQL was left running',
  }),
  takeoverNeedsWatchdog: defineError({
    code: 'KN8105',
    message: 'not taking over the running PostgreSQL: the watchdog is required and cannot be used: {detail}',
    hint: 'fix the watchdog device, or set watchdog.mode to automatic; PostgreSQL was left running',
  }),
  takeoverOfStandby: defineError({
    code: 'KN8106',
    message: 'not taking over the running PostgreSQL: it is a standby, and the cluster does not exist in etcd',
    hint: 'start the agent of its primary first; PostgreSQL was left running',
  }),
  takeoverRenamesStandby: defineError({
    code: 'KN8107',
    message:
      'not taking over this standby: it would connect as "{newName}" instead of "{oldName}", and commits wait for the old name (synchronous_standby_names on the primary is {setting})',
    hint: 'run "kornakctl edit-config --set synchronous_mode=true", or add "{newName}" to that setting; then start this agent again; PostgreSQL was left as it was',
  }),
  takeoverRenamesRemoteStandby: defineError({
    code: 'KN8108',
    message:
      'not taking over this standby: it would connect as "{newName}" instead of "{oldName}", and commits in the remote cluster wait for the old name (synchronous_standby_names there is {setting})',
    hint: 'set standby_cluster.application_name to the old name, or add "{newName}" to that setting, in double quotes, or remove the old name; then start this agent again; PostgreSQL was left as it was',
  }),

  // Crashes, failed starts and storage
  primaryCrashed: defineError({
    code: 'KN8201',
    message: 'PostgreSQL stopped unexpectedly; restarting it as primary',
    hint: 'look for the cause in the PostgreSQL log and in the kernel log (out-of-memory killer)',
  }),
  primaryDownWithoutEtcd: defineError({
    code: 'KN8202',
    message:
      'PostgreSQL is down and etcd is unreachable; restarting it as primary, because no other member can become leader',
    hint: 'look for the cause in the PostgreSQL log, and restore the connection to etcd',
  }),
  startFailed: defineError({
    code: 'KN8203',
    message: 'PostgreSQL failed to start: {detail}',
    hint: 'look for the cause in the PostgreSQL log; the agent keeps retrying',
  }),
  primaryDidNotRestart: defineError({
    code: 'KN8204',
    message: 'releasing the leader lock because PostgreSQL did not start again: {detail}',
    hint: 'look for the cause in the PostgreSQL log; this member rejoins as a replica once PostgreSQL starts',
  }),
  startTimedOut: defineError({
    code: 'KN8205',
    message:
      'killing PostgreSQL: it has been starting for {seconds} s, longer than primary_start_timeout, and another member can take over',
    hint: 'raise primary_start_timeout if crash recovery needs more time',
  }),
  restartFailed: defineError({
    code: 'KN8206',
    message: 'PostgreSQL did not come back from a restart in time; failing over, because {member} can take over',
    hint: 'look for the cause in the PostgreSQL log; if it only starts slowly, restart with a longer --timeout',
  }),
  primaryUnfit: defineError({
    code: 'KN8207',
    message: 'the primary cannot continue: {detail}; {member} can take over',
    hint: 'check the storage and the load of this host; the member rejoins as a replica when it recovers',
  }),
  storageBlocksStart: defineError({
    code: 'KN8208',
    message: 'cannot start PostgreSQL: {detail}',
    hint: 'repair or remount the volume; the agent starts PostgreSQL when it accepts writes',
  }),
  volumeMissing: defineError({
    code: 'KN8230',
    message: 'PostgreSQL must not run on this member: {detail}',
    hint: 'mount the volume, and the agent continues by itself; if it is lost or was removed on purpose, see "kornakctl alerts runbook volume_missing"',
  }),
  filesLost: defineError({
    code: 'KN8240',
    message: 'the data directory was changed under the running PostgreSQL: {detail}',
    hint: 'if the files were only renamed, move them back; otherwise, once another member leads, this one is cloned again, or needs "kornakctl reinit" if pg_control is gone; if none can lead, run "kornakctl recover --plan"; to go back to a backup, use "kornakctl restore"',
  }),
  standbysLockedOut: defineError({
    code: 'KN8241',
    message: "the primary's pg_hba.conf refuses the replication logins of {standbys}; {member} can take over",
    hint: 'repair pg_hba.conf on this host; the member rejoins as a replica',
  }),
  sharedMemoryLost: defineError({
    code: 'KN8231',
    message: 'restarting PostgreSQL because {detail}',
    hint: 'find what removes files from /dev/shm; with systemd, set RemoveIPC=no in logind.conf, or run PostgreSQL as a system user',
  }),
  standbyLockTableFull: defineError({
    code: 'KN8237',
    message: 'the lock table of this standby is full: {detail}',
    hint: 'a standby holds the exclusive locks of open transactions on the primary; split that transaction, or raise max_locks_per_transaction',
  }),
  couldNotRejoin: defineError({
    code: 'KN8232',
    message: 'a member may be unable to rejoin after this change: {detail}',
    hint: 'repair the login first; {repair}',
  }),
  lastResort: defineError({
    code: 'KN8233',
    message: 'queries may fail or give wrong results if {member} becomes the primary: {detail}',
    hint: 'choose another member, or install the same extensions, locales, C library and ICU versions there',
  }),
  damagedSuccessor: defineError({
    code: 'KN8229',
    message: 'queries may fail if {member} becomes the primary: {detail}',
    hint: 'choose another member; "kornakctl doctor" names those with a good copy, and the repair',
  }),
  reindexNeeded: defineError({
    code: 'KN8234',
    message:
      '{member} has another collation library; as the primary, it rejects applications until it has rebuilt the indexes on text',
    hint: 'plan for that outage; a switchover must name this member with --candidate, and "kornakctl doctor" shows the progress',
  }),
  reindexBarsPromotion: defineError({
    code: 'KN8235',
    message: '{member} is not promoted automatically, because it has another collation library than the indexes',
    hint: 'start the last primary, or run "kornakctl failover --candidate {member}" and wait for the indexes to be rebuilt',
  }),
  reindexFailed: defineError({
    code: 'KN8236',
    message: 'the rebuild has failed: {reason}',
    hint: 'repair the cause as the superuser, after SET default_transaction_read_only = off; a closed primary then continues by itself',
  }),
  leftoverProcesses: defineError({
    code: 'KN8209',
    message: 'the postmaster has exited, but PostgreSQL processes still use the data directory ({count}); killing them',
    hint: 'processes that survive SIGKILL usually wait for storage; check the disk, or reboot the host',
  }),
  primaryLinkBroken: defineError({
    code: 'KN8210',
    message: 'the network loses the WAL that the primary sends to {standbys}; {member} can take over',
    hint: 'check the MTU, the packet loss and the firewall of this host; the member rejoins as a replica when its link works',
  }),
  standbyReplaced: defineError({
    code: 'KN8221',
    message: 'synchronous standby {member} {symptom} while another standby keeps up; replacing it',
    hint: 'check the disk and the load of that member, and the MTU and the packet loss of its network link',
  }),

  // Replication
  walRemoved: defineError({
    code: 'KN8301',
    message: 'the upstream has removed WAL that this replica needs: {detail}',
    hint: 'the replica is reinitialized unless restore_command can fetch that WAL from an archive',
  }),
  diverged: defineError({
    code: 'KN8302',
    message: 'the timeline has diverged from the upstream: {detail}',
    hint: 'the agent runs pg_rewind or reinitializes the replica',
  }),
  foreignTimeline: defineError({
    code: 'KN8328',
    message:
      'the latest timeline in the WAL archive or pg_wal is {timeline}, which does not continue the local data: {detail}',
    hint: 'if no member was on that timeline, a restored copy has archived it, and a reinit does not help; stop the copy, and move the history file and segments of that timeline out of the archive and pg_wal',
  }),
  aheadOfUpstream: defineError({
    code: 'KN8303',
    message: 'this replica is ahead of its upstream: {detail}',
    hint: 'it may hold the only copy of the last commits; inspect them before you run "kornakctl reinit CLUSTER MEMBER"',
  }),
  replicationLoginRefused: defineError({
    code: 'KN8304',
    message: 'the upstream refused the replication login: {detail}',
    hint: 'check postgresql.authentication.replication on this member and pg_hba.conf on the leader',
  }),
  slotMissing: defineError({
    code: 'KN8305',
    message: 'the replication slot is missing on the upstream: {detail}',
    hint: 'the leader creates the slot automatically unless it has reached max_replication_slots',
  }),
  noSpace: defineError({
    code: 'KN8306',
    message: 'the disk is full: {detail}',
    hint: 'free up disk space; "kornakctl doctor" shows what takes it, and "kornakctl divergence list" the saved data that can be discarded',
  }),
  slotBusy: defineError({
    code: 'KN8307',
    message: 'the replication slot is in use: {detail}',
    hint: "stop the other server that streams under this member's name",
  }),
  upstreamUnreachable: defineError({
    code: 'KN8308',
    message: 'cannot connect to the upstream: {detail}',
    hint: 'check the network, and postgresql.listen and postgresql.connect_address on the leader',
  }),
  foreignData: defineError({
    code: 'KN8309',
    message: 'the data belongs to another cluster: {detail}',
    hint: 'check scope and postgresql.data_dir, then run "kornakctl reinit CLUSTER MEMBER"',
  }),
  sourceReplaced: defineError({
    code: 'KN8318',
    message: 'the source of this standby cluster has other data: {detail}',
    hint: 'if the source changed its major version, run "kornakctl upgrade --to VERSION" on this cluster; otherwise check standby_cluster',
  }),
  dataMayBeAway: defineError({
    code: 'KN8319',
    message: 'no running member of this standby cluster has data; waiting for {member}, which may have some',
    hint: 'start its agent; to clone the source without it, run "kornakctl upgrade --to VERSION" with the version of the source',
  }),
  cannotRecover: defineError({
    code: 'KN8310',
    message: 'PostgreSQL cannot recover from its data directory: {detail}',
    hint: 'the agent reinitializes the replica and keeps the old data directory',
  }),
  invalidSetting: defineError({
    code: 'KN8311',
    message: 'PostgreSQL rejects its configuration: {detail}',
    hint: 'correct the setting that the message names',
  }),
  notStreaming: defineError({
    code: 'KN8312',
    message: 'not streaming from {upstream}, and PostgreSQL reports no reason',
    hint: 'read the PostgreSQL log; logging_collector and log_destination determine where it is',
  }),
  replayPaused: defineError({
    code: 'KN8313',
    message: 'WAL replay is paused',
    hint: 'run SELECT pg_wal_replay_resume() on this member, or raise the parameter that the PostgreSQL log names',
  }),
  replayStuck: defineError({
    code: 'KN8314',
    message: 'WAL replay is not advancing',
    hint: 'a query may be blocking it; check pg_stat_activity and max_standby_streaming_delay',
  }),
  walDamaged: defineError({
    code: 'KN8315',
    message: 'the WAL that this replica received is damaged: {detail}',
    hint: 'check the storage of pg_wal; the agent restarts PostgreSQL to fetch the WAL again, and reinitializes the replica if that fails',
  }),
  replayDelayed: defineError({
    code: 'KN8316',
    message: 'recovery_min_apply_delay is delaying WAL replay',
    hint: 'no action is needed if the delay is intended; PostgreSQL reconnects only after it has replayed the WAL that it has',
  }),
  unreadableWalBarsPromotion: defineError({
    code: 'KN8317',
    message: 'not acquiring the leader lock: replay cannot read the last {size} of WAL that this replica received',
    hint: 'start the last leader or another member that has this WAL, or run "kornakctl failover --candidate NAME" to accept the loss; do not restart this replica, which would hide the damage',
  }),

  receiverLibrary: defineError({
    code: 'KN8327',
    message: 'PostgreSQL cannot load its WAL receiver: {detail}',
    hint: 'after a package update, PostgreSQL needs a restart, which the agent tries once outside maintenance mode; if that does not help, reinstall PostgreSQL and libpq, and restart the member',
  }),

  // Repair and slots
  divergenceHeld: defineError({
    code: 'KN8401',
    message: '{reason}; the diverged data is too large to save, and kornak.divergence is hold',
    hint: 'inspect the data, then run "kornakctl divergence discard" for member {member}, record {id}',
  }),
  dataDirectoryKept: defineError({
    code: 'KN8402',
    message: '{reason}; leaving the data directory in place because {setting} is false',
    hint: 'run "kornakctl reinit CLUSTER {member}" to clone it again',
  }),
  slotsUnready: defineError({
    code: 'KN8403',
    message: 'promoted with logical slots that may lack WAL or catalog rows: {slots}',
    hint: 'if PostgreSQL refuses to decode from one of them, re-create the slot and resynchronize its consumer',
  }),
  existingSlotsKept: defineError({
    code: 'KN8404',
    message:
      'keeping replication slots that existed before the takeover: {slots}; a slot without a consumer retains WAL indefinitely',
    hint: 'use "kornakctl edit-config" to remove unused slots from ignore_slots, including those of standbys that have become members',
  }),
  slotGap: defineError({
    code: 'KN8405',
    message: 'the consumer of logical slot {slot} cannot continue without a gap: {reason}',
    hint: 'stop the consumer, run "kornakctl accept-gap --slot {slot}", and resynchronize the consumer',
  }),
  slotGapPossible: defineError({
    code: 'KN8406',
    message: 'the consumer of logical slot {slot} may have a gap: {reason}',
    hint: 'compare its data with the primary, then run "kornakctl accept-gap --slot {slot}"',
  }),
  noSlotGap: defineError({
    code: 'KN8407',
    message: 'no gap is recorded for slot {slot}',
    hint: 'check the name; slots with a gap: {slots}',
  }),
  slotRecordConflict: defineError({
    code: 'KN8408',
    message: 'the gap was not accepted, because the logical slots changed at the same time',
    hint: 'run the command again',
  }),
} as const;
