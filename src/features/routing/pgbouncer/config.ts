// Generates pgbouncer.ini, its [databases] section, and the line for its authentication file.
import { loginWaitMs } from '../../../client/connect/haproxy-text.ts';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import type { HostPort } from '../../../config/values/address.ts';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { toleratedStallMs } from '../../../core/settings/pause-tolerance.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { Refusal } from '../../../system/refusal.ts';
import { HAPROXY_DEFAULTS } from '../haproxy/config.ts';
import { proxyKeepalives } from '../keepalives.ts';
import { isHost } from '../members.ts';
import { plainWord } from '../plain-word.ts';
import { ANY_AUTH_QUERY, AUTH_USER } from './auth-sql.ts';

export const SSL_MODES = ['disable', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;

export interface PgbouncerOptions {
  readonly scope: string;
  /** Such as 1.22.0. Without it, the file has only settings that every supported version accepts. */
  readonly version?: string | undefined;
  /** HAProxy's write port. Not used with `databasesFile`. */
  readonly upstream?: HostPort | undefined;
  /** Includes this file instead of listing the databases. Write it with `databasesSection`. */
  readonly databasesFile?: string | undefined;
  readonly bind?: string | undefined;
  readonly port?: number | undefined;
  /** Empty text turns the Unix socket off. */
  readonly socketDir?: string | undefined;
  /** Holds `authFileLine(password)`. */
  readonly authFile?: string | undefined;
  /** The default works with the lookup function of every release. */
  readonly authQuery?: string | undefined;
  readonly poolSize?: number | undefined;
  readonly maxConnections?: number | undefined;
  /** Databases that get an entry of their own. Each must satisfy `allowsEntry`. Not used with `databasesFile`. */
  readonly databases?: readonly string[] | undefined;
  readonly pauseToleranceMs?: number | undefined;
  /** Requires TLS from clients. */
  readonly clientTls?: { readonly certFile: string; readonly keyFile: string } | undefined;
  /** TLS to PostgreSQL. Through HAProxy, the host name is not the server's, so the default with a CA file is verify-ca. */
  readonly serverSslMode?: (typeof SSL_MODES)[number] | undefined;
  readonly serverCaFile?: string | undefined;
  /** Adds or replaces settings in [pgbouncer]. The values are not checked. */
  readonly settings?: Readonly<Record<string, string | number>> | undefined;
}

export const PGBOUNCER_DEFAULTS = {
  upstream: { host: '127.0.0.1', port: HAPROXY_DEFAULTS.writePort },
  bind: '*',
  port: 6432,
  socketDir: '/var/run/postgresql',
  authFile: '/etc/pgbouncer/userlist.txt',
  poolSize: 20,
  maxConnections: 1000,
} as const;

const PREPARED_STATEMENTS_SINCE = '1.21';
const LEARNS_SPELLING_SINCE = '1.22';
const USER_LIMIT_SINCE = '1.24';
/** Every login needs the lookup user in its database. A limit of 0 would inherit the general one. */
const LOOKUP_EXEMPTION = ['[users]', `${AUTH_USER} = max_user_connections=100000`, ''];

/** Older versions apply max_user_connections to each database by itself if the user comes from auth_query. */
export function limitsUsersAcrossDatabases(version: string | undefined): boolean {
  return isAtLeast(version, USER_LIMIT_SINCE);
}

/** Named prepared statements, in transaction mode. */
export function supportsPreparedStatements(version: string | undefined): boolean {
  return isAtLeast(version, PREPARED_STATEMENTS_SINCE);
}

/** Older versions keep a client's own spelling of a setting, such as DateStyle=ISO, and so set it before each transaction. */
export function learnsSpelling(version: string | undefined): boolean {
  return isAtLeast(version, LEARNS_SPELLING_SINCE);
}

/** Throws Refusal if an option is invalid. */
export function pgbouncerConfig(options: PgbouncerOptions): string {
  const { scope, databasesFile, upstream = PGBOUNCER_DEFAULTS.upstream } = options;
  const settings = withFinalComma({
    ...listenSettings(options),
    ...poolSettings(options),
    ...tlsSettings(options),
    ...options.settings,
  });
  const prepares = supportsPreparedStatements(options.version);
  const advice = [
    '; Prepared statements need PgBouncer 1.21 or later. Before 1.24, also set:',
    '; max_prepared_statements = 200',
  ];
  return [
    `; PgBouncer ${prepares ? PREPARED_STATEMENTS_SINCE : '1.18'} or later for the Kornak cluster ${JSON.stringify(scope)}.\n`,
    databasesFile === undefined
      ? databasesSection(upstream) + ownEntries(upstream, options.databases)
      : `%include ${plainWord('databases file', databasesFile)}\n`,
    ...('max_user_connections' in settings ? LOOKUP_EXEMPTION : []),
    '[pgbouncer]',
    ...settingLines(settings),
    ...(prepares ? [] : advice),
    '',
  ].join('\n');
}

/** PgBouncer does not show the address of `*`, so the named entry lets the router verify a reload. */
export function databasesSection({ host, port }: HostPort): string {
  if (!isHost(host)) throw new Refusal(ROUTING_ERRORS.invalidHost({ value: host }));
  return `[databases]\npostgres = host=${host} port=${port}\n* = host=${host} port=${port}\n`;
}

/** Only the probe's pools keep a connection while idle. Otherwise each attempt would cost the primary two logins. */
function ownEntries({ host, port }: HostPort, databases: readonly string[] = []): string {
  return [PROBE_NAME, ...databases]
    .map((name) => `${name} = host=${host} port=${port}${name === PROBE_NAME ? ' min_pool_size=1' : ''}\n`)
    .join('');
}

/** False for names that need quoting, for those that have an entry already, and for the admin console. */
export function allowsEntry(database: string): boolean {
  return /^\w[\w.-]*$/.test(database) && !['postgres', 'pgbouncer', PROBE_NAME].includes(database);
}

/** PgBouncer needs this password in clear text to log in with SCRAM. It is also the password of the admin console. */
export function authFileLine(password: string): string {
  return `"${AUTH_USER}" "${password.replaceAll('"', '""')}"\n`;
}

/** The password in a line written by `authFileLine`. */
export function passwordInAuthFile(text: string): string | undefined {
  const matches = [...text.matchAll(new RegExp(`^[ \\t]*"${AUTH_USER}"[ \\t]+"((?:[^"\\n]|"")+)"`, 'gm'))];
  return matches.at(-1)?.[1]?.replaceAll('""', '"');
}

type Settings = Readonly<Record<string, string | number>>;

export function settingLines(settings: Settings): readonly string[] {
  return Object.entries(settings).map(([name, value]) => `${name} = ${value}`.trimEnd());
}

/** From 1.20 to 1.26.0, a startup option without a name makes PgBouncer search this list forever, unless the list has an empty entry (CVE-2026-107349). */
function withFinalComma(settings: Settings): Settings {
  const ignored = String(settings['ignore_startup_parameters']);
  return { ...settings, ignore_startup_parameters: ignored.replace(/(?<=[^,])$/, ',') };
}

function listenSettings(options: PgbouncerOptions): Settings {
  const { bind = PGBOUNCER_DEFAULTS.bind, socketDir = PGBOUNCER_DEFAULTS.socketDir } = options;
  if (bind !== '*' && !isHost(bind)) throw new Refusal(ROUTING_ERRORS.invalidHost({ value: bind }));
  return {
    listen_addr: bind,
    listen_port: options.port ?? PGBOUNCER_DEFAULTS.port,
    unix_socket_dir: socketDir && plainWord('socket directory', socketDir),
    // As in PostgreSQL, this uses SCRAM for every user whose password is stored that way.
    auth_type: 'md5',
    auth_file: plainWord('authentication file', options.authFile ?? PGBOUNCER_DEFAULTS.authFile),
    auth_user: AUTH_USER,
    auth_query: options.authQuery ?? ANY_AUTH_QUERY,
    admin_users: AUTH_USER,
  };
}

function poolSettings(options: PgbouncerOptions): Settings {
  const { poolSize, maxConnections, version, databasesFile, pauseToleranceMs = 0 } = options;
  const keepalives = proxyKeepalives(pauseToleranceMs);
  // After a failed connection, PgBouncer rejects new clients. It must therefore outlast HAProxy's wait for a primary.
  const connectMs = databasesFile === undefined ? loginWaitMs(pauseToleranceMs) + 1_000 : 5_000;
  return {
    pool_mode: 'transaction',
    default_pool_size: poolSize ?? PGBOUNCER_DEFAULTS.poolSize,
    max_client_conn: maxConnections ?? PGBOUNCER_DEFAULTS.maxConnections,
    ...(supportsPreparedStatements(version) && { max_prepared_statements: 200 }),
    // The pools have no common limit. With the default of 10 minutes, idle ones use up max_connections.
    server_idle_timeout: 5,
    ignore_startup_parameters: 'extra_float_digits',
    // After one failed connection, PgBouncer makes no other for this long. The default is 15 s.
    server_login_retry: 0.1,
    server_connect_timeout: Math.ceil(Math.max(connectMs, toleratedStallMs(pauseToleranceMs)) / 1000),
    // A whole TLS record. The default of 4096 splits each record of a large result into four.
    pkt_buf: 16_384,
    // Just below PostgreSQL's own limit. Before 1.26.0, a buffer that grows beyond 1 GiB hangs PgBouncer (CVE-2026-6668).
    max_packet_size: 2 ** 30 - 1024,
    tcp_keepidle: keepalives.idleS,
    tcp_keepintvl: keepalives.intervalS,
    tcp_keepcnt: keepalives.count,
    log_connections: 0,
    log_disconnections: 0,
  };
}

function tlsSettings({ clientTls, serverCaFile, serverSslMode }: PgbouncerOptions): Settings {
  const mode = serverSslMode ?? (serverCaFile === undefined ? 'prefer' : 'verify-ca');
  if (mode.startsWith('verify') && serverCaFile === undefined)
    throw new Refusal(
      ROUTING_ERRORS.optionNeedsOther({ option: `--server-sslmode ${mode}`, other: '--server-ca-file' }),
    );
  return {
    ...(clientTls && {
      client_tls_sslmode: 'require',
      client_tls_cert_file: plainWord('certificate file', clientTls.certFile),
      client_tls_key_file: plainWord('key file', clientTls.keyFile),
    }),
    server_tls_sslmode: mode,
    ...(serverCaFile === undefined ? {} : { server_tls_ca_file: plainWord('CA file', serverCaFile) }),
  };
}
