// Where a client connects to and how long it waits, whatever its driver.
import { type HostPort, hostPortText, splitHostPort } from '../../config/values/address.ts';
import { CONNECT_ERRORS } from '../../errors/ctl/connect.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ServerTls } from '../server-tls.ts';
import type { ConnectionMode } from './choices.ts';
import type { Endpoints } from './endpoints.ts';
import { LOCAL_HOST, localProxyOf, type LocalProxyRequest } from './local-proxy.ts';
import { toleratedStallMs } from '../../core/settings/pause-tolerance.ts';

export interface TargetRequest extends LocalProxyRequest {
  readonly mode: ConnectionMode;
  readonly user?: string | undefined;
  readonly database?: string | undefined;
  /** The path on the application's machine. */
  readonly caFile?: string | undefined;
  /** With a CA. The default is verify-full. */
  readonly sslMode?: ServerTls['mode'];
  /** Proxies or a load balancer to use instead of the cluster's own addresses, each as HOST or HOST:PORT. */
  readonly hosts?: readonly string[] | undefined;
  /** Lists the proxy hosts although there is a virtual IP or a load balancer. */
  readonly hostList?: boolean | undefined;
  /** Connects through an HAProxy on the application's machine. `hosts` are then the proxy hosts that it prefers. */
  readonly localProxy?: boolean | undefined;
}

export interface Target {
  readonly addresses: readonly HostPort[];
  readonly user: string;
  readonly database: string;
  readonly caFile: string | undefined;
  readonly sslMode: ServerTls['mode'];
  readonly isPooled: boolean;
  /** Named prepared statements work. */
  readonly prepares: boolean;
  /** The pool may set a parameter before each transaction if the driver spells its value differently from PostgreSQL. */
  readonly repeatsSet: boolean;
  /** Without a proxy, the driver has to choose the server. */
  readonly sessionAttributes: 'read-write' | 'prefer-standby' | undefined;
  /** The limit for connecting to one host and logging in. */
  readonly loginSeconds: number;
  /** A connection ends when its peer's kernel has acknowledged nothing for this long. A slow query does not count. */
  readonly silenceSeconds: number;
  /** How long a tolerated pause of a machine can stall a connection. 0 without `pause_tolerance`. */
  readonly stallSeconds: number;
}

/** Longer than the router's default pause_timeout. A paused PgBouncer also holds logins. */
export const PAUSE_SECONDS = 40;
/** How long a client with several hosts waits for one of them. */
export const NEXT_HOST_SECONDS = 3;
/** A client waits this long twice when its host fails: on the old connection, and when it tries that host again. */
const HOST_SILENCE_SECONDS = 2.5;
const ONE_HOST_LOGIN_SECONDS = 10;
/** A local proxy, or the virtual IP's next holder, ends old connections. This limit matters only if that fails. */
const BACKSTOP_SILENCE_SECONDS = 60;

const PORT_OF_MODE = { session: 'writePort', pooled: 'poolPort', 'read-only': 'readPort' } as const;

/** Throws Refusal if the cluster has no such address. */
export function targetOf(endpoints: Endpoints, request: TargetRequest): Target {
  const proxies = proxyAddresses(endpoints, request);
  const addresses = proxies ?? nodeAddresses(endpoints, request);
  const isPooled = request.mode === 'pooled';
  const isVirtualIp = addresses.every(({ host }) => host === endpoints.proxy?.virtualIp);
  const wanted = request.mode === 'read-only' ? 'prefer-standby' : 'read-write';
  const { pauseToleranceMs = 0 } = endpoints;
  const stallSeconds = Math.ceil(toleratedStallMs(pauseToleranceMs) / 1000);
  const silenceSeconds = isVirtualIp || request.localProxy === true ? BACKSTOP_SILENCE_SECONDS : HOST_SILENCE_SECONDS;
  return {
    ...loginOf(endpoints, request),
    addresses,
    ...tlsOf(endpoints, request),
    isPooled,
    prepares: !isPooled || endpoints.proxy?.poolPrepares === true,
    repeatsSet: isPooled && endpoints.proxy?.poolLearnsSpelling !== true,
    sessionAttributes: proxies === undefined ? wanted : undefined,
    loginSeconds: loginSecondsOf(addresses, isPooled, pauseToleranceMs),
    silenceSeconds: Math.max(silenceSeconds, stallSeconds),
    stallSeconds,
  };
}

