// KN01xx: physical backups.
import { defineError } from '../problem.ts';
import { defineRepositoryError } from './repository-error.ts';

const NEWER_PGBACKREST =
  'install pgBackRest from apt.postgresql.org on every node; with setup, set apt.postgresql to true in the cluster file, and apply it; a running cluster then needs "kornakctl setup update FILE --only pgbackrest"';

export const BACKUP_ERRORS = {
  // Setup.
  notConfigured: defineError({
    code: 'KN0101',
    message: 'no backup repository is configured',
    hint: 'run "kornakctl edit-config -s kornak.backup.repository.path=DIR", with a directory that all members share',
  }),
  settingMissing: defineError({
    code: 'KN0102',
    message: 'kornak.backup.{setting} is not set',
    hint: 'set it in {places}',
  }),
  secretUnusable: defineError({
    code: 'KN0103',
    message: 'cannot use the secret in {path}: {detail}',
    hint: 'the file must hold one line, and the account that runs PostgreSQL must be able to read it',
  }),
  programMissing: defineError({
    code: 'KN0104',
    message: 'cannot run {program}: {detail}',
    hint: 'install pgBackRest on every member (on Debian, "apt-get install pgbackrest"), or set kornak.backup.program',
  }),
  programTooOld: defineError({
    code: 'KN0105',
    message: 'pgBackRest {found} is too old; {needed} or later is required{purpose}',
    hint: 'install the same newer version on every member, for example from the PostgreSQL package repository',
  }),
  ownArchiving: defineError({
    code: 'KN0106',
    message: '{setting} is already set in {source}, so Kornak leaves archiving alone and takes no backups',
    hint: 'keep using your own setup, or remove that setting to let Kornak archive and back up',
  }),
  restartPending: defineError({
    code: 'KN0107',
    message: 'archiving starts on {member} when PostgreSQL is restarted',
    hint: 'run "kornakctl restart {scope} {member}"',
  }),
  memberCannotArchive: defineError({
    code: 'KN0108',
    message: 'member {member} has not set up archiving; if it becomes the leader, backups and archiving stop',
    hint: 'if its agent has just started, wait a moment; otherwise run this version of Kornak on it, or give it the nofailover tag',
  }),
  standbyCluster: defineError({
    code: 'KN0109',
    message: 'a standby cluster takes no backups',
    hint: 'back up the primary cluster; backups start here when this cluster is promoted',
  }),
  notReady: defineError({
    code: 'KN0110',
    message: 'backups are not ready on {member}: {detail}',
    hint: 'check the member with "kornakctl list", and try again',
  }),
  ownRestoreCommand: defineError({
    code: 'KN0111',
    message: 'restore_command is already set on {member}, so Kornak leaves it alone',
    hint: 'remove it to let this replica fetch WAL from the backup repository',
  }),
  noLocalSettings: defineError({
    code: 'KN0112',
    message: 'no member answered, and the backup repository is not known on this host: {detail}',
    hint: "run the command with a member's file (-c FILE) on that member's host, or name the directory with --repository",
  }),
  archiveHeld: defineError({
    code: 'KN0113',
    message:
      'this promoted standby cluster archives nothing, because its source may still use stanza {stanza}; it holds up to {limit} of WAL',
    hint: 'if the source is stopped or demoted, run "kornakctl backup take-over"; otherwise run "kornakctl edit-config -s kornak.backup.stanza=NEW_NAME"',
  }),
  timelineTaken: defineError({
    code: 'KN0114',
    message:
      'cannot take over stanza {stanza}: it already has WAL of timeline {timeline}, which could be mistaken for that of this cluster',
    hint: 'choose a new stanza with "kornakctl edit-config -s kornak.backup.stanza=NEW_NAME"',
  }),
  noSecond: defineError({
    code: 'KN0115',
    message: 'there is no second backup repository',
    hint: 'leave out --repo, or set both kornak.backup.repository and kornak.backup.second.repository',
  }),

  // The repository.
  repositoryUnreachable: defineError({
    code: 'KN0120',
    message: 'cannot access the backup repository {repository}: {detail}',
    hint: 'check that it is mounted or reachable, and that the account that runs PostgreSQL may read and write it',
  }),
  repositoryFull: defineRepositoryError({
    code: 'KN0121',
    message: 'the backup repository {repository} is full: {detail}',
    hint: 'enlarge it, or lower kornak.backup{repoSection}.retention and run "kornakctl backup expire{repoOption}"; WAL accumulates on the primary meanwhile',
  }),
  wrongPassphrase: defineError({
    code: 'KN0122',
    message:
      'cannot read the backup repository {repository}: the passphrase does not match, or its info files are damaged',
    hint: 'give every member the passphrase with which the repository was created, or none if it is not encrypted; if files in a bucket with versioning were overwritten, --repo-time reads the earlier ones',
  }),
  otherCluster: defineError({
    code: 'KN0123',
    message: 'stanza {stanza} in {repository} belongs to another cluster: {detail}',
    hint: 'choose another repository or kornak.backup.stanza; a major upgrade also needs a new stanza',
  }),
  noStanza: defineRepositoryError({
    code: 'KN0124',
    message: 'the backup repository {repository} has no stanza {stanza}',
    hint: 'check that all members mount the same storage there; a bucket with versioning still has deleted backups, which "kornakctl backup list" and "kornakctl restore" read with --repo-time TIME; if you need no restore, run "kornakctl backup create{repoOption} --start-over"',
  }),
  accessDenied: defineError({
    code: 'KN0125',
    message: 'the backup repository {repository} refused the request: {detail}',
    hint: 'check its address and keys in kornak.backup; for S3 also the region, and for SFTP the user and known_hosts',
  }),
  noBackup: defineRepositoryError({
    code: 'KN0126',
    message: 'the repository has no backup that can be restored',
    hint: 'run "kornakctl backup list" to see why, and "kornakctl backup create{repoOption}" to take one',
  }),
  unknownBackup: defineError({
    code: 'KN0127',
    message: 'the repository has no backup {label}',
    hint: 'run "kornakctl backup list" to see the backups',
  }),
  corrupt: defineRepositoryError({
    code: 'KN0128',
    message: 'the backup repository is damaged: {detail}',
    hint: 'run "kornakctl backup create{repoOption} --type full" now, and check the storage of the repository',
  }),
  walMissing: defineError({
    code: 'KN0129',
    message: 'WAL is missing from the archive: {detail}',
    hint: 'no restore can pass a gap; "kornakctl backup list" shows what can be restored, and a new backup starts a new range',
  }),
  archivingFails: defineError({
    code: 'KN0130',
    message: 'WAL archiving is failing on {member}: {detail}',
    hint: "look for the cause in PostgreSQL's log; WAL accumulates on the primary until it is fixed",
  }),
  labelTooEarly: defineError({
    code: 'KN0131',
    message: "the new backup's label would precede one in the repository's history: {detail}",
    hint: 'pgBackRest makes labels from the local time, so give all members the same time and time zone with "timedatectl"; backups work again when the local time has passed the newest label',
  }),
  walNotSupplied: defineError({
    code: 'KN0132',
    message: 'replica {member} may have WAL that the archive lacks, but could not archive it: {detail}',
    hint: 'fix the cause without restarting that replica; the members keep their WAL meanwhile, up to kornak.backup.keep_unarchived_wal',
  }),
  suspended: defineError({
    code: 'KN0133',
    message:
      'archiving to {repository} has been suspended since {since}, because too much WAL waited for it; its gap begins at {file}',
    hint: 'repair or replace it; archiving then resumes with a full backup, and until then only the other repository receives WAL',
  }),
  repositoriesDiffer: defineError({
    code: 'KN0134',
    message: 'the backup repositories belong to different clusters: {detail}',
    hint: 'choose one with --repo first or --repo second',
  }),
  latestUnknown: defineError({
    code: 'KN0135',
    message: 'the {name} repository may have the latest WAL, but cannot be read: {detail}',
    hint: 'repair it, or add "--repo {other}" to restore as far as that repository goes',
  }),
  repositorySlow: defineError({
    code: 'KN0136',
    message: 'the backup repository {repository} did not answer in time: {detail}',
    hint: 'it is slow or hangs; check the load of the storage and of the network, and try again',
  }),
  repositoryUnusable: defineError({
    code: 'KN0137',
    message: 'the test of the new backup settings failed on {host}: {detail}',
    hint: 'check the address, the region and the keys, that the bucket exists, and that the key may list, read and write it; then apply the file again; this run has not written the new settings',
  }),

  // Earlier versions in a bucket.
  repoTimeUnusable: defineError({
    code: 'KN0170',
    message: 'cannot use --repo-time: {reason}',
    hint: 'it takes a past time, and needs an S3, Azure or GCS repository with versioning',
  }),
  cannotReadVersions: defineError({
    code: 'KN0171',
    message:
      'pgBackRest {found} cannot read the earlier versions in a bucket; that needs 2.54 or later, and 2.60 for a large database in S3',
    hint: NEWER_PGBACKREST,
  }),
  tooManyVersions: defineError({
    code: 'KN0172',
    message: 'this pgBackRest cannot list more than 1,000 object versions in one directory of {repository}; 2.60 can',
    hint: NEWER_PGBACKREST,
  }),
  whichBucket: defineError({
    code: 'KN0174',
    message: '--repo-time applies to one bucket, but both repositories are buckets',
    hint: 'if one is intact, it may have later WAL, so restore from it without --repo-time; choose with --repo, or for a rebuild keep only one in the cluster file',
  }),
  noStanzaThen: defineError({
    code: 'KN0173',
    message: 'the backup repository {repository} had no stanza {stanza}',
    hint: 'give --repo-time a time after the first backup and before the deletion; the bucket must have had versioning then',
  }),
  cannotSearch: defineError({
    code: 'KN0175',
    message:
      'the backup repository {repository} has no stanza {stanza} in its usual place, and the key may not search the subdirectories',
    hint: "a restore with --repo-time moves the backups to a subdirectory; let the key list and read the whole path, and check the cluster's name",
  }),

  // Operations.
  busy: defineError({
    code: 'KN0140',
    message: 'another operation is using the repository: {detail}',
    hint: 'wait until it has finished; "kornakctl operations" shows its progress',
  }),
  failed: defineError({
    code: 'KN0141',
    message: 'pgBackRest {command} failed: {detail}',
    hint: "look for the cause in this message and in PostgreSQL's log, then try again",
  }),
  timedOut: defineError({
    code: 'KN0142',
    message: '{operation} did not finish in time',
    hint: 'check the speed of the repository, or raise kornak.backup.timeout',
  }),
  cancelled: defineError({
    code: 'KN0143',
    message: '{operation} was cancelled',
    hint: 'run it again; existing backups are not affected',
  }),
  notLeader: defineError({
    code: 'KN0144',
    message: '{member} is not the primary',
    hint: 'send the request to the primary; if the leader has just changed, try again',
  }),
  invalidRequest: defineError({
    code: 'KN0145',
    message: 'invalid request: {detail}',
    hint: 'run "kornakctl backup --help" to see the options',
  }),
  replicaUnusable: defineError({
    code: 'KN0146',
    message: 'cannot use replica {member}: {detail}',
    hint: "check that it is streaming, and that it can reach the primary's kornak.backup.port",
  }),
  lastGoodBackup: defineRepositoryError({
    code: 'KN0147',
    message: 'cannot expire {label}: the remaining backups could not be restored',
    hint: 'run "kornakctl backup create{repoOption} --type full" first',
  }),
  pageErrors: defineRepositoryError({
    code: 'KN0148',
    message: 'backup {label} contains pages with invalid checksums, so the data on {member} is damaged',
    hint: 'keep the older backups, and back up another member with "kornakctl backup create{repoOption} --member NAME"; if that succeeds, reinitialize the damaged member',
  }),
  leaderChanged: defineError({
    code: 'KN0149',
    message: 'the {operation} was cancelled because {member} is no longer the primary',
    hint: 'run it again; a scheduled run is repeated automatically',
  }),
  noLeader: defineError({
    code: 'KN0150',
    message: 'cluster {cluster} has no leader',
    hint: 'run "kornakctl list" to see the members; "kornakctl backup list" works without a leader',
  }),
  retentionOverdue: defineRepositoryError({
    code: 'KN0151',
    message: 'the retention is not being applied: {detail}',
    hint: 'run "kornakctl backup expire{repoOption}", which names the cause or the operation in the way; the repository grows meanwhile',
  }),
  stalled: defineRepositoryError({
    code: 'KN0152',
    message: 'the backup was stopped, because it copied no data for {duration}',
    hint: 'check the repository and the disks, and look for a known fault of pgBackRest in "kornakctl doctor"; then run "kornakctl backup create{repoOption}"',
  }),

  // Kept backups.
  nameInUse: defineRepositoryError({
    code: 'KN0154',
    message: 'backup {label} already has the name "{name}"',
    hint: 'choose another name; to extend its date, run "kornakctl backup keep{repoOption}" with --label {label}',
  }),
  isKept: defineRepositoryError({
    code: 'KN0155',
    message: 'cannot expire {label}: it is kept as {reasons}',
    hint: 'find the kept backup in "kornakctl backup list", and first run "kornakctl backup release{repoOption} --label LABEL"',
  }),
  marksUnreadable: defineRepositoryError({
    code: 'KN0156',
    message: 'the marks that keep backup {label} are lost or unreadable, so no backup expires',
    hint: 'if a newer version of Kornak wrote them, update this one; otherwise run "kornakctl backup keep{repoOption} --label {label} --name NAME", or "kornakctl backup release{repoOption} --label {label}"',
  }),
  keptLost: defineRepositoryError({
    code: 'KN0157',
    message: 'a kept backup cannot be restored: {detail}',
    hint: 'recover its files from a snapshot of the storage or from earlier versions in the bucket; to accept the loss, run "kornakctl backup release{repoOption} --label LABEL"; no backup expires while a kept one is gone',
  }),
  keptUntested: defineRepositoryError({
    code: 'KN0158',
    message: 'the drill of kept backup {label} failed: {detail}',
    hint: 'remove the cause, and run "kornakctl backup drill{repoOption} --label {label}"',
  }),
  keptLonger: defineRepositoryError({
    code: 'KN0159',
    message: 'backup {label} is already kept as "{name}" until {until}',
    hint: 'to shorten that, keep it under another name, and then run "kornakctl backup release{repoOption} --name {name}"',
  }),
  notKept: defineRepositoryError({
    code: 'KN0168',
    message: 'backup {label} was taken, but may not be kept: {detail}',
    hint: 'run "kornakctl backup keep{repoOption} --label {label} --name {name}"',
  }),

  // Scratch copies and drills.
  noSpace: defineError({
    code: 'KN0160',
    message: 'not enough disk space in {dir}: {needed} is needed and {free} is free',
    hint: 'free some space, or use a larger disk; for restores, see --overwrite; for drills and inspections, set kornak.backup.drill.directory',
  }),
  recoveryFailed: defineRepositoryError({
    code: 'KN0161',
    message: 'PostgreSQL could not recover the restored copy: {detail}',
    hint: 'run "kornakctl backup verify{repoOption}"; if the backup or its WAL is damaged, take a new full backup',
  }),
  newTablespace: defineError({
    code: 'KN0162',
    message:
      "tablespace {name} is newer than backup {label}; replaying its creation here would overwrite the live server's files",
    hint: 'take a new backup, or restore on a host that is not a member',
  }),
  amcheckFailed: defineError({
    code: 'KN0163',
    message: 'pg_amcheck failed on the restored copy: {detail}',
    hint: 'run pg_amcheck on the live cluster too, because a backup contains any corruption that the database had',
  }),
  checkFailed: defineError({
    code: 'KN0164',
    message: 'the drill query "{sql}" {detail}',
    hint: 'check the data, or correct kornak.backup.drill.sql',
  }),
  scratchUnusable: defineError({
    code: 'KN0165',
    message: 'cannot use {dir} for the restored copy: {detail}',
    hint: 'choose a directory in which the account that runs PostgreSQL may write',
  }),
  scratchKilled: defineError({
    code: 'KN0166',
    message: 'PostgreSQL was stopped by a signal while it recovered the restored copy',
    hint: 'check the kernel log for an out-of-memory kill, then try again; the backup is not marked as damaged',
  }),
  foreignTimeline: defineError({
    code: 'KN0176',
    message: 'another server has archived timeline {timelines} into the repository; this cluster is on timeline {own}',
    hint: 'stop that server, and restore copies with --archive-mode=off; then run "kornakctl switchover" to get a higher timeline, or move the files of that timeline out of the repository; otherwise a rebuild without etcd would follow the other server',
  }),
  neverExpired: defineRepositoryError({
    code: 'KN0177',
    message: 'no backup expires, because Kornak takes none itself; backups beyond the retention: {count}',
    hint: 'check the result of "kornakctl backup expire{repoOption} --dry-run", and then run "kornakctl backup expire{repoOption}"; from then on, Kornak also applies the retention after the backups of your own job',
  }),
  offlineBackups: defineError({
    code: 'KN0178',
    message: 'these backups have no WAL range, and do not expire while the repository has kept backups: {labels}',
    hint: 'if you no longer need one, run "DATA_DIR.kornak/features/backup/pgbackrest expire --set=LABEL" as postgres on the primary',
  }),
  onlyFilesChecked: defineError({
    code: 'KN0179',
    message: 'the drill of backup {label} is incomplete, because {member} could not start PostgreSQL on it: {detail}',
    hint: 'install that version of PostgreSQL on that member, and repeat the drill. A restore of this backup needs it too',
  }),
  replayFailed: defineRepositoryError({
    code: 'KN0167',
    message: 'the backup was restored, but PostgreSQL could not replay the WAL after it: {detail}',
    hint: 'take a new backup, and run "kornakctl backup verify{repoOption}" to check the WAL; this backup is not marked as damaged',
  }),
};
