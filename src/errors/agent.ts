// KN1xxx: starting and running the agent.
import { defineError } from './problem.ts';

export const AGENT_ERRORS = {
  // Command line
  internal: defineError({
    code: 'KN1001',
    message: 'internal error: {detail}',
    hint: 'report this as a bug, with the log of the agent',
  }),
  invalidArguments: defineError({
    code: 'KN1002',
    message: 'invalid command line: {detail}',
    hint: 'run "kornak --help" to see the options',
  }),
  conflictingModes: defineError({
    code: 'KN1003',
    message: '--{mode} and --{other} cannot be used together',
    hint: 'use only one of them',
  }),
  needsValidateConfig: defineError({
    code: 'KN1004',
    message: '--strict and --print require --validate-config',
    hint: 'add --validate-config, or remove these options to run the agent',
  }),
  notGenerated: defineError({
    code: 'KN1005',
    message: 'could not generate a configuration: {detail}',
    hint: 'check --dsn, postgresql.bin_dir and the output file, which must not exist yet',
  }),
  invalidDsn: defineError({
    code: 'KN1006',
    message: '--dsn is not a valid connection string',
    hint: 'use keywords such as "host=localhost user=postgres", or a postgresql:// URL',
  }),
  notSuperuser: defineError({
    code: 'KN1007',
    message: 'role "{user}" is not a superuser',
    hint: 'name a superuser in --dsn or PGUSER',
  }),
  syncNamesReplaced: defineError({
    code: 'KN1009',
    message:
      'the configuration has synchronous_mode instead of synchronous_standby_names = {setting}, because each standby will connect under its member name',
    hint: 'commits no longer wait for other receivers in that list, such as pg_receivewal; they wait for no standby while none has an agent and streams; to make them wait, set synchronous_mode_strict after the takeover',
  }),
  serverNotLocal: defineError({
    code: 'KN1008',
    message: 'no running PostgreSQL is visible in {dataDir}',
    hint: 'run this command on the host of that server, as its system account or as root',
  }),

  // Startup
  invalidConfig: defineError({
    code: 'KN1101',
    message: 'cannot start with this configuration:\n{findings}',
    hint: 'correct these settings, and check the result with "kornak --validate-config FILE"',
  }),
  stateDirNotCreated: defineError({
    code: 'KN1103',
    message: 'could not create the state directory {stateDir}: {detail}',
    hint: 'give this user write access to its parent, or set kornak.state_dir',
  }),
  lockFailed: defineError({
    code: 'KN1104',
    message: 'could not lock the data directory {dataDir}: {detail}',
    hint: 'check that flock (util-linux) is installed and that the state directory is writable',
  }),
  dataDirInUse: defineError({
    code: 'KN1105',
    message: 'another agent (pid {pid}) is using the data directory {dataDir}',
    hint: 'stop that agent first, or change postgresql.data_dir',
  }),
  noSystemAccount: defineError({
    code: 'KN1106',
    message: 'PostgreSQL cannot run as root, and the system account {owner} does not exist',
    hint: 'create it with "useradd --system {owner}", change the owner of {dataDir}, or start kornak as another user',
  }),
  capabilitiesMissing: defineError({
    code: 'KN1107',
    message: 'kornak runs as root without {capabilities}, so it could not fence PostgreSQL, which runs as another user',
    hint: 'start kornak as the owner of the data directory, or add the capabilities (docker run --cap-add, CapabilityBoundingSet=)',
  }),
  serverHidden: defineError({
    code: 'KN1108',
    message: 'PostgreSQL is running with pid {pid}, but /proc/{pid}/cwd is not readable, so it could not be fenced',
    hint: 'start PostgreSQL with the same group and privileges as kornak: without file capabilities (setcap), setuid or setgid',
  }),
  watchdogUnavailable: defineError({
    code: 'KN1109',
    message: 'watchdog.mode is required, but {reason}',
    hint: 'install the koffi package on a supported platform, or set watchdog.mode to automatic',
  }),
  postgresLoginRefused: defineError({
    code: 'KN1110',
    message: 'the running PostgreSQL rejects the login of the agent: {detail}',
    hint: 'correct postgresql.authentication.superuser, postgresql.database or the matching line in pg_hba.conf',
  }),
  etcdLoginRefused: defineError({
    code: 'KN1111',
    message: 'etcd rejects the credentials: {detail}',
    hint: 'correct etcd3.username and etcd3.password',
  }),
  nameInUse: defineError({
    code: 'KN1112',
    message: 'a member named {name} is already running at {apiUrl}',
    hint: 'change "name" in the configuration of this member, or stop the other one',
  }),
  membersTooOld: defineError({
    code: 'KN1123',
    message: 'this release cannot run beside {members}, where Kornak is older than 0.13.0',
    hint: 'update every member to 0.12.0 and then to 0.13.0 first, or stop all agents and then update all members to this release',
  }),
  agentUnreadable: defineError({
    code: 'KN1124',
    message: 'cannot find out which configuration process {pid} uses: {detail}',
    hint: "give the pid of a running agent, and run this as root or as the agent's user",
  }),
  slotNameInUse: defineError({
    code: 'KN1113',
    message: '{name} would use the same replication slot as member {other}: {slot}',
    hint: 'choose a "name" that differs by more than case, "-", "." and "_"; if {other} is the former name of this member, wait until its key expires',
  }),
  dataVolumeMissing: defineError({
    code: 'KN1117',
    message: 'waiting for the volume with {dataDir}: {mountPoint} is not mounted',
    hint: 'mount it or an empty replacement, and add it to /etc/fstab; the agent continues by itself. If you removed the mount point on purpose, delete {path}',
  }),
  dataDirMissing: defineError({
    code: 'KN1118',
    message: 'waiting for the data directory {dataDir}: it does not exist, and this user cannot create it',
    hint: "mount its volume; for a new member or disk, give this user write access to the directory's parent. The agent continues by itself",
  }),
  addressGone: defineError({
    code: 'KN1119',
    message: 'the REST API cannot listen on {host}: this machine does not have that address',
    hint: 'if its address has changed, correct listen and connect_address under restapi and postgresql, and pg_hba on all members',
  }),
  unreadableUpgradeFile: defineError({
    code: 'KN1120',
    message: 'cannot use the record of major upgrades, {path}: {detail}',
    hint: 'if a newer version wrote it, run that version; otherwise make sure that no upgrade is unfinished, set postgresql.bin_dir and config_dir to the directories in use, and move the file away',
  }),
  unreadableChecksums: defineError({
    code: 'KN1121',
    message: 'cannot use the record of checksum failures, {path}: {detail}',
    hint: "check this member's data, then delete the file",
  }),
  clusterRunsElsewhere: defineError({
    code: 'KN1122',
    message:
      'waiting for a leader: etcd has no cluster at {prefix}, and this member is a standby of {upstream}, so it may lack commits',
    hint: 'if the address of etcd or the namespace is wrong, correct it and restart this agent; otherwise start the agent of the latest primary on this etcd; only if the primary is gone for good and stays off, start the agents of all standbys, compare their log lines "WAL position of", and on the one with the highest timeline, and then the highest LSN, run "touch {file}"',
  }),
  walEndUnknown: defineError({
    code: 'KN1125',
    message: 'could not find where the WAL of {name} ends: {detail}',
    hint: 'fix the cause, and run this again; until then, this member may have the most WAL',
  }),
  apiListenFailed: defineError({
    code: 'KN1114',
    message: 'the REST API cannot listen on {address}: {detail}',
    hint: 'free the port, or change restapi.listen',
  }),
  apiTlsUnusable: defineError({
    code: 'KN1115',
    message: 'the REST API cannot use its TLS settings: {detail}',
    hint: 'check restapi.certfile, keyfile, keyfile_password, cafile and ciphers',
  }),
  clientTlsUnusable: defineError({
    code: 'KN1116',
    message: 'could not load the TLS files for requests to other members: {detail}',
    hint: 'check ctl.certfile, ctl.keyfile, ctl.keyfile_password and ctl.cacert',
  }),

  // Configuration changes
  reloadFailed: defineError({
    code: 'KN1201',
    message: 'could not reload the configuration: {detail}',
    hint: 'the previous configuration stays in effect; fix the cause, and reload again',
  }),
  reloadInvalid: defineError({
    code: 'KN1202',
    message: 'the configuration was not reloaded because it has errors',
    hint: 'the previous configuration stays in effect; correct the errors logged above, and reload again',
  }),
  settingsRejected: defineError({
    code: 'KN1203',
    message: 'rejected the settings in {source}; PostgreSQL keeps its current settings: {report}',
    hint: 'correct these settings; if a missing library or file was the cause, install it and reload',
  }),
  settingsUntested: defineError({
    code: 'KN1204',
    message: 'could not test the settings in {source}, so they are not applied yet: {report}',
    hint: 'check the free space in the state directory and the PostgreSQL programs; the test is repeated automatically',
  }),
  settingsNotSaved: defineError({
    code: 'KN1205',
    message: 'could not save the applied configuration to disk: {detail}',
    hint: 'check the free space and the permissions of the data directory and the state directory',
  }),
  commandUnusable: defineError({
    code: 'KN1206',
    message: '{setting}: {reason}',
    hint: 'install the program on this host, or correct the setting',
  }),

  // Running
  guardNotStarted: defineError({
    code: 'KN1301',
    message: 'could not start the guard, so this member cannot become primary: {detail}',
    hint: 'see guard.log in the state directory, and check the limits on memory and processes',
  }),
  etcdFull: defineError({
    code: 'KN1302',
    message: 'etcd is full (database space exceeded) and refuses all writes: no failover or switchover is possible',
    hint: 'a running primary keeps running; do not restart it. Run "etcdctl compact REVISION" with the revision from "etcdctl endpoint status -w json", then "etcdctl defrag --cluster" and "etcdctl alarm disarm". Start etcd with --auto-compaction-retention=1h to prevent this',
  }),
  etcdEndpointsOutdated: defineError({
    code: 'KN1303',
    message: 'no configured etcd endpoint answers; using the discovered members {endpoints}',
    hint: 'update the etcd3 section before you restart this agent',
  }),
  etcdLeaderNotMoved: defineError({
    code: 'KN1310',
    message: "could not move etcd's leadership to {member}: {reason}",
    hint: 'the agent tries again later, and a failover may take longer until then. Check etcd with "kornakctl doctor"',
  }),
  logFileUnwritable: defineError({
    code: 'KN1304',
    message: 'could not write to log.dir; logging to standard error instead: {detail}',
    hint: 'check the free space and the permissions of log.dir',
  }),
  postgresLeftRunning: defineError({
    code: 'KN1305',
    message: 'PostgreSQL did not stop completely: {detail}',
    hint: 'it accepts no writes; repair the disk or restart this host before you start kornak again',
  }),
} as const;
