import { defineError } from '../problem.ts';

const TIME_EXAMPLES = 'write it like "2024-01-16 12:00:00", "2024-01-16T12:00:00+03:00" or "10 minutes ago"';
export const RESUME_OR_UNDO = 'run "kornakctl restore --resume" or "kornakctl restore --undo"';

export const RESTORE_ERRORS = {
  usage: defineError({
    code: 'KN0201',
    message: 'invalid restore request: {reason}',
    hint: 'see "kornakctl restore --help"',
  }),
  invalidTime: defineError({ code: 'KN0202', message: '"{text}" is not a valid time', hint: TIME_EXAMPLES }),
  ambiguousTime: defineError({
    code: 'KN0203',
    message: 'the time "{text}" is ambiguous: {reason}',
    hint: '{remedy}',
    advice: 'write the date, the time and the offset, as in "2024-01-16 12:00:00+03:00"',
  }),
  notConfirmed: defineError({
    code: 'KN0204',
    message: 'the restore was not confirmed, and nothing was changed',
    hint: 'answer "y", or use --force to skip the question',
  }),
  noMember: defineError({
    code: 'KN0205',
    message: 'no running member of cluster {cluster} can carry out the restore: {reason}',
    hint: 'start an agent, which needs no data, and choose it with --member',
  }),

  noBackup: defineError({
    code: 'KN0210',
    message: 'there is no backup to restore: {reason}',
    hint: 'check the backups with "kornakctl backup list"; to try one that is marked as damaged, name it with --backup',
  }),
  targetTooEarly: defineError({
    code: 'KN0211',
    message: 'cannot restore to {target}: the earliest possible target is {earliest}, the end of backup {backup}',
    hint: 'choose a later target; "kornakctl backup list" shows the restorable range',
  }),
  targetTooLate: defineError({
    code: 'KN0212',
    message: 'cannot restore to {target}: {reason}',
    hint: 'choose an earlier target, or use --latest',
  }),
  walMissing: defineError({
    code: 'KN0213',
    message: 'cannot restore to {target}: WAL file {file} is missing from the archive',
    hint: 'put the file back, or choose a target before {lsn}',
  }),
  endUnconfirmed: defineError({
    code: 'KN0246',
    message: 'the copy could lack commits of cluster {cluster}: {member} is running as its primary, but {reason}',
    hint: 'run "kornakctl backup status" in that cluster, and repair its archiving or admit this cluster to its REST API; to restore what the archive has now, add --accept-archive-end',
  }),
  foreignBackup: defineError({
    code: 'KN0214',
    message: 'the backup belongs to another cluster: its system identifier is {theirs}, but {cluster} has {ours}',
    hint: "check the backup's location; to replace this cluster with another one's data, name that one with --from-cluster",
  }),
  notBaseBackup: defineError({
    code: 'KN0215',
    message: 'cannot read a base backup in {dir} on {member}: {reason}',
    hint: 'name a directory that pg_basebackup wrote and that the PostgreSQL account can read; choose its host with --member',
  }),
  archiveUnreadable: defineError({
    code: 'KN0216',
    message: 'cannot use the WAL archive {dir} on {member}: {reason}',
    hint: "name the directory that this cluster's archive_command copies to; the PostgreSQL account must be able to read it",
  }),
  diskFilling: defineError({
    code: 'KN0217',
    message: 'stopped the restore before it filled the disk: only {free} is free in {dir}',
    hint: 'free some space, choose another member with --member, or give up the data of a replica with --overwrite',
  }),
  cannotRename: defineError({
    code: 'KN0218',
    message: 'cannot restore beside {dir}: {reason}',
    hint: 'on one member, stop the agent, move the data into a subdirectory of its volume, set postgresql.data_dir to that, and restore there with --member',
  }),
  newTablespace: defineError({
    code: 'KN0219',
    message:
      'tablespace {path} was created after the backup, and replaying its creation here could overwrite live data',
    hint: 'use PostgreSQL 13.5 or later and a file system that enforces permissions, or restore on another host',
  }),
  wrongVersion: defineError({
    code: 'KN0220',
    message: 'the backup is from PostgreSQL {theirs}, but {member} runs PostgreSQL {ours}',
    hint: 'restore it on a member whose postgresql.bin_dir has PostgreSQL {theirs}',
  }),
  clusterNotReady: defineError({
    code: 'KN0221',
    message: 'cannot restore the cluster: {reason}',
    hint: '{remedy}',
    advice: 'correct it, and check again with "kornakctl restore --dry-run" and your target',
  }),
  sharedArchive: defineError({
    code: 'KN0222',
    message: 'cluster {cluster} would archive its WAL into the archive of {source}',
    hint: 'give {cluster} its own kornak.backup.stanza, or its own directory in archive_command',
  }),
  archiveInUse: defineError({
    code: 'KN0223',
    message: 'cluster {cluster} would archive its WAL into {source}, which the original cluster may still be using',
    hint: 'to rehearse, give this cluster another scope and add --from-cluster; only if the original is lost for good, add --take-over-archive',
  }),
  timeDiscarded: defineError({
    code: 'KN0224',
    message:
      'at {target} the cluster was on timeline {timeline}, but its changes from {since} to {until} were discarded, so timeline {followed} lacks them',
    hint: 'for the data as it was at that time, add --timeline {timeline}; to leave those changes out, name timeline {followed} instead',
  }),
  limitTooLow: defineError({
    code: 'KN0225',
    message: 'the restored data needs {setting} of at least {needed}, but {member} has {limit}',
    hint: 'raise it with "kornakctl edit-config", and restore again; the cluster keeps its data',
  }),
  keptDataBehind: defineError({
    code: 'KN0226',
    message:
      'cannot undo the restore without losing commits: {leader} had reached {lsn} on timeline {timeline}, but the data kept on {member} and the archive end earlier',
    hint: 'make the missing WAL available in the archive and try again, or accept the loss with "kornakctl restore --latest --timeline {timeline}"; the cluster keeps its data',
  }),
  extractionStalled: defineError({
    code: 'KN0227',
    message: 'the extraction into {dir} made no progress for {duration}',
    hint: 'check the storage of the backup and of that directory, and try again; the cluster keeps its data',
  }),
  linkUnreadable: defineError({
    code: 'KN0228',
    message: '{path} is a symbolic link that the PostgreSQL account cannot read',
    hint: 'replace the link with a file, or make its target readable; the cluster keeps its data',
  }),
  dataUnfinished: defineError({
    code: 'KN0229',
    message: '{dataDir} holds the files of an unfinished rewind or clone, so the restore was rolled back',
    hint: 'restore on another member with --member, or try again; if the agent does not move these files aside, move them yourself first',
  }),

  backupDamaged: defineError({
    code: 'KN0230',
    message: 'could not extract backup {backup}: {detail}',
    hint: 'if the backup is damaged, restore from another one; the cluster keeps its data',
  }),
  targetNotReached: defineError({
    code: 'KN0231',
    message: 'recovery did not reach {target}: {detail}',
    hint: 'check the target and the archive, or use --latest; the cluster keeps its data',
  }),
  serverFailed: defineError({
    code: 'KN0232',
    message: 'PostgreSQL failed on the restored copy: {detail}',
    hint: 'read {log}',
  }),
  clusterDidNotStop: defineError({
    code: 'KN0233',
    message: 'the cluster did not stop for the {kind}: {reason}',
    hint: 'run "kornakctl explain" to see what each member is doing',
  }),
  interrupted: defineError({
    code: 'KN0234',
    message: 'the restore on {member} was interrupted: {detail}',
    hint: RESUME_OR_UNDO,
  }),
  unfinished: defineError({
    code: 'KN0235',
    message: 'restore {id} on {member} has not finished',
    hint: RESUME_OR_UNDO,
  }),
  invalidDatabase: defineError({
    code: 'KN0244',
    message: 'the restore on {member} is waiting for a confirmation, and the cluster has not been stopped. {notes}',
    hint: RESUME_OR_UNDO,
  }),
  targetDeclined: defineError({
    code: 'KN0245',
    message: 'the restore was undone before it stopped the cluster',
    hint: 'repeat it with the target that the warning describes; a member that --overwrite has emptied is cloned again',
  }),
  nothingToContinue: defineError({
    code: 'KN0236',
    message: 'there is nothing to {action}: {reason}',
    hint: 'start a new restore; "kornakctl events" shows the earlier ones',
  }),
  superseded: defineError({
    code: 'KN0237',
    message: '{kind} {id} was undone or replaced from another member',
    hint: 'run "kornakctl events" to see what happened',
  }),
  notHealthy: defineError({
    code: 'KN0238',
    message: 'the data was restored, but the cluster is not healthy yet: {reason}',
    hint: 'run "kornakctl explain"; "kornakctl reinit CLUSTER MEMBER" rebuilds a replica, and "kornakctl restore --resume" waits again',
  }),
  etcdWrite: defineError({
    code: 'KN0239',
    message: 'could not record the {kind} in etcd: {detail}',
    hint: 'check etcd, then try again',
  }),
  memberNeeded: defineError({
    code: 'KN0240',
    message: '{member} may have exchanged its data directory already, so only {member} can undo restore {id}',
    hint: 'start its agent; if it is lost, start a new restore on another member with --member',
  }),
  busy: defineError({
    code: 'KN0241',
    message: 'another {kind} task is running on {member}',
    hint: 'wait until it has ended; "kornakctl restore --resume" waits for a restore',
  }),
  cancelled: defineError({
    code: 'KN0242',
    message: 'the {kind} task was cancelled by another command',
    hint: 'run "kornakctl events" to see what happened',
  }),
  unreadableJournal: defineError({
    code: 'KN0243',
    message: 'cannot use the journal of an unfinished restore, {path}: {detail}',
    hint: 'if a newer version of Kornak wrote it, run that version. "kornakctl restore --undo" needs no journal until the cluster has stopped. To start a new restore, move the file away, and keep the directories beside the data directory: one may hold the earlier data',
  }),

  cannotOverwrite: defineError({
    code: 'KN0260',
    message: 'cannot overwrite the data of {member}: {reason}',
    hint: 'name another replica; if there is none, add a member with an empty disk, and restore there with --member',
  }),

  inspectionRunning: defineError({
    code: 'KN0250',
    message: 'a restored copy is already open for inspection on {member}',
    hint: 'remove it with "kornakctl restore --end-inspection"',
  }),
  portInUse: defineError({
    code: 'KN0251',
    message: 'port {port} is in use on {member}',
    hint: 'choose another one with --port, or leave that option out',
  }),
};
