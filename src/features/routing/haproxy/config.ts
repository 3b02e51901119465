// Generates haproxy.cfg. The result finds the primary through the members' REST APIs, with or without a router.
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { CLOSE_CONNECTING, sectionsText } from '../../../client/connect/haproxy-text.ts';
import { type HostPort, hostPortText } from '../../../config/values/address.ts';
import { toleratedSilenceMs } from '../../../core/settings/pause-tolerance.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { Refusal } from '../../../system/refusal.ts';
import { proxyKeepalives } from '../keepalives.ts';
import { isHost, type RoutedMember } from '../members.ts';
import { plainWord } from '../plain-word.ts';
import { frontendRules, type HealthOptions, healthSections, limitsWithReserve, RECORD_PRIMARY } from './health.ts';
import { loginWaitLines, type WaitOptions } from './login-wait.ts';

export interface HaproxyOptions extends WaitOptions {
  readonly scope: string;
  readonly members: readonly RoutedMember[];
  /** The address of the write and read ports. `*` is every IPv4 address. */
  readonly bind?: string | undefined;
  readonly writePort?: number | undefined;
  readonly readPort?: number | undefined;
  /** The statistics page has no password. */
  readonly statsBind?: string | undefined;
  readonly statsPort?: number | undefined;
  /** A replica with more lag than this receives no reads. */
  readonly maxLagBytes?: number | undefined;
  /** Reads go to the replicas of this site while it has any. */
  readonly site?: string | undefined;
  readonly maxConnections?: number | undefined;
  readonly socket?: string | undefined;
  /** The group that may use the runtime socket. */
  readonly socketGroup?: string | undefined;
  /** A second socket, for the gate. It cannot change the servers, and belongs to HAProxy's own group. */
  readonly statusSocket?: string | undefined;
  /** The account and group that HAProxy switches to. Empty text keeps the account that starts it. */
  readonly user?: string | undefined;
  /** For checks of a REST API with TLS. Without it, the members' certificates are not verified. Clients' TLS passes through. */
  readonly caFile?: string | undefined;
  /** A PEM file with a certificate and its key, for a REST API that requires client certificates. */
  readonly clientCertFile?: string | undefined;
  /** Every member's REST API is known to accept TLS 1.2, and HAProxy resumes the sessions of its checks. */
  readonly checksWithTls12?: boolean | undefined;
  /** A router marks a new primary as up at once, so servers that are down need no faster checks. */
  readonly hasRouter?: boolean | undefined;
  /** Adds the health URLs. */
  readonly health?: HealthOptions | undefined;
}

export const HAPROXY_DEFAULTS = {
  bind: '*',
  writePort: 5000,
  readPort: 5001,
  statsBind: '127.0.0.1',
  statsPort: 7000,
  maxConnections: 2000,
  socket: '/run/haproxy/admin.sock',
  user: 'haproxy',
} as const;

export const BACKENDS = { write: 'primary', read: 'replicas' } as const;
/** It lists every member. Only the replicas of one site pass its check, so the file needs no change when a member moves. */
export const LOCAL_BACKEND = 'local_replicas';
/** Servers added at run time do not inherit `default-server`, so the router reads the options from this variable. */
export const OPTIONS_VARIABLE = 'KORNAK_SERVER_OPTIONS';
/** Three failures, 2 s apart: faster checks would close all sessions while an agent is being replaced. */
export const CHECK_OPTIONS = 'inter 2s downinter 500ms fall 3 rise 1 on-marked-down shutdown-sessions';
/** The time limit of a check, and of a handshake with a replica. */
const TIMEOUT_MS = 2_000;
/** The sum of the intervals between the failed checks that take a server down. */
const FAILING_MS = 4_000;

/** Throws Refusal if an option is invalid. */
export function haproxyConfig(options: HaproxyOptions): string {
  const header = `# HAProxy 2.6 or later for the Kornak cluster ${JSON.stringify(options.scope)}.`;
  const sections = [
    [header],
    globalSection(options),
    defaultsSection(options),
    ...frontends(options),
    ...backends(options),
  ];
  const { health, bind = HAPROXY_DEFAULTS.bind } = options;
  return sectionsText([...sections, ...(health === undefined ? [] : healthSections(health, bind))]);
}

/** HAProxy allows few characters in a name. The hash keeps names apart that differ only in other characters. */
export function serverName(member: string): string {
  if (/^\w[\w.-]*$/.test(member)) return member;
  return `${member.replaceAll(/\W/g, '_')}-${createHash('sha256').update(member).digest('hex').slice(0, 6)}`;
}

