// What a member's file may hold. The descriptions are what users read about each item.
import { z } from 'zod';
import { LEADER_TTL_MS_MIN } from '../../core/settings/leader-ttl.ts';
import * as field from './fields.ts';
import { POSTGRES_PROGRAMS } from '../local-config.ts';
import { LOG_LEVELS } from '../log-config.ts';

const basicAuthentication = (who: string) =>
  field.optionalSection(`User name and password ${who}.`, {
    username: field.text('User name.'),
    password: field.requiredSecret('Password.'),
  });

const noThreads = field.other('Accepted, and not needed: there is no pool of threads.', 'integer', 'string');

const restapi = field.section('The REST listener of this member.', {
  listen: field.hostPort('Address and port to listen on; an empty host or * stands for every address.'),
  connect_address: field.optionalHostPort('Address and port under which the other members reach the listener.'),
  authentication: basicAuthentication('demanded for requests that change something'),
  certfile: field.optionalText('Certificate of the listener, in PEM; with it the listener speaks HTTPS.'),
  keyfile: field.optionalText('Key of the certificate, where it is not in the same file.'),
  keyfile_password: field.secret('Passphrase of the key.'),
  cafile: field.optionalText('Certificate authority that certificates of clients are checked against.'),
  ciphers: field.optionalText('Ciphers that are allowed, in the words of OpenSSL.'),
  verify_client: field.choice('Who must show a certificate: nobody, who asks for changes, or everybody.', [
    'none',
    'optional',
    'required',
  ]),
  allowlist: field.lines('Hosts, addresses and networks that may ask for changes; without it everybody may.'),
  allowlist_include_members: field.flag('The other members may ask for changes too.'),
  http_extra_headers: field.headers('Headers added to every answer.'),
  https_extra_headers: field.headers('The same where the listener speaks HTTPS; these go before the others.'),
  request_queue_size: field.wholeNumber('Connections that may wait to be accepted.', { min: 0, max: 4096 }),
  thread_pool_size: noThreads,
  server_tokens: field.choice('What the Server header tells.', ['original', 'minimal', 'productonly']),
});

const etcdHosts = z
  .union([z.string(), z.array(z.string())], { error: 'must be a list of host:port, or text with commas between them' })
  .nullish()
  .describe('Several members of etcd.');

const etcd3 = field.section('The store: etcd, version 3 of its API.', {
  host: field.optionalText('One member of etcd, as host or host:port.'),
  hosts: etcdHosts,
  port: z
    .int({ error: 'must be a port' })
    .min(1, { error: 'must be a port' })
    .max(65_535, { error: 'must be a port' })
    .nullish()
    .describe('Port where host or hosts name none.'),
  url: field.optionalText('One member of etcd as a URL, which may hold user name and password.'),
  proxy: field.optionalText('URL of a proxy before etcd; used like url.'),
  protocol: z
    .enum(['http', 'https'], { error: 'must be http or https' })
    .nullish()
    .describe('How to speak to host and hosts.'),
  username: field.optionalText('User of etcd.'),
  password: field.secret('Password of the user.'),
  cacert: field.optionalText('Certificate authority that the certificate of etcd is checked against.'),
  cert: field.optionalText('Certificate that is shown to etcd.'),
  key: field.optionalText('Key of that certificate, where it is not in the same file.'),
  srv: field.optionalText('Domain whose SRV records name the members of etcd.'),
  discovery_srv: field.optionalText('Another name of srv.'),
  srv_domain: field.optionalText('Another name of srv.'),
  srv_suffix: field.optionalText('Appended to the service in the names of the SRV records.'),
  use_proxies: field.flag('Use what is named here alone, not the members that etcd itself names.'),
  version_prefix: field.optionalText(
    "Prefix of the paths of etcd's gateway, such as /v3; found out where it is not given.",
  ),
});

