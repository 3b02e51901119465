import { defineError } from '../problem.ts';

export const ADMIN_ERRORS = {
  invalidName: defineError({
    code: 'KN0701',
    message: '{name} cannot be used as a name: {reason}',
    hint: 'choose another name; a letter outside ASCII takes 2 to 4 bytes',
  }),
  invalidPassword: defineError({
    code: 'KN0702',
    message: 'the password cannot be used: {reason}',
    hint: 'give one line of UTF-8 text at the prompt, on standard input or in a file',
  }),
  roleConflict: defineError({
    code: 'KN0703',
    message: 'role "{name}" already exists with other rights: {difference}',
    hint: '"kornakctl user list" shows its rights; if it is the user that you mean, set its access with "kornakctl user access", or else choose another name',
  }),
  otherPassword: defineError({
    code: 'KN0704',
    message: 'user "{name}" already exists, and its stored password is not this one',
    hint: 'change it with "kornakctl user password"',
  }),
  noUser: defineError({
    code: 'KN0705',
    message: 'there is no user "{name}"',
    hint: '"kornakctl user list" shows the users; names are case-sensitive',
  }),
  noLogin: defineError({
    code: 'KN0736',
    message: 'role "{name}" cannot log in, because it lacks the LOGIN attribute',
    hint: 'if it should log in, run this in "kornakctl psql", and repeat the command: ALTER ROLE {role} LOGIN;',
  }),
  userInUse: defineError({
    code: 'KN0706',
    message: 'user "{name}" owns objects or has privileges in: {databases} {statements}',
    hint: 'run these statements with "kornakctl psql -d DATABASE", and repeat the command; until then the user can still log in, so replace a leaked password with "kornakctl user password"',
  }),
  databaseNotPrepared: defineError({
    code: 'KN0707',
    message: 'database "{database}" {reason}',
    hint: 'run "kornakctl database create" first; it also adds the roles to an existing database',
  }),
  otherOwner: defineError({
    code: 'KN0708',
    message:
      'database "{database}" is owned by "{owner}", and has no owner role through which another user could share it',
    hint: 'use --access read-write, or make a copy that the user owns: "kornakctl dump restore --database DATABASE --as NAME --owner USER"',
  }),
  superuserOwner: defineError({
    code: 'KN0732',
    message: 'user "{name}" cannot share database "{database}": it would act as "{owner}", which {reason}',
    hint: 'give it read-write access instead, or first take that right from the owner; setup can create extensions, so migrations need no superuser',
  }),
  administered: defineError({
    code: 'KN0733',
    message: 'role "{name}" is administered by {administrators}, who would gain whatever it is granted',
    hint: 'choose another name; if this is intended, give the access with "kornakctl user create --allow-administered", or an attribute with ALTER ROLE',
  }),
  unsafeCreateRole: defineError({
    code: 'KN0734',
    message:
      'user "{name}" cannot get createrole, because on PostgreSQL {version} that leads to the rights of a superuser',
    hint: 'upgrade to PostgreSQL 16 or later, or create the roles for the application: a login with "kornakctl user create", and a role that it switches to with: kornakctl psql -c "CREATE ROLE new_role ROLE app_user"',
  }),
  accessStays: defineError({
    code: 'KN0735',
    message: 'cannot reduce the access of user "{name}" to database "{database}": {reason}',
    hint: 'nothing was changed; "kornakctl user list" shows its roles, and a restored copy shares the roles of its original',
  }),
  hasOwner: defineError({
    code: 'KN0717',
    message: 'database "{database}" already belongs to the user "{owner}"',
    hint: 'to replace that user, run "kornakctl user drop" for it first; that keeps its objects',
  }),
  noOwnerAccess: defineError({
    code: 'KN0718',
    message: 'user "{name}" has no owner access to database "{database}"',
    hint: 'give it with "kornakctl user create NAME --database DATABASE --access owner"',
  }),
  swappedOwner: defineError({
    code: 'KN0730',
    message: 'the arguments look swapped: "{user}" is a user, and "{database}" is a database',
    hint: 'name the database first: kornakctl database owner DATABASE USER',
  }),
  dropStopped: defineError({
    code: 'KN0731',
    message: 'user "{name}" can no longer log in, and dropping it stopped halfway: {detail}',
    hint: 'to finish, fix the cause, such as a session that locks a table, and run the same command again; to keep the user, run ALTER ROLE {role} LOGIN in "kornakctl psql", and then "kornakctl database owner DATABASE USER" for each database that it owned',
  }),
  ownerIsLoading: defineError({
    code: 'KN0719',
    message: 'an import or a restore is loading data for the owner of database "{database}"',
    hint: 'repeat the command when that has finished, or has been aborted',
  }),
  agentRole: defineError({
    code: 'KN0709',
    message: 'the agents log in as "{name}", so this command cannot change it',
    hint: 'change its password with "kornakctl secrets rotate"',
  }),
  poolerRole: defineError({
    code: 'KN0716',
    message: 'PgBouncer logs in as "{name}" to look up passwords, so this command cannot change it',
    hint: 'change the role with SQL, and update the auth_file of every PgBouncer to match',
  }),
  planChanged: defineError({
    code: 'KN0710',
    message: 'the roles or databases changed after the plan was shown',
    hint: 'nothing was changed; run the command again',
  }),
  sqlFailed: defineError({
    code: 'KN0711',
    message: 'PostgreSQL on {name} did not complete the request: {detail}',
    hint: 'fix the cause and run the same command again; it continues with what is left',
  }),
  notPrimary: defineError({
    code: 'KN0712',
    message: '{name} is not a running primary',
    hint: 'wait until "kornakctl list" shows a leader; a standby cluster gets its users from its source',
  }),
  noLeader: defineError({
    code: 'KN0713',
    message: 'cluster {cluster} has no leader',
    hint: '"kornakctl explain" says why',
  }),
  stdinNeedsForce: defineError({
    code: 'KN0714',
    message: 'the plan cannot be confirmed, because standard input holds the password',
    hint: 'add --force or --dry-run, or use --password-file',
  }),
  noPassword: defineError({
    code: 'KN0737',
    message: 'standard input ended before the password of {name} was given',
    hint: 'pass --password-file FILE or --password-stdin, or run the command in a terminal',
  }),
  runOnLeader: defineError({
    code: 'KN0715',
    message: 'a password cannot be sent to {name}, because its REST API does not use both TLS and authentication',
    hint: 'run the same command on {name}, as the user of its agent: {command}',
  }),
  authorityExpiring: defineError({
    code: 'KN0729',
    message: 'the CA expires on {date}, and its certificates cannot be renewed beyond that day',
    hint: 'replace it before then: run "kornakctl setup replace-ca" if setup installed the cluster, or follow docs/install/by-hand.md',
  }),
  unusableAuthority: defineError({
    code: 'KN0720',
    message: 'the CA cannot issue certificates: {reason}',
    hint: 'give a valid CA certificate and its unencrypted key, or create a new CA with "kornakctl tls init" in another directory',
  }),
  invalidHost: defineError({
    code: 'KN0721',
    message: '{host} is not a host name or an IP address',
    hint: 'write it without a scheme or a port, such as db.example.com or 10.0.0.5',
  }),
  noAuthority: defineError({
    code: 'KN0722',
    message: '{dir} has no ca.crt and ca.key',
    hint: 'give the directory of the CA with --dir, create a CA with "kornakctl tls init", or install your own certificates with --from',
  }),
  otherAuthority: defineError({
    code: 'KN0723',
    message: '{dir} already has another CA',
    hint: 'choose another directory with --dir',
  }),
  certificateRefused: defineError({
    code: 'KN0724',
    message: 'the {service} certificate of {name} cannot be installed: {reason}',
    hint: 'give a valid certificate for this host with its key; first add a new CA to the CA files of all members and clients',
  }),
  installByHand: defineError({
    code: 'KN0725',
    message: 'certificates that were not installed: {count}',
    hint: 'follow the steps above, and check the result with "kornakctl tls status"',
  }),
  cannotWrite: defineError({
    code: 'KN0726',
    message: 'cannot write {path}: {detail}',
    hint: 'choose a directory that you may write to',
  }),
  noCertificates: defineError({
    code: 'KN0727',
    message: '{dir} has no certificate for any service of any member',
    hint: 'name the files hosts/MEMBER/SERVICE.crt and .key; "kornakctl tls status" lists the members and services',
  }),
  unknownMember: defineError({
    code: 'KN0728',
    message: '{name} is not one of: {names}',
    hint: 'check the spelling',
  }),
  invalidNetwork: defineError({
    code: 'KN0740',
    message: '{text} is not an IP address or a network',
    hint: 'write an address such as 10.0.0.5, or a network such as 10.0.0.0/24',
  }),
  invalidPort: defineError({
    code: 'KN0741',
    message: '{port} is not a port number',
    hint: 'use a whole number from 1 to 65535',
  }),
  unresolvedHost: defineError({
    code: 'KN0742',
    message: 'cannot find the IP address of {host}: {detail}',
    hint: 'run the command on a machine that resolves the host names of the cluster',
  }),
  etcdMembersUnknown: defineError({
    code: 'KN0743',
    message: 'etcd did not list its members',
    hint: 'try again when etcd is healthy; without the list, an etcd member could be left out',
  }),
  hardwareUnknown: defineError({
    code: 'KN0744',
    message: 'cannot measure the hardware of {names}',
    hint: 'start these members and upgrade them to this version, or describe the smallest one with --memory and --cores',
  }),
  membersMissing: defineError({
    code: 'KN0750',
    message: 'members are down or unreachable: {names}',
    hint: 'nothing was changed; run "kornakctl doctor", repair them and try again, or leave out a member that is gone for good with --skip',
  }),
  rotationIncomplete: defineError({
    code: 'KN0751',
    message: 'rotation {id} is not complete: {detail}',
    hint: 'run "kornakctl secrets rotate --resume" when all members are up and have caught up; if an agent cannot log in to its PostgreSQL, first run "kornakctl secrets activate" on that member',
  }),
  stageByHand: defineError({
    code: 'KN0752',
    message: 'passwords cannot be sent to {names}, because the REST API does not use both TLS and authentication',
    hint: 'nothing was changed; follow the steps above',
  }),
  notStaged: defineError({
    code: 'KN0753',
    message: 'the passwords of rotation {id} are not stored on {names}',
    hint: 'run "kornakctl secrets stage" there, or cancel the rotation with "kornakctl secrets rotate --abort"',
  }),
  otherRotation: defineError({
    code: 'KN0754',
    message: 'rotation {id} is in progress on {name}',
    hint: 'finish it with "kornakctl secrets rotate --resume"',
  }),
  passwordNotStorable: defineError({
    code: 'KN0755',
    message: '{name} cannot store a new {role} password: {reason}',
    hint: "give the role a password_file of its own that the agent's user owns, in a directory that it may write to, and reload the member",
  }),
  rolesDiffer: defineError({
    code: 'KN0756',
    message: 'the members disagree on the {role} role: {detail}',
    hint: 'give it the same user name and a password on every member, or select other roles with --role',
  }),
  nothingToRotate: defineError({
    code: 'KN0757',
    message: 'no member has a password for {roles} in its configuration',
    hint: 'set password or password_file below postgresql.authentication',
  }),
  invalidRotationFile: defineError({
    code: 'KN0758',
    message: '{path} is not a password rotation of this version of Kornak',
    hint: 'use the file that "kornakctl secrets rotate" wrote, and the same version on all members',
  }),
  otherCluster: defineError({
    code: 'KN0759',
    message: '{name} belongs to cluster {scope}, but the passwords are for {wanted}',
    hint: 'check the file given with -c',
  }),
  notOnMember: defineError({
    code: 'KN0760',
    message: 'this command must run on a member: {reason}',
    hint: "run it as root or as the agent's user, with -c and the member's own configuration file",
  }),
  paused: defineError({
    code: 'KN0761',
    message: 'cluster {cluster} is in maintenance mode, in which the agents do not update PostgreSQL',
    hint: 'run "kornakctl resume" first',
  }),
  secretRefused: defineError({
    code: 'KN0770',
    message: '{name} accepts secrets only in an authenticated request over TLS',
    hint: 'set restapi.certfile and restapi.authentication, or run the command on that member',
  }),
  certificateUnchecked: defineError({
    code: 'KN0779',
    message: '{name} has stored its new certificates, but could not check that they are in use: {reason}',
    hint: 'check the log of that server, and then run "kornakctl tls status"',
  }),
  cannotReload: defineError({
    code: 'KN0771',
    message: '{name} cannot reload its configuration: {detail}',
    hint: "check the member's log, fix the cause, and run the command again",
  }),
  busy: defineError({
    code: 'KN0772',
    message: '{name} is busy with another change of users, passwords or certificates',
    hint: 'try again when that has finished',
  }),
  invalidRequest: defineError({
    code: 'KN0773',
    message: 'the request has a missing or invalid field "{field}"',
    hint: 'use the same version of kornakctl as the member',
  }),
  noMember: defineError({
    code: 'KN0774',
    message: '{name} has no agent',
    hint: 'set kornak.admin only in the file of a member',
  }),
};
