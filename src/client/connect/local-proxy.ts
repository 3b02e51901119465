// The HAProxy configuration for an application's own machine. See docs/adr/0059.
import { hostPortText } from '../../config/values/address.ts';
import { CONNECT_ERRORS } from '../../errors/ctl/connect.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Endpoints } from './endpoints.ts';
import { CLOSE_CONNECTING, type ProxyPorts, type Section, sectionsText, type WayIn, WAYS_IN } from './haproxy-text.ts';

/** Every certificate from setup names this address. */
export const LOCAL_HOST = '127.0.0.1';

export interface LocalProxyRequest {
  /** The names or addresses of the proxy hosts to prefer. */
  readonly hosts?: readonly string[] | undefined;
  /** The first of three ports to listen on, instead of the cluster's numbers. */
  readonly localPort?: number | undefined;
}

interface LocalProxy {
  /** In order of preference. */
  readonly hosts: readonly { readonly name: string; readonly address: string }[];
  readonly healthPort: number;
  readonly remote: ProxyPorts;
  readonly local: ProxyPorts;
}

/** Throws Refusal if the cluster has no health URLs, or a preferred host is not one of its proxy hosts. */
export function localProxyOf({ cluster, proxy }: Endpoints, { hosts = [], localPort }: LocalProxyRequest): LocalProxy {
  if (proxy?.healthPort === undefined) throw new Refusal(CONNECT_ERRORS.noHealthUrls({ cluster }));
  const preferred = hosts.map((text) => {
    const host = proxy.hosts.find(({ name, address }) => name === text || address === text);
    if (host !== undefined) return host;
    throw new Refusal(CONNECT_ERRORS.notAProxyHost({ text, hosts: proxy.hosts.map(({ name }) => name).join(', ') }));
  });
  return {
    hosts: [...new Set([...preferred, ...proxy.hosts])],
    healthPort: proxy.healthPort,
    remote: proxy,
    local: localPort === undefined ? proxy : { writePort: localPort, readPort: localPort + 1, poolPort: localPort + 2 },
  };
}

const GLOBAL = [
  'global',
  'maxconn 4000',
  'nbthread 1',
  '# Fail if another HAProxy has one of the ports, instead of sharing its clients.',
  'noreuseport',
  '# Remove the next two lines if HAProxy does not start as root.',
  'user haproxy',
  'group haproxy',
];

const DEFAULTS = [
  'defaults',
  'mode tcp',
  '# A connection that is refused or unanswered tries another host.',
  'timeout connect 300ms',
  'retries 3',
  'option redispatch 1',
  'timeout check 2s',
  'timeout client 24d',
  'timeout server 24d',
  'timeout client-fin 30s',
  'option srvtcpka',
  'srvtcpka-idle 10s',
  'srvtcpka-intvl 5s',
  'srvtcpka-cnt 3',
];

export function localProxyConfig(endpoints: Endpoints, request: LocalProxyRequest): string {
  const proxy = localProxyOf(endpoints, request);
  return sectionsText([
    [`# A local proxy for the Kornak cluster ${JSON.stringify(endpoints.cluster)}. It needs HAProxy 2.6 or later.`],
    GLOBAL,
    DEFAULTS,
    [
      'backend alive',
      "# Four failed TCP handshakes in a row end a host's sessions. A busy host's kernel still answers them.",
      '# "inter" is also the time limit of a handshake.',
      'default-server check inter 180ms fastinter 10ms downinter 500ms fall 4 rise 2',
      ...checkedServers(proxy),
    ],
    ...WAYS_IN.flatMap((way) => [listener(way, proxy), urlChecks(way, proxy)]),
  ]);
}

function listener(way: WayIn, { hosts, local, remote }: LocalProxy): Section {
  const prefer = (name: string): string => `use-server ${name} if { srv_is_up(${way}_url/${name}) }`;
  const stay = [
    '# Stay with the PgBouncer that has the sessions, because only that one can cancel their queries.',
    ...hosts.map(({ name }) => `${prefer(name)} { srv_conn(${way}/${name}) gt 0 }`),
  ];
  return [
    `listen ${way}`,
    `bind ${LOCAL_HOST}:${local[`${way}Port`]}`,
    ...CLOSE_CONNECTING,
    ...(way === 'pool' ? stay : []),
    '# A failing health URL only diverts new connections.',
    ...hosts.map(({ name }) => prefer(name)),
    ...hosts.map(({ name, address }) => {
      const target = hostPortText({ host: address, port: remote[`${way}Port`] });
      return `server ${name} ${target} track alive/${name} on-marked-down shutdown-sessions`;
    }),
  ];
}

function urlChecks(way: WayIn, proxy: LocalProxy): Section {
  return [
    `backend ${way}_url`,
    `option httpchk GET /${way}`,
    'default-server check inter 1s fall 1 rise 3',
    ...checkedServers(proxy),
  ];
}

function checkedServers({ hosts, healthPort }: LocalProxy): readonly string[] {
  return hosts.map(({ name, address }) => `server ${name} ${hostPortText({ host: address, port: healthPort })}`);
}