const roleFields = {
  username: field.text('Name of the role.'),
  password: field.secret('Its password.'),
  sslmode: field.choice("libpq's sslmode.", ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full']),
  sslcert: field.optionalText("libpq's sslcert: certificate of the client."),
  sslkey: field.optionalText("libpq's sslkey: key of that certificate."),
  sslpassword: field.secret("libpq's sslpassword: passphrase of that key."),
  sslrootcert: field.optionalText("libpq's sslrootcert: authority that the server's certificate is checked against."),
  sslcrl: field.optionalText("libpq's sslcrl: revoked certificates."),
  sslcrldir: field.optionalText("libpq's sslcrldir: directory of revoked certificates."),
  gssencmode: field.optionalText("libpq's gssencmode."),
  channel_binding: field.optionalText("libpq's channel_binding."),
  sslnegotiation: field.optionalText("libpq's sslnegotiation."),
};

const authentication = field.section('The roles that the agent connects as.', {
  superuser: field.section('Owner of the cluster; runs everything that no other role may.', roleFields),
  replication: field.section('Streams from other members and clones them.', roleFields),
  rewind: field.optionalSection('Reads files for pg_rewind; without it the superuser does.', roleFields),
});

const ALWAYS_ASIDE = 'No effect: what cannot be rewound is always moved aside and cloned anew.';

const binName = Object.fromEntries(
  POSTGRES_PROGRAMS.map((program) => [program, field.optionalText(`What ${program} is called.`)]),
);

const postgresql = field.section('The PostgreSQL beside this agent.', {
  listen: field.listen('Addresses with commas between them, and the port: 0.0.0.0:5432.'),
  connect_address: field.optionalHostPort('Address and port under which the other members and clients reach it.', 5432),
  proxy_address: field.optionalHostPort('Address and port of a connection pooler before it, published as proxy_url.'),
  data_dir: field.directory('Data directory.'),
  config_dir: field.optionalText(
    'Where postgresql.conf, pg_hba.conf and pg_ident.conf lie; the data directory by default.',
  ),
  config_base_name: field.optionalText('Name of postgresql.conf without its ending.'),
  custom_conf: field.optionalText(
    'File included by the postgresql.conf that the agent writes, in place of the base file.',
  ),
  bin_dir: field.optionalText("PostgreSQL's programs; found through PATH where it is not given."),
  bin_name: field.optionalSection('Names of the programs, where they are others.', binName),
  database: field.optionalText('Database for all connections of the agent.'),
  authentication,
  parameters: field.freeMap('Parameters of the server; those of the own file go before those of /config, one by one.'),
  pg_hba: field.lines('Lines of pg_hba.conf, which then has no others.'),
  pg_ident: field.lines('Lines of pg_ident.conf, which then has no others.'),
  parameters_primary: field.freeMap('Over parameters, while this member is the primary.'),
  parameters_replica: field.freeMap('Over parameters, while this member is a replica.'),
  parameters_standby_leader: field.freeMap('Over parameters, while this member leads a standby cluster.'),
  pg_hba_primary: field.lines('In place of pg_hba, while this member is the primary.'),
  pg_hba_replica: field.lines('In place of pg_hba, while this member is a replica.'),
  pg_hba_standby_leader: field.lines('In place of pg_hba, while this member leads a standby cluster.'),
  pg_ident_primary: field.lines('In place of pg_ident, while this member is the primary.'),
  pg_ident_replica: field.lines('In place of pg_ident, while this member is a replica.'),
  pg_ident_standby_leader: field.lines('In place of pg_ident, while this member leads a standby cluster.'),
  use_pg_rewind: field.flag('Bring this member back by pg_rewind when it has diverged.'),
  remove_data_directory_on_rewind_failure: field.flag(ALWAYS_ASIDE),
  remove_data_directory_on_diverged_timelines: field.flag(ALWAYS_ASIDE),
  pgpass: field.optionalText('Password file that the agent writes for the programs it calls.'),
  use_unix_socket: field.flag('Connect to the own server through its socket.'),
  use_unix_socket_repl: field.flag('Not needed: the agent never connects to its own server as the replication role.'),
  krbsrvname: field.optionalText('Service name of Kerberos, for connections to other members.'),
  pg_ctl_timeout: field.duration(
    'How long the restart of a replica is waited for; without it, primary_start_timeout.',
    0,
  ),
  callbacks: field.optionalSection('Programs that are told of changes, as: program action role scope.', {
    on_start: field.command('PostgreSQL has begun to serve.'),
    on_restart: field.command('PostgreSQL serves again after a restart.'),
    on_stop: field.command('PostgreSQL has been stopped.'),
    on_reload: field.command('PostgreSQL has been told a changed configuration.'),
    on_role_change: field.command('This member has become primary, replica, standby_leader or demoted.'),
  }),
  pre_promote: field.command('Asked before a promotion; when it fails, the leader key is released instead.'),
  before_stop: field.command('Run before PostgreSQL is stopped; what comes of it is only logged.'),
  recovery_conf: field.freeMap('Settings for following another member, such as restore_command.'),
  create_replica_methods: field.other(
    'Ways to make a copy, in the order in which they are tried: basebackup, or a section beside this key.',
    'array',
  ),
  create_replica_method: field.other('Another name of create_replica_methods.', 'array'),
  basebackup: field.other('Further options of pg_basebackup, as list or map.', 'array', 'object'),
  rewind: field.other('Further options of pg_rewind, as list or map.', 'array', 'object'),
});

const bootstrap = field.optionalSection('How a new cluster is made; read by the member that makes it, only then.', {
  dcs: z
    .record(z.string(), z.unknown(), { error: ({ input }) => (input === undefined ? 'is required' : 'must be a map') })
    .describe('The dynamic configuration to begin with.'),
  method: field.other('initdb, or the name of a section beside this key that has a command.', 'string'),
  users: field.other('No longer made, as in Patroni 4: use post_bootstrap.', 'object'),
  initdb: field.other('Options of initdb, as list or map.', 'array', 'object'),
  pg_hba: field.lines('Lines appended to the new pg_hba.conf.'),
  post_bootstrap: field.command(
    'Run once on a new cluster, with a connection string; when it fails, there is no new cluster.',
  ),
  post_init: field.command('Another name of post_bootstrap, which goes first.'),
});

const watchdog = field.optionalSection('The device that resets the machine when nobody keeps it alive.', {
  mode: field.other('off, automatic or required.', 'string', 'boolean'),
  device: field.optionalText('The device.'),
  safety_margin: z
    .int({ error: 'must be a whole number of seconds, or -1' })
    .min(-1, { error: 'must be a whole number of seconds, or -1' })
    .nullish()
    .describe('Seconds between the reset and the end of ttl, 5 by default; -1: half of ttl.'),
  driver: z
    .enum(['default', 'testing'], { error: 'must be default or testing' })
    .nullish()
    .describe('testing: a file or FIFO that is written what a device would be told.'),
});

const log = field.optionalSection('What is logged, and how.', {
  level: field.choice('Least level that is logged.', LOG_LEVELS),
  type: field.choice('Lines for people or JSON.', ['plain', 'json']),
  traceback_level: field.choice('Level from which the stack of an error is logged.', ['DEBUG', 'ERROR']),
  format: field.other('A line with attributes as %(message)s, or for JSON a list of attributes.', 'string', 'array'),
  dateformat: field.optionalText('How the time is written, as for strftime.'),
  static_fields: field.freeMap('Added to every JSON line.'),
  max_queue_size: field.wholeNumber('Lines that may wait to be written; more are dropped and counted.', { min: 1 }),
  dir: field.optionalText('Directory for the file patroni.log; without it lines go to stderr.'),
  file_size: field.wholeNumber('Size in bytes at which the file is rotated.', { min: 1 }),
  file_num: field.wholeNumber('Rotated files that are kept.', { min: 0 }),
  mode: field.wholeNumber('Permissions of the file, as 0644.', { min: 0, max: 0o777 }),
  loggers: field.freeMap('Levels of patroni and its parts .ha, .api, .postgresql, .config, .dcs and .watchdog.'),
  deduplicate_heartbeat_logs: field.flag('Leave out a heartbeat line equal to the one before.'),
});

/** A leader that waits longer for a hook would be given up by the others. */
const HOOK_MS_MAX = 60_000;

const kornak = field.optionalSection("Kornak's own settings, ignored by Patroni.", {
  leader_ttl: field.duration(
    "Life of the leader's own lease, for this member; at least 2 s, at most 1.5 ttl.",
    LEADER_TTL_MS_MIN,
  ),
  health_timeout: field.duration('How long PostgreSQL may leave a probe unanswered, on this member.', 500),
  callback_timeout: field.duration('How long a callback may run before it is ended.', 100),
  hook_timeout: field
    .duration('How long pre_promote and before_stop may run; 30 s by default, 60 s at most.', 100)
    .refine((ms) => ms === undefined || ms <= HOOK_MS_MAX, { error: 'must be at most 60 s' }),
  divergence: z
    .enum(['keep', 'hold'], { error: 'must be keep or hold' })
    .nullish()
    .describe(
      'Diverged WAL too large to be kept aside: keep its description only, or hold it until people discard it.',
    ),
  state_dir: field.optionalText('Directory of this agent alone; beside the data directory, with .kornak appended.'),
  try_settings: field.flag('Refuse changed settings with which PostgreSQL would not start.'),
});

export const LOCAL_SECTIONS = {
  scope: field.text('Name of the cluster.'),
  name: field.text('Name of this member, unlike any other of the cluster.'),
  namespace: field.optionalText('Where the cluster lies in the store.'),
  thread_pool_size: noThreads,
  thread_stack_size: noThreads,
  restapi,
  etcd3,
  postgresql,
  bootstrap,
  tags: field.freeMap('What this member may be used for; unknown ones are published as they are.'),
  ctl: field.optionalSection('For requests to the listeners of other members.', {
    authentication: basicAuthentication('for requests; those of restapi by default'),
    insecure: field.flag('kornakctl checks no certificates of listeners; with certfile, all but their names.'),
    cacert: field.optionalText('What their certificates are checked against; by agents only with certfile.'),
    certfile: field.optionalText('Certificate that is shown to them.'),
    keyfile: field.optionalText('Key of that certificate, where it is not in the same file.'),
    keyfile_password: field.secret('Passphrase of the key.'),
  }),
  log,
  watchdog,
  kornak,
};

export const LOCAL_SCHEMA = field.section('The configuration of one member.', LOCAL_SECTIONS);

export type LocalSchema = z.output<typeof LOCAL_SCHEMA>;
