import { isIP } from 'node:net';
import { settledConnectAddress } from '../decode/connect-address.ts';
import { refuse, warn } from '../report.ts';
import { below, kind, type LocalInfo, type Place, section, unused, type ValuesOf } from '../settings/declaration.ts';
import {
  duration,
  fileOf,
  flag,
  hostPort,
  integer,
  oneOf,
  parseLines,
  parseMap,
  secret,
  text,
  trimmedText,
} from '../settings/kinds.ts';
import { type HostPort, hostPortText } from '../values/address.ts';
import { type BasicAuthentication, basicAuthentication } from './basic-authentication.ts';

/** Stands for the protocol's default port until it is known whether TLS is on. */
const NO_PORT = 0;

const headers = kind({ types: ['map'] }, parseHeaders);

const TIMEOUT = { default: 10, min: 1, max: 3600, isLenient: true } as const;

const SETTINGS = {
  listen: hostPort()({
    key: 'listen',
    env: 'RESTAPI_LISTEN',
    isRequired: true,
    example: 'listen: 0.0.0.0:8008',
    description: 'Address and port to listen on. An empty host or * means all addresses.',
  }),
  connectAddress: hostPort(NO_PORT)({
    key: 'connect_address',
    env: 'RESTAPI_CONNECT_ADDRESS',
    description: 'Address and port at which other members reach this REST API.',
  }),
  ...basicAuthentication(
    'RESTAPI',
    'Credentials required for guarded routes. Without them, an allowlist or verify_client, the members derive a login from scope and the database passwords.',
  ),
  secondPassword: secret({
    key: 'second_password',
    description:
      'Another password that this member accepts but does not send, for changing the password without refused requests.',
  }),
  certFile: text({
    key: 'certfile',
    env: 'RESTAPI_CERTFILE',
    description: 'Server certificate, in PEM format. Setting it enables HTTPS.',
  }),
  keyFile: text({ key: 'keyfile', env: 'RESTAPI_KEYFILE', description: 'Private key, if it is not in certfile.' }),
  keyPassword: secret({
    key: 'keyfile_password',
    env: 'RESTAPI_KEYFILE_PASSWORD',
    description: 'Passphrase of the private key.',
  }),
  caFile: text({ key: 'cafile', env: 'RESTAPI_CAFILE', description: 'CA file for verifying client certificates.' }),
  ciphers: trimmedText({
    key: 'ciphers',
    env: 'RESTAPI_CIPHERS',
    description: 'Allowed ciphers, as an OpenSSL cipher list.',
  }),
  verifyClient: oneOf(
    'none',
    'optional',
    'required',
  )({
    key: 'verify_client',
    env: 'RESTAPI_VERIFY_CLIENT',
    default: 'none',
    description: 'Which requests need a client certificate: none, those that change something (optional), or all.',
  }),
  allowlist: kind(
    { types: ['lines'] },
    parseAllowlist,
  )({
    key: 'allowlist',
    env: 'RESTAPI_ALLOWLIST',
    description:
      'Hosts, addresses and networks that may use guarded routes. Without authentication, they need no login.',
  }),
  allowsMembers: flag({
    key: 'allowlist_include_members',
    env: 'RESTAPI_ALLOWLIST_INCLUDE_MEMBERS',
    default: false,
    description: "Add the hosts of the cluster's members to the allowlist.",
  }),
  extraHeaders: headers({
    key: 'http_extra_headers',
    env: 'RESTAPI_HTTP_EXTRA_HEADERS',
    default: {},
    description: 'Headers added to every response.',
  }),
  httpsHeaders: headers({
    key: 'https_extra_headers',
    env: 'RESTAPI_HTTPS_EXTRA_HEADERS',
    description: 'Headers added to every response when HTTPS is on. They override http_extra_headers.',
  }),
  requestQueueSize: integer({
    key: 'request_queue_size',
    env: 'RESTAPI_REQUEST_QUEUE_SIZE',
    min: 0,
    max: 4096,
    isLenient: true,
    description: 'Maximum number of connections waiting to be accepted.',
  }),
  handshakeTimeoutMs: duration({
    ...TIMEOUT,
    key: 'handshake_timeout',
    env: 'RESTAPI_HANDSHAKE_TIMEOUT',
    description: 'Time that a client may take for the TLS handshake.',
  }),
  requestTimeoutMs: duration({
    ...TIMEOUT,
    key: 'request_timeout',
    env: 'RESTAPI_REQUEST_TIMEOUT',
    description: 'Time that a client may take to send a request.',
  }),
  serverTokens: oneOf(
    'original',
    'minimal',
    'productonly',
  )({
    key: 'server_tokens',
    env: 'RESTAPI_SERVER_TOKENS',
    default: 'original',
    isLenient: true,
    description: 'Detail in the Server header: minimal gives the name and version, productonly only the name.',
  }),
};

type Values = ValuesOf<typeof SETTINGS>;

type TlsField = 'certFile' | 'keyFile' | 'keyPassword' | 'caFile' | 'ciphers' | 'verifyClient';

export interface RestapiTls extends Pick<Values, TlsField> {
  readonly certFile: string;
}

export interface RestapiConfig extends Omit<Values, TlsField | 'httpsHeaders' | 'auth'> {
  readonly connectAddress: HostPort;
  /** `http(s)://…/patroni`, as published to the other members. */
  readonly apiUrl: string;
  /** undefined: plain HTTP. */
  readonly tls: RestapiTls | undefined;
  /** Accepted if nothing else protects the API: the derived login, and the one in `ctl`. */
  readonly defaultLogins: readonly BasicAuthentication[];
}

