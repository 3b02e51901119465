import { Redacted } from '../../core/model/redacted.ts';
import { refuse } from '../report.ts';
import { InvalidValue, kind, type Place, section, type ValuesOf } from '../settings/declaration.ts';
import { fileOf, flag, integer, oneOf, secret, text, trimmedText } from '../settings/kinds.ts';
import { valueAt } from '../sources/config-document.ts';
import { hostPortText, splitHostPort } from '../values/address.ts';

const DEFAULT_PORT = 2379;

const SETTINGS = {
  host: trimmedText({ key: 'host', env: 'ETCD3_HOST', description: 'One etcd member, as host or host:port.' }),
  hosts: kind(
    { types: ['lines', 'text'] },
    parseHosts,
  )({
    key: 'hosts',
    env: 'ETCD3_HOSTS',
    description: 'Several etcd members, as a list or separated by commas.',
  }),
  port: integer({
    key: 'port',
    env: 'ETCD3_PORT',
    default: DEFAULT_PORT,
    min: 1,
    max: 65_535,
    description: 'Port for entries of host and hosts that have none.',
  }),
  url: trimmedText({
    key: 'url',
    env: 'ETCD3_URL',
    description: 'One etcd member as a URL, which may include a user name and password.',
  }),
  proxy: trimmedText({ key: 'proxy', env: 'ETCD3_PROXY', description: 'URL of an etcd proxy. Implies use_proxies.' }),
  protocol: oneOf(
    'http',
    'https',
  )({
    key: 'protocol',
    env: 'ETCD3_PROTOCOL',
    default: 'http',
    description: 'Protocol for host and hosts.',
  }),
  username: text({ key: 'username', env: 'ETCD3_USERNAME', effect: 'reload', description: 'etcd user name.' }),
  password: secret({ key: 'password', env: 'ETCD3_PASSWORD', effect: 'reload', description: 'etcd password.' }),
  caFile: text({
    key: 'cacert',
    aliases: ['ca_cert'],
    env: 'ETCD3_CACERT',
    description: "CA file for verifying etcd's certificate.",
  }),
  certFile: text({ key: 'cert', env: 'ETCD3_CERT', description: 'Client certificate, in PEM format.' }),
  keyFile: text({ key: 'key', env: 'ETCD3_KEY', description: 'Private key, if it is not in cert.' }),
  srv: text({
    key: 'srv',
    aliases: ['discovery_srv', 'srv_domain'],
    env: 'ETCD3_SRV',
    description: 'Domain whose SRV records list the etcd members. They are tried before hosts and host.',
  }),
  srvSuffix: text({
    key: 'srv_suffix',
    env: 'ETCD3_SRV_SUFFIX',
    description: 'Suffix of the service name in the SRV records: _etcd-client-SUFFIX.',
  }),
  isFixed: flag({
    key: 'use_proxies',
    env: 'ETCD3_USE_PROXIES',
    default: false,
    description: 'Use only the configured addresses, and do not discover other etcd members.',
  }),
  versionPrefix: text({
    key: 'version_prefix',
    description: "Path prefix of etcd's HTTP gateway, such as /v3. If unset, it is detected.",
  }),
};

type Values = ValuesOf<typeof SETTINGS>;

export interface EtcdConfig extends Omit<Values, 'host' | 'hosts' | 'port' | 'url' | 'proxy' | 'protocol'> {
  /** Such as `http://10.0.0.1:2379`. Empty only if `srv` is set. */
  readonly endpoints: readonly string[];
}

export const ETCD = section(SETTINGS, {
  ignored: {
    passwordFile: fileOf(SETTINGS.password),
    namespace: {
      key: 'namespace',
      env: 'ETCD3_NAMESPACE',
      types: ['text'],
      description: 'Not used. It is an error to set it without the top-level namespace.',
    },
  },
  finish,
})({
  key: 'etcd3',
  isRequired: true,
  effect: 'agent restart',
  example: 'etcd3: {hosts: ["ADDRESS:2379"]}',
  description: 'The connection to etcd, through version 3 of its API.',
});

