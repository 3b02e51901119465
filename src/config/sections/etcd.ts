import type { CertificateCheck } from '../../core/model/certificate-check.ts';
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
  // An invalid value leaves the check as it is by default.
  verifies: flag({
    key: 'verify',
    env: 'ETCD3_VERIFY',
    default: true,
    isLenient: true,
    description: "Verify etcd's certificate. With false, anyone on the network path can pose as etcd.",
  }),
  verifiesHostname: flag({
    key: 'verify_hostname',
    env: 'ETCD3_VERIFY_HOSTNAME',
    default: true,
    isLenient: true,
    description: "Verify that etcd's certificate names the host. With false, any certificate from the CA is accepted.",
  }),
  acceptsCommonName: flag({
    key: 'hostname_checks_common_name',
    env: 'ETCD3_HOSTNAME_CHECKS_COMMON_NAME',
    default: true,
    isLenient: true,
    description: 'Match the host name against the common name of a certificate that has no alternative DNS names.',
  }),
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

type Replaced =
  | 'host'
  | 'hosts'
  | 'port'
  | 'url'
  | 'proxy'
  | 'protocol'
  | 'verifies'
  | 'verifiesHostname'
  | 'acceptsCommonName';

export interface EtcdConfig extends Omit<Values, Replaced> {
  readonly check: CertificateCheck;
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
  const { host: _host, hosts: _hosts, port: _port, protocol: _protocol, url, proxy, ...others } = values;
  const { verifies: _verifies, verifiesHostname: _hostname, acceptsCommonName: _commonName, ...plain } = others;
  const rest = { ...plain, check: checkOf(values) };
  checkNamespace(place);
  if (proxy !== undefined) return { ...rest, ...fromUrl(proxy, 'proxy', place), isFixed: true };
  if (url !== undefined) return { ...rest, ...fromUrl(url, 'url', place) };
  return { ...rest, endpoints: endpointsFromHosts(values, place) };
}

function checkOf({ verifies, verifiesHostname, acceptsCommonName }: Values): CertificateCheck {
  if (!verifies) return 'none';
  if (!verifiesHostname) return 'authority';
  return acceptsCommonName ? 'full' : 'alternative names';
}

/** Whether no connection to etcd can use TLS. */
export function isPlainHttp({ srv, endpoints }: EtcdConfig): boolean {
  return srv === undefined && endpoints.every((endpoint) => endpoint.startsWith('http:'));
}

/** The key that turns off a check of etcd's certificate, if any does. */
export function skippedCheck(etcd: EtcdConfig): 'verify' | 'verify_hostname' | undefined {
  if (isPlainHttp(etcd)) return undefined;
  if (etcd.check === 'none') return 'verify';
  return etcd.check === 'authority' ? 'verify_hostname' : undefined;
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
