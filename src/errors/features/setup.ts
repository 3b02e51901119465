// KN08xx: kornakctl setup.
import { defineError } from '../problem.ts';

export const SETUP_ERRORS = {
  // The cluster file and the secrets directory.
  invalidClusterFile: defineError({
    code: 'KN0801',
    message: 'the cluster file {path} is invalid:{detail}',
    hint: 'correct these lines; "kornakctl setup init" writes a file that shows every section',
  }),
  invalidAnswer: defineError({
    code: 'KN0859',
    message: 'invalid answer for {topic}: {detail}',
    hint: 'nothing was written; "kornakctl setup init --help" shows the options and an example',
  }),
  otherUserId: defineError({
    code: 'KN0846',
    message:
      '{host} could not write to the backup repository {path}: postgres has the user ID {uid} on other nodes, but {reason}',
    hint: 'on that host, give {uid} to postgres or leave it free, with "usermod --uid" and chown; or let the share map all users to one',
  }),
  cannotAccess: defineError({
    code: 'KN0802',
    message: 'cannot use {path}: {detail}',
    hint: 'check the path and its permissions',
  }),
  noReplacement: defineError({
    code: 'KN0847',
    message: 'no replacement of the CA is in progress',
    hint: 'to begin one, run the command without --finish',
  }),
  otherReplacement: defineError({
    code: 'KN0848',
    message: 'the CA is already being replaced by a different one',
    hint: 'complete that with --finish, and then begin another replacement',
  }),
  notReadyForCa: defineError({
    code: 'KN0849',
    message: 'cannot replace the CA while these hosts are down, joining or leaving: {names}',
    hint: 'run "kornakctl setup apply" first, and then this command again',
  }),
  certificateNotServed: defineError({
    code: 'KN0850',
    message:
      'the replacement of the CA has not finished, because the new {service} certificate of {name} is not confirmed: {status}',
    hint: 'run "systemctl reload {unit}" on that host, check its log, and run the same command again',
  }),
  authorityExpired: defineError({
    code: 'KN0851',
    message: 'the CA in {dir} has expired, and all certificates with it',
    hint: 'check the clock of this machine, then run "kornakctl setup replace-ca" with the same cluster file',
  }),
  outputExists: defineError({
    code: 'KN0803',
    message: '{path} already exists',
    hint: 'choose another path, or remove it first',
  }),
  secretMissing: defineError({
    code: 'KN0804',
    message: 'the cluster file names secrets that are missing or empty in {dir}: {names}',
    hint: 'if a colleague has them, get them from there; otherwise create the directory with mode 0700, and write each value into a file of that name',
  }),
  otherAuthority: defineError({
    code: 'KN0805',
    message: '{host} trusts another certificate authority than ca.crt in {dir}',
    hint: 'copy the secrets directory from where the cluster was set up, or its CA was last replaced; if that is lost, move this one away, and setup recovers what the hosts have',
  }),
  otherPassphrase: defineError({
    code: 'KN0867',
    message: 'the file {name} in the secrets directory differs from the backup passphrase that the hosts use',
    hint: 'move that file away and apply the unchanged cluster file, which recovers the passphrase from the hosts; then give another passphrase a new secret name',
  }),
  passwordsDiffer: defineError({
    code: 'KN0806',
    message: '{path} differs between the nodes',
    hint: 'finish the password rotation that is in progress, or copy the correct file to every node',
  }),
  unknownHost: defineError({
    code: 'KN0807',
    message: 'the cluster file has no host named {name}',
    hint: 'give --local one of {names}',
  }),
  secretsNotShared: defineError({
    code: 'KN0808',
    message: '{dir} has no certificate authority, and all hosts must use the same one',
    hint: 'apply the file on {first} first, and copy that directory from there',
  }),
  invalidConfig: defineError({
    code: 'KN0809',
    message: '{path} on {host} would be invalid:{detail}',
    hint: 'correct the file with that name in the secrets directory, or the setting in the cluster file',
  }),

  // Checks of the hosts.
  checksFailed: defineError({
    code: 'KN0810',
    message: '{count} checks failed ({codes}); nothing was changed',
    hint: 'fix the problems above, and run the command again',
  }),
  unreachable: defineError({
    code: 'KN0811',
    message: 'cannot log in to {host}: {detail}',
    hint: 'make "ssh {destination}" work without a prompt (key, host key, and the ssh section of the cluster file), or replace a lost node in the file',
  }),
  noSudo: defineError({
    code: 'KN0812',
    message: 'cannot become root on {host}: {detail}',
    hint: 'install sudo and add "USER ALL=(ALL) NOPASSWD: ALL" to a file in /etc/sudoers.d there, or set ssh.user to root',
  }),
  unsupportedSystem: defineError({
    code: 'KN0813',
    message: '{host} runs {system}; setup supports Debian and Ubuntu with systemd and iproute2',
    hint: 'run "kornakctl setup render FILE --out DIR", and install the files with your own tools',
  }),
  wrongAddress: defineError({
    code: 'KN0814',
    message: '{host} has no interface with that address; it has {addresses}',
    hint: 'write the address of its network interface in the cluster file, and the address for SSH as ssh_host',
  }),
  sameMachine: defineError({
    code: 'KN0815',
    message: '{host} and {other} are the same machine',
    hint: 'list each machine once',
  }),
  portInUse: defineError({
    code: 'KN0816',
    message: 'port {port} on {host} is in use by {program}',
    hint: 'stop that program; the ports of PostgreSQL and the proxies can also be changed in the cluster file, such as proxy.health_port for 5002',
  }),
  stockInUse: defineError({
    code: 'KN0817',
    message: '{unit} on {host} uses port {port}, and is not turned off because {use}',
    hint: 'if you no longer need it, run "{command}" there; its data stays',
  }),
  diskFull: defineError({
    code: 'KN0818',
    message: '{host} has {free} free for {path}, and needs {needed}',
    hint: 'free some space, or mount a larger disk there',
  }),
  clockSkew: defineError({
    code: 'KN0819',
    message: 'the clock of {host} is at least {seconds} s ahead of that of {other}',
    hint: 'synchronize the clocks, for example with "timedatectl set-ntp true"',
  }),
  blocked: defineError({
    code: 'KN0820',
    message: '{host} cannot reach {other} on port {ports}',
    hint: 'allow these TCP ports between the hosts in every firewall and security group',
  }),
  foreignData: defineError({
    code: 'KN0821',
    message: '{path} on {host} holds {contents}',
    hint: 'move that directory away, or choose another postgresql.data_dir; setup never deletes data, and "kornakctl setup init --from HOST" adopts a running server',
  }),
  otherIdentity: defineError({
    code: 'KN0822',
    message: '{host} is already set up as {name} of cluster {cluster}',
    hint: 'use those names, or first remove the machine from that cluster by taking it out of its file',
  }),
  foreignFile: defineError({
    code: 'KN0823',
    message: '{path} on {host} exists, and was not written by this version of setup',
    hint: 'move it away if it is no longer needed; to adopt a running cluster, begin with "kornakctl setup init --from HOST"',
  }),
  fixedSetting: defineError({
    code: 'KN0824',
    message: '{key} is {current} on {host}, and setup cannot change it to {wanted}',
    hint: 'restore the old value; to get the new one, create another cluster and move the data; for another disk, keep the path, as in "Changing machines" in the manual',
  }),
  versionChange: defineError({
    code: 'KN0879',
    message: 'the cluster runs PostgreSQL {from}, and setup cannot change it to {to}: {reason}',
    hint: '{remedy}',
    advice: 'check the version in the cluster file against the one that the cluster runs',
  }),
  packageUnavailable: defineError({
    code: 'KN0825',
    message: '{host} needs the package {name}, but {detail}',
    hint: 'for every PostgreSQL version and most extensions, set apt.postgresql to true in the cluster file; otherwise add an apt repository that has it, or use etcd.existing',
  }),
  aptListsStale: defineError({
    code: 'KN0868',
    message: '{host} cannot refresh its package lists: {detail}',
    hint: 'run "apt-get update" there, and correct its sources, its DNS or its route to the mirror',
  }),
  aptSourceUnusable: defineError({
    code: 'KN0869',
    message: "{host} cannot use a repository in the cluster file's apt section: {detail}",
    hint: 'check the URL and the key, and remove other entries for that repository from /etc/apt; to go on without it, remove it from the cluster file',
  }),
  extensionMissing: defineError({
    code: 'KN0898',
    message: 'an extension in the cluster file is not installed on {host}, which lacks {files}',
    hint: 'correct its name, or name its Debian package in databases.DATABASE.extensions.NAME.packages',
  }),
  noPackageFile: defineError({
    code: 'KN0826',
    message: '{host} needs the Kornak package, and {name} was not found',
    hint: 'put that file beside the cluster file, or name it with --package; "npm run package" builds it',
  }),
  noLinuxNode: defineError({
    code: 'KN0897',
    message: "the hosts' package needs Node.js for Linux on {architecture}, which was not downloaded",
    hint: 'agree to the download in a terminal, run "npm run package -- --node download --arch {architecture}" in the clone, or verify {url} and put it beside the cluster file',
  }),
  packageNotBuilt: defineError({
    code: 'KN0899',
    message: 'could not build {name}: {detail}',
    hint: 'run "npm run package" in the clone to see all of its output, or name a package with --package',
  }),
  versionUnknown: defineError({
    code: 'KN0827',
    message: 'cannot choose a PostgreSQL version, because the nodes run {systems}',
    hint: 'set postgresql.version in the cluster file',
  }),
  unknownParameter: defineError({
    code: 'KN0828',
    message: 'PostgreSQL on {host} has no parameter {name}',
    hint: 'did you mean {near}?',
  }),

  etcdUnreachable: defineError({
    code: 'KN0829',
    message: '{host} cannot connect to any member of the existing etcd: {endpoints}',
    hint: 'check etcd.existing.hosts, that etcd is running, and the firewalls between them',
  }),
  olderKornakctl: defineError({
    code: 'KN0896',
    message: 'this kornakctl has version {own}, but {host} has Kornak {version}',
    hint: 'update kornakctl to {version}; in an emergency, add --allow-older-kornakctl, which can remove newer settings, and gives new hosts the older package',
  }),
  programTooOld: defineError({
    code: 'KN0870',
    message: '{host} needs {name} {oldest} or later{purpose}, but has only {found}',
    hint: 'install a newer version there (for pgBackRest and PgBouncer, set apt.postgresql to true in the cluster file), or {alternative}',
  }),
  virtualIpInUse: defineError({
    code: 'KN0871',
    message: 'the virtual IP {address} is in use by {holder}',
    hint: 'choose a free address for proxy.virtual_ip, or stop the service that holds this one',
  }),
  virtualIpOffLink: defineError({
    code: 'KN0872',
    message: '{host} has no interface on the network of the virtual IP {address}',
    hint: 'choose an address in a subnet that all proxy.hosts share; without one, remove proxy.virtual_ip, and use "kornakctl connect --local-proxy" or proxy.load_balancer',
  }),
  virtualIpNotCarried: defineError({
    code: 'KN0873',
    message: 'the cluster file is applied, but the virtual IP {address} does not work on this network: {reason}',
    hint: 'check the firewalls; most clouds allow no virtual IP, so there remove proxy.virtual_ip, and use "kornakctl connect --local-proxy" or proxy.load_balancer',
  }),

  // Changes that are refused.
  quorumAtRisk: defineError({
    code: 'KN0830',
    message: 'cannot {change} the etcd member on {host}: {reason}',
    hint: 'repair the members that are down, or take those out of the cluster file first',
  }),
  etcdWithoutQuorum: defineError({
    code: 'KN0831',
    message: 'etcd has no quorum, so its members cannot be changed',
    hint: 'start kornak-etcd.service on a majority of the current members; if they or their data are lost, run "kornakctl setup recover"',
  }),
  unknownEtcdMember: defineError({
    code: 'KN0832',
    message: 'etcd has a member {name} ({address}) that setup did not add',
    hint: 'add it to etcd.hosts, or remove it with "etcdctl member remove"',
  }),
  dataAtRisk: defineError({
    code: 'KN0833',
    message: 'cannot remove {host}, which may hold the only current copy of the data: {reason}',
    hint: 'keep it in the file until another node is the primary or a streaming replica; if all nodes are lost, add --from-backup; to start a new, empty cluster instead, delete hosts.json in the secrets directory',
  }),
  stillRunning: defineError({
    code: 'KN0834',
    message: 'cannot remove {host}: setup cannot log in to it, but it is still a member of the cluster',
    hint: 'restore SSH access, or switch the machine off and wait until "kornakctl list" no longer shows it; if it has a new address, reboot it and wait likewise',
  }),
  paused: defineError({
    code: 'KN0835',
    message: 'cannot remove a node while the cluster is in maintenance mode',
    hint: 'run "kornakctl resume" first',
  }),
  localRemoval: defineError({
    code: 'KN0836',
    message: 'removing a host or one of its services needs access to the other hosts',
    hint: 'run the command without --local',
  }),

  foreignEtcdData: defineError({
    code: 'KN0838',
    message: '{path} on {host} holds the data of an earlier etcd member',
    hint: 'move that directory away; setup never deletes data',
  }),
  clusterSilent: defineError({
    code: 'KN0837',
    message: 'the services are running, but no node can read the state of the cluster from etcd',
    hint: 'run "kornakctl doctor" on a node, and repair etcd first',
  }),
  sharedSlot: defineError({
    code: 'KN0839',
    message: 'the new node {other} would share the replication slot {slot} with {name}, which leaves after it joins',
    hint: 'give the new node exactly the old name, or one that differs in more than letter case, dots, hyphens and underscores',
  }),
  otherAccess: defineError({
    code: 'KN0845',
    message: 'user {name} has {current} access to {database}, and setup cannot change it to {wanted}',
    hint: 'restore the old value, or run this on the primary and then apply the file again: {sql}',
  }),

  // Applying a plan.
  planChanged: defineError({
    code: 'KN0840',
    message: 'the plan is now {current}, not {expected}; nothing was changed',
    hint: 'the cluster file or a host has changed; review the new plan with "kornakctl setup plan"',
  }),
  connectionLost: defineError({
    code: 'KN0841',
    message: 'lost the connection to {host} in the step "{step}", which may or may not have finished: {detail}',
    hint: 'restore the connection, and run the same command again; it continues where it stopped',
  }),
  stepFailed: defineError({
    code: 'KN0842',
    message: 'the step "{step}" failed on {host}: {detail}',
    hint: 'fix the cause, and run the same command again; it continues where it stopped',
  }),
  reloadUndone: defineError({
    code: 'KN0889',
    message: 'the reload of {unit} on {host} failed, so its previous configuration was restored: {fault}',
    hint: 'read "journalctl -u {unit}" there, correct the cluster file, and apply it again',
  }),
  reloadNotUndone: defineError({
    code: 'KN0890',
    message:
      'the reload of {unit} on {host} failed ({fault}), and restoring its previous configuration failed too: {detail}',
    hint: 'clients of that host may fail now; run "kornakctl doctor", and read "journalctl -u {unit}" there',
  }),
  callNotStarted: defineError({
    code: 'KN0864',
    message: 'could not run Kornak on {host} to {work}: {why}',
    hint: 'check that SSH and sudo work without a prompt, that the kornak package is installed, and that /run has free space',
  }),
  callFailed: defineError({
    code: 'KN0865',
    message: 'could not {work} on {host}: {why}',
    hint: 'fix the cause, and run the same command again',
  }),
  callOutcomeUnknown: defineError({
    code: 'KN0866',
    message: '{host} was asked to {work}, and may or may not have finished: {why}',
    hint: 'check the host and the connection, and run the same command again; it continues where it stopped',
  }),
  declined: defineError({
    code: 'KN0844',
    message: 'the plan was not applied',
    hint: 'answer y, or pass --force or --plan ID to skip the prompt',
  }),
  unhealthy: defineError({
    code: 'KN0843',
    message: 'the plan was applied, but "kornakctl doctor" on {host} reports a critical problem or could not run',
    hint: 'follow the advice above',
  }),

  // Updates.
  notApplied: defineError({
    code: 'KN0880',
    message:
      '{host} is not set up with the hosts and services in the cluster file, or for the running version of PostgreSQL',
    hint: 'run "kornakctl setup apply" first',
  }),
  notReady: defineError({
    code: 'KN0881',
    message: 'cannot update {host} now: {reason}',
    hint: 'repair the cluster, and run the command again; "kornakctl doctor" on a node shows what is wrong, and "kornakctl setup apply" starts stopped services',
  }),
  needsDowntime: defineError({
    code: 'KN0882',
    message: 'updating {host} would interrupt the service: {reason}',
    hint: 'add a host that can take its place, or accept the interruption with --allow-downtime',
  }),
  noCommonVersion: defineError({
    code: 'KN0883',
    message: 'no version of {name} can be installed on all hosts without a downgrade: {detail}',
    hint: 'if the hosts run different Debian releases, follow docs/operate/debian-upgrade.md; otherwise give them the same apt repositories, name a Kornak package for each architecture with --package, or leave the program out with --only',
  }),
  etcdJump: defineError({
    code: 'KN0884',
    message: 'etcd cannot be updated from {from} to {to} in one step',
    hint: 'update to {needed} or a later release of that series first, by pinning it in apt; or leave etcd out with --only',
  }),
  badPackageFile: defineError({
    code: 'KN0885',
    message: 'cannot install {path}: {reason}',
    hint: 'give --package a Kornak package for the architecture of the hosts; setup does not downgrade',
  }),
  unknownProgram: defineError({
    code: 'KN0886',
    message: 'setup does not update a program named {name}',
    hint: 'give --only one or more of {names}, separated by commas',
  }),
  updatedHostFails: defineError({
    code: 'KN0888',
    message: '{host} is up to date, but {reason}',
    hint: 'repair that host first; if a new version is the cause, replace it there, and pin the working one in apt',
  }),
  updateDeclined: defineError({
    code: 'KN0887',
    message: 'the cluster was not updated',
    hint: 'answer y, or pass --force to skip the prompt',
  }),
};
