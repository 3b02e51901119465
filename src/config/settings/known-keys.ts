import { POSTGRES_PROGRAMS } from '../local-config.ts';

// Every key that Patroni or Kornak knows in a member's file, and what becomes of it here.

/** used: known. shared: only the dynamic configuration sets it. any: the user's own keys. */
type KeyUse = 'used' | 'shared' | 'any';

export interface KnownKey {
  readonly use: KeyUse;
  /** Written out, it changes nothing, so nothing needs to be said. */
  readonly fallback?: unknown;
  readonly inner?: KeyTree;
}

export type KeyTree = Readonly<Record<string, KnownKey>>;

type Shorthand = KeyUse | KnownKey | { readonly [key: string]: Shorthand };

function isKnownKey(value: Shorthand): value is KnownKey {
  return (
    typeof value === 'object' && typeof value['use'] === 'string' && ['used', 'shared', 'any'].includes(value['use'])
  );
}

function tree(shorthand: { readonly [key: string]: Shorthand }): KeyTree {
  const expand = (value: Shorthand): KnownKey => {
    if (typeof value === 'string') return { use: value };
    return isKnownKey(value) ? value : { use: 'used', inner: tree(value) };
  };
  return Object.fromEntries(Object.entries(shorthand).map(([key, value]) => [key, expand(value)]));
}

function all(use: KeyUse, keys: string): Record<string, KeyUse> {
  return Object.fromEntries(keys.split(' ').map((key) => [key, use]));
}

const ROLE = all(
  'used',
  'username password sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir gssencmode channel_binding sslnegotiation',
);

const PASSWORD = all('used', 'username password');

const DYNAMIC_TOP = {
  ...all('used', 'ttl loop_wait retry_timeout maximum_lag_on_failover pause synchronous_mode synchronous_mode_strict'),
  ...all('used', 'primary_start_timeout master_start_timeout primary_stop_timeout master_stop_timeout'),
  ...all('used', 'synchronous_node_count maximum_lag_on_syncnode check_timeline max_timelines_history'),
  ...all('used', 'failsafe_mode primary_race_backoff'),
  ...all('used', 'member_slots_ttl slots permanent_replication_slots permanent_slots ignore_slots'),
  standby_cluster: {
    ...all('used', 'host port primary_slot_name restore_command archive_cleanup_command recovery_min_apply_delay'),
    create_replica_methods: 'used',
  },
} as const;

const OF_ROLES =
  'parameters_primary parameters_replica parameters_standby_leader pg_hba_primary pg_hba_replica pg_hba_standby_leader pg_ident_primary pg_ident_replica pg_ident_standby_leader';

/** Also accepted under `postgresql` of the dynamic configuration. */
const POSTGRESQL_ANYWHERE = {
  ...all('any', 'parameters recovery_conf basebackup rewind create_replica_methods create_replica_method'),
  ...all('used', `pg_hba pg_ident ${OF_ROLES} use_pg_rewind`),
  ...all('used', 'remove_data_directory_on_rewind_failure remove_data_directory_on_diverged_timelines'),
  ...all('used', 'config_base_name custom_conf bin_dir database use_unix_socket use_unix_socket_repl'),
  ...all('used', 'krbsrvname pg_ctl_timeout pre_promote before_stop'),
  bin_name: all('used', POSTGRES_PROGRAMS.join(' ')),
  callbacks: all('used', 'on_start on_restart on_stop on_reload on_role_change'),
} as const;

const DYNAMIC = {
  ...DYNAMIC_TOP,
  postgresql: { ...POSTGRESQL_ANYWHERE, use_slots: 'used' },
  kornak: all('used', 'leader_ttl health_timeout failover_on_crash divergence'),
} as const;

/** Every key of the dynamic configuration. */
export const DYNAMIC_KEYS: KeyTree = tree(DYNAMIC);

/** Keys of `postgresql` that only a member's own file sets. */
export const LOCAL_ONLY: readonly string[] = [
  'listen',
  'connect_address',
  'proxy_address',
  'data_dir',
  'config_dir',
  'pgpass',
  'authentication',
];

const POSTGRESQL = {
  ...POSTGRESQL_ANYWHERE,
  ...all('used', LOCAL_ONLY.join(' ')),
  authentication: { superuser: ROLE, replication: ROLE, rewind: ROLE },
  use_slots: { use: 'shared', fallback: true },
} as const;

const sharedTop = Object.fromEntries(Object.keys(DYNAMIC_TOP).map((key) => [key, 'shared' as const]));

export const KNOWN_KEYS: KeyTree = tree({
  ...sharedTop,
  ...all('used', 'scope name namespace'),
  // Sizes of a thread pool that does not exist here.
  ...all('used', 'thread_pool_size thread_stack_size'),
  log: {
    ...all('used', 'level type traceback_level dateformat max_queue_size dir file_size file_num mode'),
    ...all('used', 'deduplicate_heartbeat_logs'),
    ...all('any', 'format static_fields loggers'),
  },
  restapi: {
    ...all('used', 'listen connect_address certfile keyfile keyfile_password thread_pool_size request_queue_size'),
    authentication: PASSWORD,
    ...all('used', 'cafile ciphers verify_client allowlist allowlist_include_members server_tokens'),
    ...all('any', 'http_extra_headers https_extra_headers'),
  },
  ctl: {
    authentication: PASSWORD,
    ...all('used', 'insecure cacert certfile keyfile keyfile_password'),
  },
  etcd3: {
    ...all('used', 'host hosts port url proxy protocol username password cacert cert key'),
    ...all('used', 'srv discovery_srv srv_domain srv_suffix use_proxies'),
    version_prefix: 'used',
  },
  // Refused by name elsewhere.
  ...all('any', 'etcd consul zookeeper exhibitor kubernetes raft citus'),
  postgresql: POSTGRESQL,
  bootstrap: {
    dcs: DYNAMIC,
    ...all('any', 'initdb method'),
    ...all('used', 'pg_hba post_bootstrap post_init'),
    users: 'any',
  },
  watchdog: all('used', 'mode device safety_margin driver'),
  tags: {
    ...all('used', 'nofailover failover_priority nosync sync_priority noloadbalance replicatefrom nostream clonefrom'),
  },
  kornak: all('used', 'leader_ttl health_timeout callback_timeout hook_timeout divergence state_dir try_settings'),
});

/** Sections whose keys are free beside the known ones. */
export const OPEN_SECTIONS: readonly string[] = ['tags', 'bootstrap.dcs'];