/** Patroni's precedence: proxy or url, then hosts, then host. */
function finish(values: Values, place: Place): EtcdConfig {
  const { host: _host, hosts: _hosts, port: _port, protocol: _protocol, url, proxy, ...rest } = values;
  checkNamespace(place);
  if (proxy !== undefined) return { ...rest, ...fromUrl(proxy, 'proxy', place), isFixed: true };
  if (url !== undefined) return { ...rest, ...fromUrl(url, 'url', place) };
  return { ...rest, endpoints: endpointsFromHosts(values, place) };
}

/** Patroni falls back to this key, but a cluster may have been created without it. A guess could split it across two prefixes. */
function checkNamespace({ path, report }: Place): void {
  const inner = valueAt(report.document, [...path, 'namespace']);
  if (typeof inner !== 'string' || /^\/*service\/*$/.test(inner) || valueAt(report.document, ['namespace'])) return;
  const remedy = 'set namespace at the top level to the prefix that this cluster has in etcd';
  refuse(report, 'unsupportedSetting', {
    path: [...path, 'namespace'],
    reason: 'is not supported in this section',
    remedy,
  });
}

/** A URL also replaces the credentials, even if it has none. */
function fromUrl(
  url: string,
  key: string,
  { path, report }: Place,
): Pick<EtcdConfig, 'endpoints' | 'username' | 'password' | 'srv'> {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed === undefined || !['http:', 'https:'].includes(parsed.protocol) || parsed.hostname === '') {
    refuse(report, 'invalidValue', {
      path: [...path, key],
      reason: 'must be a URL',
      remedy: 'for example https://etcd.example:2379',
    });
    return { endpoints: [], username: undefined, password: undefined, srv: undefined };
  }
  // The URL parser drops the protocol's default port.
  const port = parsed.port === '' ? (/:(80|443)(?:\/|$)/.exec(url)?.[1] ?? DEFAULT_PORT) : parsed.port;
  return {
    endpoints: [`${parsed.protocol}//${parsed.hostname}:${port}`],
    username: parsed.username === '' ? undefined : percentDecoded(parsed.username),
    password: parsed.password === '' ? undefined : new Redacted(percentDecoded(parsed.password)),
    srv: undefined,
  };
}

function percentDecoded(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    // A % that starts no escape sequence is literal.
    return encoded;
  }
}

function endpointsFromHosts({ host, hosts = [], srv, port, protocol }: Values, { path, report }: Place): string[] {
  const entries = hosts.length > 0 ? hosts : host === undefined ? [] : [host];
  if (entries.length === 0 && srv === undefined) {
    const remedy = 'set host, hosts, url or srv, for example hosts: ["10.0.0.1:2379"]';
    refuse(report, 'missingKey', { path, reason: 'has no etcd address', remedy });
  }
  const endpoints = entries.flatMap((entry) => {
    const address = entry.includes('/') ? undefined : splitHostPort(entry, port);
    const endpoint = address && `${protocol}://${hostPortText(address)}`;
    if (endpoint !== undefined && URL.canParse(endpoint)) return [endpoint];
    const reason = `${JSON.stringify(entry)} is not a host or host:port`;
    refuse(report, 'invalidValue', {
      path: [...path, hosts.length > 0 ? 'hosts' : 'host'],
      reason,
      remedy: 'for a URL, use the url key',
    });
    return [];
  });
  return [...new Set(endpoints)];
}

function parseHosts(value: unknown): readonly string[] {
  const list: unknown = typeof value === 'string' ? value.split(',') : value;
  if (!Array.isArray(list) || !list.every((host) => typeof host === 'string'))
    throw new InvalidValue('must be a list of host:port, or text with commas between them');
  return list.map((host) => host.trim().replaceAll(/^['"]|['"]$/g, '')).filter((host) => host !== '');
}