/** A host list keeps its short limit, which every login would otherwise spend on a dead host. */
function loginSecondsOf(addresses: readonly HostPort[], isPooled: boolean, pauseToleranceMs: number): number {
  const oneHostSeconds = ONE_HOST_LOGIN_SECONDS + Math.ceil((2 * pauseToleranceMs) / 1000);
  if (isPooled) return Math.max(PAUSE_SECONDS, oneHostSeconds);
  return addresses.length > 1 ? NEXT_HOST_SECONDS : oneHostSeconds;
}

function tlsOf(endpoints: Endpoints, request: TargetRequest): Pick<Target, 'caFile' | 'sslMode'> {
  return { caFile: request.caFile ?? endpoints.caFile, sslMode: request.sslMode ?? 'verify-full' };
}

function loginOf({ users }: Endpoints, request: TargetRequest): Pick<Target, 'user' | 'database'> {
  const { user, database } = request;
  const known = users.find((each) => (user === undefined ? each.database === database : each.name === user));
  const fallback = known ?? users[0] ?? { name: 'postgres', database: 'postgres' };
  return { user: user ?? fallback.name, database: database ?? fallback.database };
}

function proxyAddresses(endpoints: Endpoints, request: TargetRequest): readonly HostPort[] | undefined {
  const { mode, hosts = [], hostList = false, localProxy = false } = request;
  if (localProxy) return [{ host: LOCAL_HOST, port: localProxyOf(endpoints, request).local[PORT_OF_MODE[mode]] }];
  const { proxy } = endpoints;
  if (hosts.length > 0) return hosts.map((text) => givenAddress(text, proxy?.[PORT_OF_MODE[mode]]));
  if (proxy === undefined) return undefined;
  const shared = proxy.loadBalancer ?? proxy.virtualIp;
  const all = shared === undefined || hostList ? proxy.hosts.map(({ address }) => address) : [shared];
  return all.map((host) => ({ host, port: proxy[PORT_OF_MODE[mode]] }));
}

function givenAddress(text: string, defaultPort: number | undefined): HostPort {
  const address = splitHostPort(text, defaultPort);
  if (address === undefined || !isPlainHost(address.host)) throw new Refusal(CONNECT_ERRORS.invalidProxy({ text }));
  return address;
}

/** It needs no quoting in a URL or in a list of hosts. */
export function isPlainHost(host: string): boolean {
  return /^[\w:][\w.:-]*$/.test(host);
}

function nodeAddresses({ nodes, cluster }: Endpoints, { mode }: TargetRequest): readonly HostPort[] {
  if (mode === 'pooled') throw new Refusal(CONNECT_ERRORS.noKnownPool({ cluster }));
  return nodes.map(({ address, port }) => ({ host: address, port }));
}

/** Undefined values are left out. */
export type Options = Readonly<Record<string, string | number | undefined>>;

export function entriesOf(options: Options): readonly (readonly [string, string | number])[] {
  return Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const]));
}

/** The libpq options that other drivers understand too. */
export function commonOptions({ caFile, sslMode, sessionAttributes }: Target): Options {
  return { sslmode: caFile && sslMode, sslrootcert: caFile, target_session_attrs: sessionAttributes };
}

/** On Linux, tcp_user_timeout also limits the TCP handshake, so a long connect_timeout does not delay the next host. */
export function libpqOptions(target: Target): Options {
  return {
    ...commonOptions(target),
    connect_timeout: target.loginSeconds,
    tcp_user_timeout: target.silenceSeconds * 1000,
    keepalives_idle: 1,
    keepalives_interval: 1,
  };
}

/** libpq's `host` and `port`. */
export function hostOptions({ addresses }: Target): { readonly host: string; readonly port: string | number } {
  const ports = addresses.map(({ port }) => port);
  return {
    host: addresses.map(({ host }) => host).join(','),
    port: new Set(ports).size === 1 ? Number(ports[0]) : ports.join(','),
  };
}

export function urlOf(
  { addresses, user, database }: Pick<Target, 'addresses' | 'database'> & { readonly user?: string },
  options: Options = {},
): string {
  const query = entriesOf(options)
    .map(([name, value]) => `${name}=${encoded(String(value)).replaceAll(/%2[CF]/g, decodeURIComponent)}`)
    .join('&');
  const login = user === undefined ? '' : `${encoded(user)}@`;
  return `postgresql://${login}${addresses.map(hostPortText).join(',')}/${encoded(database)}${query && `?${query}`}`;
}

/** The result is safe between either kind of quotation marks. */
function encoded(text: string): string {
  return encodeURIComponent(text).replaceAll("'", '%27').replaceAll('!', '%21');
}