/** Whether the file has no password, client certificates or list of addresses for the API. */
export function reliesOnDerivedLogin({ authentication, tls, allowlist }: RestapiConfig): boolean {
  return authentication === undefined && (tls?.verifyClient ?? 'none') === 'none' && allowlist === undefined;
}

/** Patroni's thread settings, which have no meaning here. */
export function threadSetting(key: string, env: string, types: LocalInfo['types']): LocalInfo {
  return { key, env, types, ...unused('Kornak has no thread pool') };
}

export const RESTAPI = section(SETTINGS, {
  ignored: {
    keyPasswordFile: fileOf(SETTINGS.keyPassword),
    secondPasswordFile: fileOf(SETTINGS.secondPassword),
    poolSize: threadSetting('thread_pool_size', 'RESTAPI_THREAD_POOL_SIZE', ['integer']),
  },
  // `ctl` inherits the CA file even if this member does not serve HTTPS.
  finish: (values, place) => ({ config: finish(values, place), caFile: values.caFile }),
})({
  key: 'restapi',
  isRequired: true,
  example: 'restapi: {listen: "0.0.0.0:8008", connect_address: "ADDRESS:8008"}',
  description: "This member's REST API.",
});

/** The part of `restapi` that `ctl` inherits. kornakctl reads nothing else from it, so it needs no `listen`. */
export const RESTAPI_FOR_CLIENTS = section(
  { authentication: SETTINGS.authentication, auth: SETTINGS.auth, caFile: SETTINGS.caFile },
  { finish: ({ authentication, auth, caFile }) => ({ authentication: authentication ?? auth, caFile }) },
)({ key: RESTAPI.key, default: {}, description: RESTAPI.description });

function finish(values: Values, place: Place): Omit<RestapiConfig, 'defaultLogins'> {
  const { certFile, keyFile, keyPassword, caFile, ciphers, verifyClient, httpsHeaders, auth, ...rest } = values;
  const given = withDefaultPort(rest.connectAddress, certFile === undefined ? 80 : 443);
  const connectAddress = settledConnectAddress(given, rest.listen, below(place, 'connect_address'));
  const tls = certFile === undefined ? undefined : { certFile, keyFile, keyPassword, caFile, ciphers, verifyClient };
  checkVerification(values, place);
  return {
    ...rest,
    authentication: rest.authentication ?? auth,
    connectAddress,
    apiUrl: `${tls === undefined ? 'http' : 'https'}://${hostPortText(connectAddress)}/patroni`,
    tls,
    extraHeaders: { ...rest.extraHeaders, ...(tls && httpsHeaders) },
  };
}

function withDefaultPort(address: HostPort | undefined, port: number): HostPort | undefined {
  return address?.port === NO_PORT ? { ...address, port } : address;
}

function checkVerification({ verifyClient, certFile, caFile }: Values, { path, report }: Place): void {
  if (verifyClient === 'none') return;
  if (certFile === undefined)
    warn(report, 'ineffectiveSecurity', {
      path: [...path, 'verify_client'],
      reason: 'protects nothing without TLS: set restapi.certfile',
    });
  else if (caFile === undefined)
    refuse(report, 'missingKey', {
      path: [...path, 'cafile'],
      reason: 'is required with verify_client; without it, every client certificate is rejected',
    });
}

/** An invalid header would make every response fail. */
function parseHeaders(written: unknown, { path, report }: Place): Readonly<Record<string, string>> {
  const entries = Object.entries(parseMap(written)).map(([name, value]) => {
    const reason = headerProblem(name, value);
    if (reason !== undefined) refuse(report, 'invalidValue', { path: [...path, name], reason });
    return [name, reason === undefined ? String(value) : ''] as const;
  });
  return Object.fromEntries(entries);
}

function headerProblem(name: string, value: unknown): string | undefined {
  if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name)) return 'is not a valid header name';
  if (typeof value === 'number' || typeof value === 'boolean') return undefined;
  if (typeof value !== 'string') return 'must be text';
  return /^[\t\u0020-\u007e\u0080-\u00ff]*$/.test(value) ? undefined : 'must be one line of text';
}

/** If every entry is invalid, the list is empty and allows nobody. */
function parseAllowlist(value: unknown, place: Place): readonly string[] | undefined {
  return parseLines(value, place)
    ?.map((entry) => entry.trim())
    .map(withPrefixLength)
    .filter((entry, index) => {
      if (isHostOrNetwork(entry)) return true;
      const reason = 'is not a host, address or network such as 10.0.0.0/24; ignored';
      warn(place.report, 'invalidValue', { path: [...place.path, String(index)], reason });
      return false;
    });
}

/** Patroni also accepts an IPv4 netmask: 10.0.0.0/255.255.255.0. */
function withPrefixLength(entry: string): string {
  const [address = '', mask = '', ...rest] = entry.split('/');
  if (isIP(address) !== 4 || isIP(mask) !== 4 || rest.length > 0) return entry;
  const bits = mask.split('.').map((octet) => Number(octet).toString(2).padStart(8, '0'));
  const ones = /^(1*)0*$/.exec(bits.join(''))?.[1];
  return ones === undefined ? entry : `${address}/${ones.length}`;
}

function isHostOrNetwork(entry: string): boolean {
  const [address = '', bits, ...rest] = entry.split('/');
  const family = isIP(address);
  if (bits === undefined) return family !== 0 || /^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?$/.test(address);
  return family !== 0 && rest.length === 0 && /^[0-9]{1,3}$/.test(bits) && Number(bits) <= (family === 4 ? 32 : 128);
}
