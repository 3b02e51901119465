// Checks the form of a line of pg_hba.conf. PostgreSQL does not start with an invalid one.
import { BlockList, isIP } from 'node:net';

type Defect = readonly [reason: string, remedy: string];

const TYPES = ['local', 'host', 'hostssl', 'hostnossl', 'hostgssenc', 'hostnogssenc'];
const INCLUDES = new Set(['include', 'include_if_exists', 'include_dir']);
/** Those that exist on Linux. */
const METHODS = 'scram-sha-256 md5 password cert peer ident gss ldap radius pam oauth trust reject'.split(' ');
/** The connection types of the methods that do not work with all of them. */
const TYPES_OF: Readonly<Record<string, RegExp>> = { peer: /^local$/, cert: /^hostssl$/, gss: /^host/ };
/** A comment, or a field. A list continues after a comma, even across spaces. */
const TOKEN = /#.*|(?:"[^"]*"?|,\s*|[^\s"#,])+/g;

/** The first defect in `text`, which may have several lines. `version` is undefined if the cluster file has none. */
export function hbaDefect(text: string, version: number | undefined): Defect | undefined {
  return text
    .split(/\r?\n/)
    .map((line) => lineDefect(line, version ?? 0))
    .find((defect) => defect !== undefined);
}

export interface HbaRule {
  /** It matches every database and user. */
  readonly isForAll: boolean;
  /** As written, without a separate mask. */
  readonly address: string;
  /** In CIDR notation. Undefined for a host name and for samenet. */
  readonly networks: readonly string[] | undefined;
  readonly method: string;
  /** The role's own password is enough to log in. */
  readonly isPasswordOnly: boolean;
}

/** A rule with a host name may match any address. */
export function mayMatch({ networks }: HbaRule, address: string): boolean {
  const list = new BlockList();
  for (const network of networks ?? []) {
    const [first = '', bits] = network.split('/');
    if (isIP(first) === isIP(address)) list.addSubnet(first, Number(bits), familyOf(first));
  }
  return networks === undefined || list.check(address, familyOf(address));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}

/** The valid rules for TCP connections. */
export function hbaRules(lines: readonly string[]): readonly HbaRule[] {
  return lines
    .flatMap((text) => text.split(/\r?\n/))
    .flatMap((line) => {
      const [type = '', database, user, ...rest] = fieldsOf(line);
      const length = addressLength(rest);
      if (!type.startsWith('host') || length === undefined) return [];
      const [method = '', ...options] = rest.slice(length);
      const isPasswordOnly = /^(scram|md5|password)/.test(method) && options.length === 0 && type !== 'hostgssenc';
      const isForAll = database === 'all' && user === 'all';
      return { isForAll, address: rest[0] ?? '', networks: networksOf(rest), method, isPasswordOnly };
    });
}

/** PostgreSQL ignores the bits to the right of the prefix. */
function networksOf([address = '', mask = '']: readonly string[]): HbaRule['networks'] {
  if (address === 'all') return ['0.0.0.0/0', '::/0'];
  if (address === 'localhost') return ['127.0.0.1/32', '::1/128'];
  const [host = '', prefix] = address.split('/');
  if (isIP(host) === 0) return undefined;
  const digits = mask.split(/[.:]/).map((part) => Number.parseInt(part, isIP(host) === 4 ? 10 : 16).toString(2));
  const bits = Number(prefix ?? digits.join('').replaceAll(/[^1]/g, '').length);
  if (isIP(host) === 6) return [`${host}/${bits}`];
  const octets = host
    .split('.')
    .map((octet, index) => Number(octet) & (0xff00 >> Math.min(Math.max(bits - 8 * index, 0), 8)));
  return [`${octets.join('.')}/${bits}`];
}

function fieldsOf(line: string): readonly string[] {
  return (line.match(TOKEN) ?? []).filter((token) => !token.startsWith('#')).map((token) => token.replaceAll('"', ''));
}

function lineDefect(line: string, version: number): Defect | undefined {
  if (line.endsWith('\\')) return ['ends with a backslash', 'write each rule on one line'];
  const [type, ...fields] = fieldsOf(line);
  if (type === undefined) return undefined;
  if (INCLUDES.has(type))
    return fields.length === 1 ? versionDefect(type, 16, version) : ['must name one path', `write ${type} PATH`];
  if (!TYPES.includes(type)) return [`must start with ${TYPES.join(', ')} or include`, 'correct the connection type'];
  if (type === 'local')
    return fields.length < 3
      ? ['has too few fields', 'write local DATABASE USER METHOD']
      : methodDefect(type, fields.slice(2), version);
  if (fields.length < 4) return ['has too few fields', 'write TYPE DATABASE USER ADDRESS METHOD'];
  const length = addressLength(fields.slice(2));
  if (length === undefined) return ['has an invalid address', 'write a network such as 10.20.0.0/24, or a host name'];
  return methodDefect(type, fields.slice(2 + length), version);
}

/** The number of fields that the address takes, or undefined if it is invalid. */
function addressLength([address = '', mask = '']: readonly string[]): number | undefined {
  const [host = '', ...suffix] = address.split('/');
  const family = isIP(host);
  if (suffix.length === 0) return family === 0 ? 1 : isIP(mask) === family ? 2 : undefined;
  const bits = suffix.join('/');
  return family !== 0 && /^\d+$/.test(bits) && Number(bits) <= (family === 4 ? 32 : 128) ? 1 : undefined;
}

function methodDefect(type: string, [method = '', ...options]: readonly string[], version: number): Defect | undefined {
  if (!METHODS.includes(method)) return ['has no valid authentication method', `use one of ${METHODS.join(', ')}`];
  if (TYPES_OF[method]?.test(type) === false)
    return [`the method ${method} does not work with ${type}`, 'change the method or the connection type'];
  if (!options.every((option) => option.includes('=')))
    return ['has an invalid option after the method', 'write each option as NAME=VALUE'];
  if (method === 'radius' && version >= 19)
    return ['the method radius was removed in PostgreSQL 19', 'use another method, such as ldap or pam'];
  return method === 'oauth' ? versionDefect(method, 18, version) : undefined;
}

function versionDefect(word: string, since: number, version: number): Defect | undefined {
  if (version >= since) return undefined;
  return [`${word} needs postgresql.version ${since} or later`, 'set that key, or remove the line'];
}