/** The ids from here on are not among those that HAProxy assigns. Its hash uses only 20 bits of an id. */
const SERVER_IDS = { from: 1_000, count: 2 ** 20 - 1_000 };

/**
 * The id decides which clients a replica gets. Without one, all servers that are added to a running HAProxy 2.6 share one position in
 * the hash. It follows from the name, so that every proxy agrees, unless another server has `taken` it.
 */
export function serverId(member: string, taken: readonly (number | undefined)[]): number {
  let id = SERVER_IDS.from + (createHash('sha256').update(member).digest().readUInt32BE() % SERVER_IDS.count);
  while (taken.includes(id)) id += 1;
  return id;
}

/** The address and check target of a server, for a `server` line or for `add server`. */
export function serverArguments({ postgres, api }: RoutedMember): string {
  const checkHost = api.host === postgres.host ? '' : ` addr ${isIP(api.host) === 6 ? `[${api.host}]` : api.host}`;
  return `${hostPortText(postgres)} check${checkHost} port ${api.port}${api.isTls ? ' check-ssl' : ''}`;
}

function globalSection(options: HaproxyOptions): readonly string[] {
  const { socket = HAPROXY_DEFAULTS.socket, user = HAPROXY_DEFAULTS.user, socketGroup, statusSocket } = options;
  const group = socketGroup === undefined ? '' : ` group ${plainWord('socket group', socketGroup)}`;
  const clients = options.maxConnections ?? HAPROXY_DEFAULTS.maxConnections;
  return [
    'global',
    ...(options.health === undefined ? [`maxconn ${clients}`] : limitsWithReserve(clients)),
    ...(user === '' ? [] : [`user ${plainWord('user', user)}`, `group ${user}`]),
    `stats socket ${plainWord('socket', socket)} mode 660${group} level admin`,
    ...(statusSocket === undefined
      ? []
      : [`stats socket ${plainWord('status socket', statusSocket)} mode 660${user && ` group ${user}`} level user`]),
    '# Every server counts as up until its first check, so run the first checks at once.',
    'max-spread-checks 1ms',
    '# The router gives the same options to the members that it adds.',
    `setenv ${OPTIONS_VARIABLE} "${[checkOptions(options), ...tlsOptions(options)].join(' ')}"`,
  ];
}

/** A long pause tolerance takes more checks at shorter intervals. Only silence then lasts longer, and a refusal or a 503 does not. */
function checkOptions({ hasRouter, pauseToleranceMs = 0 }: HaproxyOptions): string {
  const options = hasRouter === true ? CHECK_OPTIONS.replace(/ downinter \S+/, '') : CHECK_OPTIONS;
  const timeouts = Math.ceil((toleratedSilenceMs(pauseToleranceMs) - FAILING_MS) / TIMEOUT_MS);
  if (timeouts <= 2) return options;
  return options.replace('fall 3', `fastinter ${Math.floor(FAILING_MS / timeouts)}ms fall ${timeouts + 1}`);
}

/** Each check is a new connection. Unlike TLS 1.3, TLS 1.2 resumes a session without a key exchange, and a check carries no secret. */
function tlsOptions({ members, caFile, clientCertFile, checksWithTls12 }: HaproxyOptions): readonly string[] {
  if (!members.some(({ api }) => api.isTls)) return [];
  return [
    caFile === undefined ? 'verify none' : `verify required ca-file ${plainWord('CA file', caFile)}`,
    ...(clientCertFile === undefined ? [] : [`crt ${plainWord('client certificate', clientCertFile)}`]),
    ...(checksWithTls12 === true ? ['ssl-min-ver TLSv1.2 ssl-max-ver TLSv1.2'] : []),
  ];
}

function defaultsSection({ pauseToleranceMs }: HaproxyOptions): readonly string[] {
  const keepalives = proxyKeepalives(pauseToleranceMs);
  return [
    'defaults',
    'mode tcp',
    '# Idle sessions stay open. TCP keepalives detect dead peers.',
    'timeout client 24d',
    'timeout server 24d',
    'timeout client-fin 30s',
    ...['clitcpka', 'srvtcpka'].flatMap((side) => [
      `option ${side}`,
      `${side}-idle ${keepalives.idleS}s`,
      `${side}-intvl ${keepalives.intervalS}s`,
      `${side}-cnt ${keepalives.count}`,
    ]),
    `default-server init-addr libc,none "\${${OPTIONS_VARIABLE}[*]}"`,
  ];
}

