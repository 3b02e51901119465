// KN52xx: bootstrap, restored backups, and setting data aside.
import { defineError } from '../problem.ts';

export const DATA_ERRORS = {
  dataDirectoryNotEmpty: defineError({
    code: 'KN5201',
    message: 'the data directory {dataDir} is not empty',
    hint: 'check postgresql.data_dir, or move its contents elsewhere, hidden files included',
  }),
  initdbFailed: defineError({
    code: 'KN5202',
    message: 'could not create the cluster: {detail}',
    hint: 'check bootstrap.initdb and the permissions of {dataDir}',
  }),
  onlyTrustWorks: defineError({
    code: 'KN5226',
    message:
      'not creating the cluster: without a superuser password or pg_hba, every local account could log in as the superuser',
    hint: 'set postgresql.authentication.superuser.password, or postgresql.pg_hba; to admit every local account, add "auth: trust" to bootstrap.initdb',
  }),
  rolesNotCreated: defineError({
    code: 'KN5203',
    message: 'could not create the roles in {dataDir}: {detail}',
    hint: 'check the user names in postgresql.authentication and the parameters of the new cluster',
  }),
  bootstrapMethodFailed: defineError({
    code: 'KN5204',
    message: 'could not create the cluster: {detail}',
    hint: 'check bootstrap.{method}.command',
  }),
  methodLeftNoCluster: defineError({
    code: 'KN5205',
    message: 'method {method} succeeded, but {dataDir} contains no cluster',
    hint: 'make its command write the cluster to postgresql.data_dir',
  }),
  methodLeftOtherData: defineError({
    code: 'KN5225',
    message: 'method {method} restored data that this cluster cannot use: {detail}',
    hint: 'take a new backup, or add basebackup to create_replica_methods',
  }),
  syncFailed: defineError({
    code: 'KN5206',
    message: 'could not flush the new data directory to disk: {detail}',
    hint: 'check the disk and its free space, and that all files belong to the PostgreSQL user',
  }),
  bootstrapRecoveryFailed: defineError({
    code: 'KN5207',
    message: 'the new cluster did not finish recovery. {log}',
    hint: 'check restore_command and the recovery target',
  }),
  bootstrapStartFailed: defineError({
    code: 'KN5208',
    message: 'the new cluster did not start for post_bootstrap. {log}',
    hint: 'fix the cause shown in the quoted log',
  }),
  postBootstrapFailed: defineError({
    code: 'KN5209',
    message: 'could not finish the bootstrap: {detail}',
    hint: 'check the script in bootstrap.post_bootstrap',
  }),
  bootstrapShutdownTimedOut: defineError({
    code: 'KN5210',
    message: 'the server of the new cluster did not shut down within {seconds} s and was killed',
    hint: 'check the disk load and the PostgreSQL log',
  }),
  twoRecoveryTargets: defineError({
    code: 'KN5211',
    message: 'two recovery targets are set: {targets}',
    hint: 'remove one of them',
  }),
  pendingRestore: defineError({
    code: 'KN5212',
    message: '{dataDir} has {signal} and a recovery target ({target}), and Kornak would replay past it',
    hint: 'finish the recovery with pg_ctl first, or restore with a custom bootstrap method; to replay all WAL, remove the setting',
  }),
  legacyRecoveryConf: defineError({
    code: 'KN5213',
    message: '{path} exists, and PostgreSQL 12 and later refuse to start with it',
    hint: 'remove the file; put the settings that you still need in a recovery_conf section, or in postgresql.auto.conf next to recovery.signal',
  }),
  writersSurviveKill: defineError({
    code: 'KN5214',
    message: 'programs that write to {dataDir} (pid {pids}) survived SIGKILL',
    hint: 'they are probably waiting for storage; check the disk, or reboot the host',
  }),
  moveFailed: defineError({
    code: 'KN5215',
    message: '{from} could not be moved to {to}: {detail}',
    hint: 'fix the cause, or move its contents elsewhere yourself',
  }),
  destinationExists: defineError({
    code: 'KN5216',
    message: '{path} already exists',
    hint: 'rename or remove it',
  }),
  noRoomToKeep: defineError({
    code: 'KN5217',
    message:
      'cannot set aside {path}: it is a mount point or its parent is not writable, and its contents are too large to copy to {stateDir}; they may be the only copy, so nothing was deleted',
    hint: 'move the contents elsewhere',
  }),
  noRoomToKeepDiverged: defineError({
    code: 'KN5218',
    message:
      'cannot set aside {path}: it is a mount point or its parent is not writable, and its contents are too large to copy to {stateDir}; they may be the only copy of divergence {id}, so nothing was deleted',
    hint: 'move the contents elsewhere, or allow deleting them with "kornakctl divergence discard" (id {id})',
  }),
  noSpaceBeside: defineError({
    code: 'KN5240',
    message:
      'not enough disk space to keep the old data in {dir} beside a new copy: {needed} is needed and {free} is free',
    hint: 'free some space, or delete the old data with "kornakctl reinit {cluster} {member} --remove-data"',
  }),
  noSpaceBesideDiverged: defineError({
    code: 'KN5241',
    message:
      'not enough disk space to keep the old data in {dir} beside a new copy: {needed} is needed and {free} is free; it may have commits that are saved nowhere else',
    hint: 'free some space, or give up those commits with "kornakctl divergence discard {cluster} {member} {id}"',
  }),
  noSpaceToClone: defineError({
    code: 'KN5242',
    message: 'not enough disk space for a clone in {dir}: {needed} is needed and {free} is free (old copies: {copies})',
    hint: 'free some space, enlarge the disk, or delete an old copy with "kornakctl divergence discard"; the clone then starts by itself',
  }),
  cloneFillsDisk: defineError({
    code: 'KN5243',
    message: 'stopped the clone before it filled the disk: only {free} was free in {dir}',
    hint: 'free some space, enlarge the disk, or delete an old copy with "kornakctl divergence discard"; the clone is retried',
  }),
  tooManySetAside: defineError({
    code: 'KN5219',
    message: '{count} data directories have already been set aside: {paths}',
    hint: 'review them with "kornakctl divergence list", then run "kornakctl divergence discard" or remove them by hand',
  }),
  mountInside: defineError({
    code: 'KN5220',
    message: 'cannot empty {path}: {mount} is a mount point inside it',
    hint: 'mount that volume elsewhere and replace it with a symbolic link',
  }),
  undeletableInside: defineError({
    code: 'KN5244',
    message: 'cannot empty {path}: the agent may not delete the files in {dir}',
    hint: 'move that directory elsewhere as root; nothing was deleted, and the repair continues by itself',
  }),
  filesLeftOver: defineError({
    code: 'KN5245',
    message: 'the old data was deleted, except for files in {paths} that the agent may not delete',
    hint: 'review those files, and delete them as root; they do not count towards the limit on old copies',
  }),
  directoryInUse: defineError({
    code: 'KN5221',
    message: '{path} is in use by the server in {dataDir}',
    hint: 'give each server its own WAL and tablespace directories',
  }),
  staleFilesTooLarge: defineError({
    code: 'KN5222',
    message: '{path} holds files of an earlier cluster, which are too large to keep in {stateDir}',
    hint: 'move or delete them',
  }),
  discardTimedOut: defineError({
    code: 'KN5223',
    message: 'the saved data is still being deleted after {minutes} minutes',
    hint: 'the deletion continues; check "kornakctl divergence list" later',
  }),
  unknownFilesKept: defineError({
    code: 'KN5250',
    message: '{dir} held files that may not come from the interrupted clone: {names}; they were moved to {to}',
    hint: 'delete them there if you do not need them',
  }),
  unknownFilesTooLarge: defineError({
    code: 'KN5251',
    message:
      '{dir} holds files that may not come from the interrupted clone: {names}; they are too large to keep in {stateDir}, and were not deleted',
    hint: 'move or delete them, and the clone starts again; "kornakctl reinit --remove-data" deletes them',
  }),
  otherDirectory: defineError({
    code: 'KN5252',
    message: '{dataDir} is no longer the directory in which the unfinished work began, and its files were left alone',
    hint: 'if a mount or a link is a mistake, correct that; otherwise move the files elsewhere; if they are a complete copy of the cluster, remove {stateDir}/unfinished',
  }),
  markerOutdated: defineError({
    code: 'KN5224',
    message:
      '{dataDir} holds a cluster that may not come from the interrupted clone or rewind; it will be set aside, not deleted',
    hint: 'to use a backup that you restored by hand, stop the agent, put the files in {dataDir}, and remove {stateDir}/unfinished',
  }),
} as const;
