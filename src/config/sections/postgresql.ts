import { resolve } from 'node:path';
import type { ReplicaMethod } from '../../core/model/user-programs.ts';
import { DYNAMIC_SETTINGS } from '../../core/settings/dynamic-settings.ts';
import { parameterText } from '../../core/settings/parameter-text.ts';
import type { RoleSettings, SettingsRole } from '../../core/settings/role-settings.ts';
import { settledConnectAddress } from '../decode/connect-address.ts';
import { decodeNamedMethods } from '../decode/decode-methods.ts';
import { tolerate } from '../report.ts';
import {
  below,
  InvalidValue,
  kind,
  type LocalInfo,
  overrideOf,
  type Place,
  section,
  unused,
  type ValuesOf,
} from '../settings/declaration.ts';
import { absolutePath, duration, flag, hostPort, parseAnyText, parseText, text } from '../settings/kinds.ts';
import { type HostPort, hostPortText, isWildcard, type ListenAddresses, splitListen } from '../values/address.ts';
import { PROGRAM_SETTINGS } from './postgresql-programs.ts';
import { AUTHENTICATION, type Credentials } from './postgresql-roles.ts';
import { type RoleField, SERVER_SETTINGS, settingsByRole } from './postgresql-server.ts';

const SETTINGS = {
  listen: kind(
    { types: ['text'] },
    parseListen,
  )({
    key: 'listen',
    env: 'POSTGRESQL_LISTEN',
    isRequired: true,
    effect: 'PostgreSQL restart',
    fromEtcd: 'never',
    isTried: true,
    example: 'listen: 0.0.0.0:5432',
    description: 'Comma-separated addresses and one port, such as 0.0.0.0:5432.',
  }),
  connectAddress: hostPort(5432)({
    key: 'connect_address',
    env: 'POSTGRESQL_CONNECT_ADDRESS',
    fromEtcd: 'never',
    isTried: true,
    description: 'Address and port at which other members and clients reach PostgreSQL.',
  }),
  proxyAddress: hostPort(5432)({
    key: 'proxy_address',
    env: 'POSTGRESQL_PROXY_ADDRESS',
    fromEtcd: 'never',
    description: 'Address and port of a connection pooler in front of PostgreSQL, published as proxy_url.',
  }),
  dataDir: kind(
    { types: ['text'] },
    parseDataDirectory,
  )({
    key: 'data_dir',
    env: 'POSTGRESQL_DATA_DIR',
    isRequired: true,
    effect: 'agent restart',
    fromEtcd: 'never',
    example: 'data_dir: /var/lib/postgresql/15/main',
    description: 'The data directory.',
  }),
  configDir: absolutePath({
    key: 'config_dir',
    env: 'POSTGRESQL_CONFIG_DIR',
    effect: 'agent restart',
    fromEtcd: 'never',
    description: 'Directory of postgresql.conf, pg_hba.conf, pg_ident.conf and pg_hosts.conf. The default is data_dir.',
  }),
  configBaseName: text({
    key: 'config_base_name',
    default: 'postgresql',
    effect: 'agent restart',
    fromEtcd: 'unprivileged',
    description: 'Name of postgresql.conf without the extension.',
  }),
  database: text({
    key: 'database',
    default: 'postgres',
    effect: 'agent restart',
    description: 'Database that the agent connects to.',
  }),
  authentication: AUTHENTICATION,
  pgpass: absolutePath({
    key: 'pgpass',
    env: 'POSTGRESQL_PGPASS',
    effect: 'agent restart',
    fromEtcd: 'never',
    description: 'Password file that the agent writes for the programs it runs. The default is in kornak.state_dir.',
  }),
  usesSocket: flag({
    key: 'use_unix_socket',
    default: false,
    description: 'Connect to the local PostgreSQL through its Unix socket.',
  }),
  krbsrvname: text({ key: 'krbsrvname', description: 'Kerberos service name for connections to other members.' }),
  startTimeoutMs: duration({
    key: 'pg_ctl_timeout',
    isLenient: true,
    min: 0,
    description: 'Time to wait for a replica to restart. If unset or 0, primary_start_timeout applies.',
  }),
  usePgRewind: flag(overrideOf(DYNAMIC_SETTINGS.usePgRewind)),
  removeDataDirectoryOnRewindFailure: flag(overrideOf(DYNAMIC_SETTINGS.removeDataDirectoryOnRewindFailure)),
  removeDataDirectoryOnDivergedTimelines: flag(overrideOf(DYNAMIC_SETTINGS.removeDataDirectoryOnDivergedTimelines)),
  ...SERVER_SETTINGS,
  ...PROGRAM_SETTINGS,
};

