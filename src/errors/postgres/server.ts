// KN51xx: starting, stopping, reloading and promoting the server.
import { defineError } from '../problem.ts';

export const SERVER_ERRORS = {
  notRunning: defineError({
    code: 'KN5101',
    message: 'PostgreSQL is not running in {dataDir}',
    hint: 'look for the cause in the PostgreSQL log',
  }),
  stillRunning: defineError({
    code: 'KN5102',
    message: 'PostgreSQL is still running in {dataDir} (pid {pid})',
    hint: 'stop it first; the agent changes the data directory only while PostgreSQL is stopped',
  }),
  cannotSpawn: defineError({
    code: 'KN5103',
    message: 'PostgreSQL could not be started: {detail}',
    hint: 'check postgresql.bin_dir, and the memory and process limits of the agent',
  }),
  exitedAtStart: defineError({
    code: 'KN5104',
    message: 'PostgreSQL did not start. {log}',
    hint: 'fix the cause shown in the quoted log',
  }),
  notEnoughMemory: defineError({
    code: 'KN5129',
    message: 'PostgreSQL did not start: its settings need more shared memory than this machine can provide. {log}',
    hint: 'if the machine has less memory than before, run "kornakctl tune --apply"; otherwise check shared_buffers and huge_pages',
  }),
  addressInUse: defineError({
    code: 'KN5105',
    message: 'PostgreSQL did not start: another server listens on {address}. {log}',
    hint: 'stop that server or change postgresql.listen',
  }),
  stillStarting: defineError({
    code: 'KN5106',
    message: 'PostgreSQL is still starting and does not accept connections: {detail}',
    hint: 'follow the progress of recovery in the PostgreSQL log; the server was left running',
  }),
  unguardableProgram: defineError({
    code: 'KN5107',
    message: 'PostgreSQL was killed because the guard cannot recognize its program {program}',
    hint: 'the program must have postgres in its name: rename the file itself, not a link to it, or change postgresql.bin_dir and bin_name',
  }),
  interruptedWork: defineError({
    code: 'KN5108',
    message: 'cannot start PostgreSQL: {dataDir} was left by an interrupted {work}',
    hint: 'the agent sets this directory aside; do not start it by hand',
  }),
  crashRecoveryFailed: defineError({
    code: 'KN5109',
    message: 'crash recovery failed: {detail}',
    hint: 'fix the cause shown in the output, or run "kornakctl reinit CLUSTER MEMBER"',
  }),
  unstartedBackup: defineError({
    code: 'KN5110',
    message: 'cannot run crash recovery: {dataDir} has a backup_label, so it is a backup that was never started',
    hint: 'start it as a standby, or run "kornakctl reinit CLUSTER MEMBER"',
  }),
  survivesKill: defineError({
    code: 'KN5111',
    message: 'PostgreSQL processes in {dataDir} survived SIGKILL',
    hint: 'they are probably waiting for storage; check the disk, or reboot the host',
  }),
  cancelledDuringShutdown: defineError({
    code: 'KN5112',
    message: 'cancelled while PostgreSQL was shutting down; the shutdown continues',
    hint: 'no action is needed',
  }),
  exitedBeforeReload: defineError({
    code: 'KN5113',
    message: 'PostgreSQL exited before it could be reloaded',
    hint: 'look for the cause in the PostgreSQL log',
  }),
  checkpointTimedOut: defineError({
    code: 'KN5114',
    message: 'the checkpoint did not finish in time',
    hint: 'check the disk load; the checkpoint continues in the background',
  }),
  reloadIneffective: defineError({
    code: 'KN5115',
    message: 'the reload did not change {names}',
    hint: 'look for a configuration error in {stateDir}/postgres.log, and for an ALTER SYSTEM override in {dataDir}/postgresql.auto.conf',
  }),
  postmasterUnresponsive: defineError({
    code: 'KN5116',
    message: 'the postmaster did not respond in time after a reload',
    hint: 'check the load of this host, and whether the postmaster is suspended',
  }),
  notStandby: defineError({
    code: 'KN5117',
    message: 'cannot change the upstream: {dataDir} has no standby.signal',
    hint: 'stop PostgreSQL, and the agent starts it as a standby',
  }),
  startupUnresponsive: defineError({
    code: 'KN5118',
    message: 'the startup process did not reload the configuration in time and may start another WAL receiver',
    hint: 'check whether it is blocked by storage or by restore_command',
  }),
  receiverDidNotStop: defineError({
    code: 'KN5119',
    message: 'the WAL receiver (pid {pids}) did not stop and may still be streaming',
    hint: 'check whether that process is suspended or waiting for storage',
  }),
  receiverRunning: defineError({
    code: 'KN5120',
    message: 'cannot promote while a WAL receiver is running',
    hint: 'check whether something other than the agent sets primary_conninfo',
  }),
  prePromoteFailed: defineError({
    code: 'KN5121',
    message: 'cannot promote: {detail}',
    hint: 'check the script in postgresql.pre_promote',
  }),
  checkpointerBusy: defineError({
    code: 'KN5122',
    message:
      'cannot promote: the checkpointer has not read the new synchronous_standby_names, because a checkpoint is still running',
    hint: 'check the disk load; promotion is possible once the checkpoint ends',
  }),
  alreadyPrimary: defineError({
    code: 'KN5123',
    message: 'cannot promote: PostgreSQL is already a primary',
    hint: 'check whether it was promoted by hand',
  }),
  leadershipUnconfirmed: defineError({
    code: 'KN5124',
    message: 'PostgreSQL was not promoted: leadership could not be confirmed right before the promotion',
    hint: 'check the connection to etcd',
  }),
  promotionTimedOut: defineError({
    code: 'KN5125',
    message: 'the promotion was requested, but PostgreSQL is still in recovery',
    hint: 'check for slow WAL replay, and for a restore_command or recovery_end_command that hangs',
  }),
  promotedToOldTimeline: defineError({
    code: 'KN5126',
    message: 'PostgreSQL was promoted to timeline {timeline}, which is not above {above}, and must not serve clients',
    hint: 'check whether history files were removed from pg_wal',
  }),
  timelineTooFar: defineError({
    code: 'KN5127',
    message: 'cannot promote: timeline {above} is more than {limit} timelines ahead of the current timeline {current}',
    hint: 'check that the keys in etcd belong to this cluster',
  }),
  timelineInUse: defineError({
    code: 'KN5128',
    message:
      'cannot promote to timeline {timeline}, which the leader key claims: timeline {used} has already begun on this member',
    hint: 'check the history files in pg_wal for a promotion made by hand',
  }),
  noProgress: defineError({
    code: 'KN5140',
    message: 'it made no progress for {duration}',
    hint: 'check the disk, the connection to the leader and the PostgreSQL log',
  }),
} as const;
