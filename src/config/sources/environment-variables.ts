// The environment variables that set keys of a member's file, by what follows their prefix.
import type { Path } from '../finding.ts';

/** How the text of a variable becomes a value; format: text where an attribute such as %(message)s is in it, else a list. */
export type VariableKind = 'text' | 'number' | 'flag' | 'list' | 'map' | 'format';

export interface Variable {
  readonly path: Path;
  readonly kind: VariableKind;
}

type Variables = Readonly<Record<string, Variable>>;

/** `restapi` and `listen` make RESTAPI_LISTEN. */
function below(section: string, kinds: Partial<Record<VariableKind, string>>): Variables {
  const keys = (Object.keys(kinds) as VariableKind[]).flatMap((kind) =>
    (kinds[kind] ?? '').split(' ').map((key) => [key, kind] as const),
  );
  const path = section === '' ? [] : [section];
  return Object.fromEntries(
    keys.map(([key, kind]) => [[...path, key].join('_').toUpperCase(), { path: [...path, key], kind }]),
  );
}

/** `PREFIX_USERNAME` and so on, for keys deeper down. */
function at(prefix: string, path: Path, keys: string): Variables {
  const named = keys.split(' ').map((key) => [`${prefix}_${key}`.toUpperCase(), key] as const);
  return Object.fromEntries(named.map(([name, key]) => [name, { path: [...path, key], kind: 'text' as const }]));
}

/** Keys of `kornak` are named without it: KORNAK_LEADER_TTL. */
function ownVariables(keys: string): Variables {
  const named = keys.split(' ').map((key) => [key.toUpperCase(), { path: ['kornak', key], kind: 'text' as const }]);
  return Object.fromEntries(named) as Variables;
}

const CREDENTIALS = 'username password';
const ROLE = `${CREDENTIALS} sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir gssencmode channel_binding sslnegotiation`;
const PROGRAMS = 'pg_ctl initdb pg_controldata pg_basebackup postgres pg_isready pg_rewind';

/** Older names, which a newer one beside them overrules. */
const LEGACY: Variables = {
  LOGLEVEL: { path: ['log', 'level'], kind: 'text' },
  LOGFORMAT: { path: ['log', 'format'], kind: 'format' },
  LOG_DATEFMT: { path: ['log', 'dateformat'], kind: 'text' },
};

export const VARIABLES: Variables = {
  ...LEGACY,
  ...below('', { text: 'name namespace scope thread_pool_size thread_stack_size' }),
  ...below('log', {
    text: 'type level traceback_level dateformat dir',
    number: 'mode max_queue_size file_size file_num',
    map: 'static_fields loggers',
    flag: 'deduplicate_heartbeat_logs',
    format: 'format',
  }),
  ...below('restapi', {
    text: 'listen connect_address certfile keyfile keyfile_password cafile ciphers verify_client server_tokens',
    map: 'http_extra_headers https_extra_headers',
    list: 'allowlist',
    flag: 'allowlist_include_members',
    number: 'request_queue_size thread_pool_size',
  }),
  ...at('restapi', ['restapi', 'authentication'], CREDENTIALS),
  ...below('ctl', { flag: 'insecure', text: 'cacert certfile keyfile keyfile_password' }),
  ...at('ctl', ['ctl', 'authentication'], CREDENTIALS),
  ...below('etcd3', {
    text: 'host protocol srv srv_suffix url proxy cacert cert key username password',
    list: 'hosts',
    number: 'port',
    flag: 'use_proxies',
  }),
  ...below('postgresql', { text: 'listen connect_address proxy_address config_dir data_dir pgpass bin_dir' }),
  ...at('postgresql_bin', ['postgresql', 'bin_name'], PROGRAMS),
  // As Patroni's own documentation spells it.
  POSTGRESQL_BIN_IS_READY: { path: ['postgresql', 'bin_name', 'pg_isready'], kind: 'text' },
  ...at('superuser', ['postgresql', 'authentication', 'superuser'], ROLE),
  ...at('replication', ['postgresql', 'authentication', 'replication'], ROLE),
  ...at('rewind', ['postgresql', 'authentication', 'rewind'], ROLE),
  ...ownVariables('leader_ttl health_timeout callback_timeout hook_timeout divergence state_dir try_settings'),
};

/**
 * Of what Kornak does not have. One of these makes the section exist, so that it is refused by name; a user and a password alone
 * do not, as in Patroni.
 */
const OTHER_SECTION = /^(CONSUL|ETCD|EXHIBITOR|KUBERNETES|RAFT|ZOOKEEPER|CITUS)_(?!USERNAME$|PASSWORD$)([A-Z_]+)$/;

/** The variable behind a prefix; undefined: none is known by that name. */
export function variableNamed(suffix: string): Variable | undefined {
  if (Object.hasOwn(VARIABLES, suffix)) return VARIABLES[suffix];
  const [, section, key] = OTHER_SECTION.exec(suffix) ?? [];
  if (section === undefined || key === undefined) return undefined;
  return { path: [section.toLowerCase(), key.toLowerCase()], kind: 'text' };
}