type Values = ValuesOf<typeof SETTINGS>;

export interface PostgresqlConfig extends Omit<Values, 'listen' | 'proxyAddress' | 'authentication' | RoleField> {
  /** The value of listen_addresses. */
  readonly listenAddresses: string;
  readonly port: number;
  /** Where the agent reaches its own PostgreSQL: a host, or a socket directory. */
  readonly localHost: string;
  readonly connectAddress: HostPort;
  /** `postgres://…`, as published to the other members. */
  readonly connUrl: string;
  readonly proxyUrl: string | undefined;
  readonly configDir: string;
  /** Empty if unset. */
  readonly binDir: string;
  readonly superuser: Credentials;
  readonly replication: Credentials;
  readonly rewind: Credentials | undefined;
  readonly byRole: Readonly<Record<SettingsRole, RoleSettings>>;
  /** Replica methods that are defined but not listed, by name. `standby_cluster` may refer to them. */
  readonly namedMethods: Readonly<Record<string, ReplicaMethod>>;
}

export const POSTGRESQL = section(SETTINGS, {
  ignored: {
    socketForReplication: {
      key: 'use_unix_socket_repl',
      types: ['boolean'],
      ...unused('the agent makes no replication connection to the local PostgreSQL'),
    },
  },
  finish,
})({ key: 'postgresql', isRequired: true, description: 'The PostgreSQL server that this agent manages.' });

/** The keys of `postgresql` whose declarations match. */
export function postgresqlKeys(matches: (info: LocalInfo) => boolean): readonly string[] {
  return Object.values(POSTGRESQL.settings ?? {})
    .filter(matches)
    .map(({ key }) => key);
}

function finish(values: Values, place: Place): PostgresqlConfig {
  const { listen, proxyAddress, authentication, ...rest } = values;
  const first = { host: listen.addresses[0] ?? '', port: listen.port };
  const connectAddress = settledConnectAddress(rest.connectAddress, first, below(place, 'connect_address'));
  const urlOf = (address: HostPort): string =>
    `postgres://${hostPortText(address)}/${encodeURIComponent(rest.database)}`;
  return {
    ...rest,
    ...authentication,
    listenAddresses: listen.addresses.join(','),
    port: listen.port,
    localHost: localHost(values),
    connectAddress,
    connUrl: urlOf(connectAddress),
    proxyUrl: proxyAddress && urlOf(proxyAddress),
    configDir: rest.configDir ?? rest.dataDir,
    binDir: rest.binDir ?? '',
    byRole: settingsByRole(values),
    startTimeoutMs: rest.startTimeoutMs === 0 ? undefined : rest.startTimeoutMs,
    namedMethods: decodeNamedMethods(place.report),
  };
}

/** The socket directory if it is wanted and known, else localhost if PostgreSQL listens there, else the first address. */
function localHost({ usesSocket, parameters, listen: { addresses } }: Values): string {
  const directories = parameterText(parameters['unix_socket_directories'])?.split(',') ?? [];
  const socket = directories.map((directory) => directory.trim()).find((directory) => directory.startsWith('/'));
  if (usesSocket && socket !== undefined) return socket;
  const isLocal = addresses.some((address) => ['localhost', '127.0.0.1'].includes(address) || isWildcard(address));
  return isLocal ? 'localhost' : (addresses[0] ?? 'localhost');
}

function parseListen(value: unknown, { path, report }: Place): ListenAddresses {
  const listen = splitListen(parseAnyText(value));
  if (listen === undefined) throw new InvalidValue('must be addresses and a port from 1 to 65535');
  if (listen.addresses.length === 1 || !listen.addresses.includes('*')) return listen;
  tolerate(report, 'invalidValue', { path, reason: '* must be the only address; the other addresses are ignored' });
  return { ...listen, addresses: ['*'] };
}

function parseDataDirectory(value: unknown): string {
  const written = parseText(value);
  if (written.startsWith('~')) throw new InvalidValue('must be a full path: ~ is not expanded');
  const path = resolve(written);
  if (path === '/') throw new InvalidValue('must not be the root directory');
  return path;
}
