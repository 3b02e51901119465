// Checks the source's connection parameters, and writes them as one URL without the password. Pure.
import { Redacted } from '../../../core/model/redacted.ts';
import type { SqlPlace } from '../../../postgres/access/sql/sql-connection.ts';
import { invalidSource, type Keywords, parseConnectionString } from './connection-string.ts';

export interface SourceLogin {
  readonly url: string;
  readonly password?: string | undefined;
}

/** The parameters that name files on the nodes. */
const FILES = ['sslrootcert', 'sslcert', 'sslkey', 'sslcrl', 'sslcrldir'];

/** The parameters that are kept, with their valid values. */
const PARAMETERS = new Map<string, RegExp>([
  ...FILES.map((name) => [name, name === 'sslrootcert' ? /^(system$|\/)/ : /^\//] as const),
  ['sslmode', /^(disable|allow|prefer|require|verify-ca|verify-full)$/],
  ['ssl_min_protocol_version', /^TLSv1(\.[123])?$/],
  ['channel_binding', /^(disable|prefer|require)$/],
  ['hostaddr', /^[\da-f.:,]+$/i],
  ['options', /./],
]);

const READ_SEPARATELY = /^(host|port|dbname|user|password|passfile|ssl|requiressl|pgbouncer)$/;
/** These tune libpq or an application's driver. The import has its own needs. */
const IGNORED = [
  /^(\w*timeout|keepalives\w*|(fallback_)?application_?name|client_encoding|replication|target_session_attrs|load_balance_hosts)$/i,
  /^(ssl(compression|sni|negotiation|certmode|keylogfile)|\w+_protocol_version|gss(encmode|lib|delegation)|krbsrvname)$/,
  /^((current)?schema|pool|connection_limit)$/i,
];
/** Our driver lacks these, and ignoring them would drop a protection or fail later. */
const UNSUPPORTED =
  /^(sslpassword|require_auth|requirepeer|oauth_(issuer|scope|client_(id|secret))|scram_(client|server)_key|service)=|^(gssencmode|sslcertmode)=require$/;

/** Separates the password from the rest. Throws WrongUsage unless the string names a server and a user. */
export function splitPassword(pasted: string): SourceLogin {
  return loginFrom(parseConnectionString(pasted));
}

export function loginFrom(keywords: Keywords): SourceLogin {
  const given = new Map([...keywords].filter(([, value]) => value !== ''));
  if ([...given.values()].some((value) => /\p{Cc}/u.test(value))) throw invalidSource('it has a control character');
  const query = [...keptParameters(given)].map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&');
  const servers = serversOf(given);
  const user = given.get('user');
  if (user === undefined) throw invalidSource('it must name a user');
  const database = encodeURIComponent(given.get('dbname') ?? user);
  return {
    url: `postgresql://${encodeURIComponent(user)}@${servers}/${database}${query && `?${query}`}`,
    password: given.get('password'),
  };
}

/** There is no default host, because on a node that would be this cluster. */
function serversOf(given: Keywords): string {
  const addresses = given.get('hostaddr')?.split(',');
  const hosts = given.get('host')?.split(',') ?? addresses ?? [''];
  const ports = (given.get('port') ?? '').split(',');
  if (!hosts.every((host) => (host.startsWith('/') ? hosts.length === 1 : /^[\w.:%-]+$/.test(host))))
    throw invalidSource('it must name a host that the nodes can reach');
  if (!ports.every((port) => port === '' || (/^[1-9]\d*$/.test(port) && Number(port) < 65_536)))
    throw invalidSource('a port must be a number from 1 to 65535');
  if (![1, hosts.length].includes(ports.length) || (addresses ?? hosts).length !== hosts.length)
    throw invalidSource('its lists of hosts, addresses and ports differ in length');
  const servers = hosts.map((host, at) => {
    const name = encodeURIComponent(host);
    const port = ports[at] ?? ports[0] ?? '';
    return (host.includes(':') ? `[${name.replaceAll('%3A', ':')}]` : name) + (port && `:${port}`);
  });
  return servers.join(',');
}

function keptParameters(given: Keywords): Keywords {
  if (given.get('pgbouncer') === 'true')
    throw invalidSource("pgbouncer=true marks a pooler's address, and an import needs the direct one");
  const needsTls = !/^(false|0|disable)$/.test(given.get('ssl') ?? given.get('requiressl') ?? 'false');
  const kept = [...given].filter(([name, value]) => isKept(name, value));
  return new Map([...(needsTls ? [['sslmode', 'require'] as const] : []), ...kept]);
}

/** An unknown name is not repeated, because it may be the rest of a password. */
function isKept(name: string, value: string): boolean {
  if (UNSUPPORTED.test(`${name}=${value}`)) throw invalidSource(`an import cannot use ${name}; remove it`);
  const pattern = PARAMETERS.get(name);
  if (pattern?.test(value) === false)
    throw invalidSource(
      `${name} ${FILES.includes(name) ? 'must be an absolute path on the nodes' : 'has an unknown value'}`,
    );
  if (pattern === undefined && ![READ_SEPARATELY, ...IGNORED].some((names) => names.test(name)))
    throw invalidSource('it has a parameter that psql does not know');
  return pattern !== undefined;
}

/** Of several hosts, every connection chooses the primary, because they must all share one snapshot. */
export function sourcePlace(source: SourceLogin): SqlPlace {
  const { url, password = source.password } = splitPassword(source.url);
  const {
    host = '',
    port = '',
    dbname = '',
    user = '',
    options: _,
    ...options
  } = Object.fromEntries(parseConnectionString(url));
  const ports = port.split(',').map((text) => Number(text || 5432));
  return {
    host,
    port: ports[0] ?? 5432,
    database: dbname,
    login: {
      username: user,
      // Without one, the driver would send the source a password from the agent's environment.
      password: new Redacted(password ?? 'none'),
      options: { ...options, ...(ports.length > 1 && { port: ports.join(','), target_session_attrs: 'read-write' }) },
    },
  };
}

/** The certificates and keys that a node needs in order to connect. */
export function sourceFiles({ url }: SourceLogin): readonly string[] {
  const given = parseConnectionString(url);
  return FILES.flatMap((name) => given.get(name) ?? []).filter((path) => path.startsWith('/'));
}

/** The settings in the parameter `options`. They describe the application's sessions, and ours do not use them. */
export function startupSettings({ url }: SourceLogin): readonly { readonly name: string; readonly value: string }[] {
  const options = parseConnectionString(url).get('options') ?? '';
  return [...options.matchAll(/(?:^|\s)(?:-c\s*|--)([\w.-]+)=((?:[^\s\\]|\\.)*)/g)].map(
    ([, name = '', value = '']) => ({
      name: name.toLowerCase().replaceAll('-', '_'),
      value: value.replaceAll(/\\(.)/g, '$1'),
    }),
  );
}

export function sourceText({ url }: SourceLogin): string {
  return splitPassword(url).url.replaceAll(/^[^@]*@|\?.*/g, '');
}