function frontends(options: HaproxyOptions): readonly (readonly string[])[] {
  const { bind = HAPROXY_DEFAULTS.bind, statsBind = HAPROXY_DEFAULTS.statsBind } = options;
  const { writePort = HAPROXY_DEFAULTS.writePort, readPort = HAPROXY_DEFAULTS.readPort } = options;
  const { statsPort = HAPROXY_DEFAULTS.statsPort } = options;
  const repeated = [writePort, readPort, statsPort].find((port, index, all) => all.indexOf(port) !== index);
  if (repeated !== undefined) throw new Refusal(ROUTING_ERRORS.portRepeated({ port: repeated }));
  const healthRules = options.health === undefined ? [] : frontendRules(options.health.address);
  return [
    [
      'frontend write',
      bindLine({ host: bind, port: writePort }),
      ...healthRules,
      '# While two servers count as up, one of them is not the primary. Wait briefly, then refuse the connection.',
      'tcp-request inspect-delay 500ms',
      `tcp-request content accept if { nbsrv(${BACKENDS.write}) le 1 }`,
      'tcp-request content reject if WAIT_END',
      `default_backend ${BACKENDS.write}`,
    ],
    [
      'frontend read',
      bindLine({ host: bind, port: readPort }),
      ...healthRules,
      ...(options.site === undefined ? [] : [`use_backend ${LOCAL_BACKEND} if { nbsrv(${LOCAL_BACKEND}) gt 0 }`]),
      `use_backend ${BACKENDS.write} if { nbsrv(${BACKENDS.read}) eq 0 }`,
      `default_backend ${BACKENDS.read}`,
    ],
    [
      'frontend stats',
      bindLine({ host: statsBind, port: statsPort }),
      'mode http',
      'timeout client 30s',
      'stats enable',
      'stats uri /',
      'stats refresh 5s',
    ],
  ];
}

function bindLine(address: HostPort): string {
  if (address.host === '*' || isHost(address.host)) return `bind ${hostPortText(address)}`;
  throw new Refusal(ROUTING_ERRORS.invalidHost({ value: address.host }));
}

function backends(options: HaproxyOptions): readonly (readonly string[])[] {
  const {
    members,
    maxLagBytes,
    site,
    pauseToleranceMs = 0,
    maxConnections = HAPROXY_DEFAULTS.maxConnections,
  } = options;
  const servers = members.map((member) => `server ${serverName(member.name)} ${serverArguments(member)}`);
  const ids: number[] = [];
  for (const { name } of members) ids.push(serverId(name, ids));
  const checks = (path: string): readonly string[] => [`option httpchk GET ${path}`, 'http-check expect status 200'];
  const readers = (name: string, filter: Readonly<Record<string, string>>): readonly string[] => {
    const query = new URLSearchParams({
      ...(maxLagBytes !== undefined && { lag: String(maxLagBytes) }),
      ...filter,
      stale: 'drain',
    }).toString();
    return [
      `backend ${name}`,
      '# A request to cancel a query is a new connection, and must reach the same replica. Only a consistent hash lets the router add servers.',
      'balance source',
      'hash-type consistent',
      ...['connect', 'check'].map((kind) => `timeout ${kind} ${TIMEOUT_MS / 1000}s`),
      `retries ${Math.ceil(toleratedSilenceMs(pauseToleranceMs) / TIMEOUT_MS)}`,
      'option redispatch 1',
      ...checks(`/replica?${query}`),
      '# A replica beyond kornak.max_read_lag keeps its sessions, and gets no new ones.',
      'http-check disable-on-404',
      ...CLOSE_CONNECTING,
      ...servers.map((line, index) => `${line} id ${ids[index]}`),
    ];
  };
  return [
    [
      `backend ${BACKENDS.write}`,
      '# Do not set "timeout check" here: the short connect timeout would then apply to the checks.',
      ...checks('/primary'),
      ...(options.health === undefined ? [] : [RECORD_PRIMARY]),
      '# Without this, HAProxy 2.6 does not end the sessions that are still connecting when a server goes down.',
      'option abortonclose',
      ...CLOSE_CONNECTING,
      ...loginWaitLines(BACKENDS.write, maxConnections, options),
      ...servers,
    ],
    readers(BACKENDS.read, {}),
    ...(site === undefined ? [] : [readers(LOCAL_BACKEND, { site })]),
  ];
}
