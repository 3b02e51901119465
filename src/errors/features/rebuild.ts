// KN27xx: taking an installed cluster over again, and rebuilding one from its backups.
import { defineError } from '../problem.ts';

export const REBUILD_ERRORS = {
  authorityKeyLost: defineError({
    code: 'KN2701',
    message: '{host} needs a new certificate, but {dir} does not have the key of the CA',
    hint: 'get the secrets from a colleague or a backup: see "Working as a team" in the manual; only if every copy is lost, replace the CA as "Disasters" describes',
  }),
  noNodeAnswers: defineError({
    code: 'KN2702',
    message: 'cannot recover the file of cluster {cluster}: {reason}',
    hint: 'give --from a database node that setup has configured; if none is left, use "kornakctl setup apply --from-backup"',
  }),
  noRepository: defineError({
    code: 'KN2710',
    message: 'the cluster file has no backup section, so there is no repository to restore from',
    hint: 'add backup.repository, with its credentials and any backup.passphrase',
  }),
  notBare: defineError({
    code: 'KN2711',
    message: '{host} already belongs to cluster {cluster}, and --from-backup needs new machines',
    hint: 'to replace the data of a running cluster, use "kornakctl restore"; to keep the data of a surviving node, use "kornakctl setup recover"',
  }),
  emptyRepository: defineError({
    code: 'KN2712',
    message: 'the repository {repository} has no backups',
    hint: 'check its address in the cluster file; a directory must be mounted on every node; if a bucket with versioning was emptied, add --repo-time with a time just before that',
  }),
  otherRepository: defineError({
    code: 'KN2713',
    message: 'the repository {repository} has the backups of {found}, not of {cluster}',
    hint: 'check its address; cluster and any backup.stanza in the file must be those of the lost cluster; if its backups were deleted from a bucket with versioning, add --repo-time',
  }),
  otherVersion: defineError({
    code: 'KN2714',
    message: 'the backup is from PostgreSQL {found}, but postgresql.version is {wanted}',
    hint: 'set it to {found}, and upgrade after the rebuild',
  }),
  unfinished: defineError({
    code: 'KN2715',
    message: 'the rebuild of cluster {cluster} from its backups has not finished',
    hint: 'continue it with "kornakctl setup apply FILE {flags}"',
  }),
  otherRebuild: defineError({
    code: 'KN2716',
    message: 'these hosts have already begun to restore with other options: {flags}',
    hint: 'continue with those options, or reinstall the machines; a rehearsal cannot take over the archive later',
  }),
  originalRuns: defineError({
    code: 'KN2717',
    message: 'cannot take over the archive: {host} is still a node of cluster {cluster}, and may have newer data',
    hint: 'to rehearse, leave out --take-over-archive; to keep its data, use "kornakctl setup recover"; otherwise turn it off for good',
  }),
  originalAnswers: defineError({
    code: 'KN2721',
    message:
      'cannot take over the archive: {host} was a node of the original, accepts connections on port {port}, and allows no login',
    hint: 'turn it off for good; if it is now another machine, give setup SSH access to it, or block its address on {witness}',
  }),
  shorterRetention: defineError({
    code: 'KN2722',
    message: 'the retention in the cluster file would keep only {kept} of the {count} full backups in {repository}',
    hint: 'raise {key} in the file; you can lower it after the rebuild',
  }),
  readOnlyFile: defineError({
    code: 'KN2723',
    message: 'cannot take over the archive: the cluster file has backup.read_only, so it describes a copy',
    hint: "leave out --take-over-archive; to replace a lost original, use the original's file",
  }),
  etcdHasCluster: defineError({
    code: 'KN2718',
    message: 'etcd already has a cluster named {cluster}',
    hint: 'rehearse on new machines without etcd.existing; only if that cluster is lost for good, run "kornakctl remove {cluster}" on a new node, and then this command again',
  }),
  rehearsalHost: defineError({
    code: 'KN2719',
    message: '{host} is part of a rehearsal, but {other} is not',
    hint: "reinstall a rehearsal's machine before you use it in another cluster",
  }),
  repositoryInUse: defineError({
    code: 'KN2724',
    message:
      '{repository} already has backups of {found}, and the cluster file does not say whether they are encrypted',
    hint: 'add a passphrase or "encrypt: false" to the backup section; to restore those backups, also add --from-backup',
  }),
  passphraseDropped: defineError({
    code: 'KN2725',
    message: "the backups are encrypted with the generated passphrase, and a repository's encryption cannot change",
    hint: 'remove "encrypt: false" from the backup section, or name another repository',
  }),
  encryptionUndecided: defineError({
    code: 'KN2729',
    message:
      'the bucket in {section} is new to this cluster, and would get unencrypted backups; encryption cannot be added later',
    hint: 'put a long random passphrase into a file in the secrets directory, and name that file in {section}.passphrase.secret; for unencrypted backups, set {section}.encrypt to false',
  }),
  nodeFailed: defineError({
    code: 'KN2720',
    message: '{host} could not {work}: {detail}',
    hint: 'fix the cause, and run the same command again',
  }),
};
