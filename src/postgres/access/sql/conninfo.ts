import type { FollowTarget } from '../../../core/model/job.ts';
import type { Upstream } from '../../../core/model/local-postgres.ts';
import { portText } from '../../../core/topology/upstream.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import { type PostgresOptions, pgpassFileOf } from '../base/options.ts';

const DEFAULT_PORT = 5432;

/** Builds a libpq keyword/value string. It never contains the password, which is read from the pgpass file. */
export function conninfo(pairs: Readonly<Record<string, string | number | undefined>>): string {
  return Object.entries(pairs)
    .filter((pair): pair is [string, string | number] => pair[1] !== undefined && pair[1] !== '')
    .map(([key, value]) => `${key}=${escapeValue(String(value))}`)
    .join(' ');
}

/** The version in which libpq learned each keyword. It rejects unknown ones. */
const SINCE: Readonly<Record<string, number>> = {
  channel_binding: 13,
  sslpassword: 13,
  sslcrldir: 14,
  sslnegotiation: 17,
};
/** Patroni's order. A Patroni that finds a different line restarts the WAL receiver. */
const ORDER = (
  'dbname user passfile host port sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir application_name ' +
  'krbsrvname gssencmode channel_binding target_session_attrs sslnegotiation'
).split(' ');

/** `pairs`, overridden by the login's user and options, without the keywords that this version does not know. */
export function loginConninfo(
  login: Login,
  pairs: Readonly<Record<string, string | number | undefined>>,
  majorVersion: number,
): string {
  const all: typeof pairs = { ...pairs, ...login.options, user: login.username };
  const known = ORDER.filter((key) => majorVersion >= (SINCE[key] ?? 0));
  return conninfo(Object.fromEntries(known.map((key) => [key, all[key]])));
}

/** A standby's primary_conninfo. */
export function primaryConninfo(options: PostgresOptions, follow: FollowTarget, majorVersion: number): string {
  const { replication } = options;
  const pairs = {
    dbname: options.database,
    passfile: replication.password === undefined ? undefined : pgpassFileOf(options),
    host: follow.upstream.host,
    port: portText(follow.upstream),
    sslmode: 'prefer',
    sslpassword: replication.sslPassword?.reveal(),
    application_name: follow.remote?.applicationName ?? options.memberName,
    krbsrvname: options.krbsrvname,
    gssencmode: 'prefer',
    channel_binding: 'prefer',
    target_session_attrs: sessionAttributes(follow, majorVersion),
    sslnegotiation: 'postgres',
  };
  return loginConninfo(replication, pairs, majorVersion);
}

/** Keeps the upstream and application_name, and applies the currently configured login. */
export function withLoginOf(options: PostgresOptions, text: string, majorVersion: number): string {
  const upstream = upstreamFromConninfo(text);
  const applicationName = conninfoPairs(text).get('application_name');
  if (upstream === undefined || applicationName === undefined) return text;
  return primaryConninfo(options, { member: '', upstream, slot: undefined, remote: { applicationName } }, majorVersion);
}

/** With several hosts, selects the one that accepts writes. */
export function sessionAttributes({ upstream }: FollowTarget, majorVersion: number): string | undefined {
  return upstream.host.includes(',') && majorVersion >= 10 ? 'read-write' : undefined;
}

/** The host and port of a conninfo, or undefined if it names no host. */
export function upstreamFromConninfo(text: string): Upstream | undefined {
  const pairs = conninfoPairs(text);
  const host = pairs.get('host') ?? pairs.get('hostaddr');
  const ports = (pairs.get('port') ?? '').split(',').map((port) => Number(port || DEFAULT_PORT));
  return host === undefined ? undefined : { host, port: ports[0] ?? DEFAULT_PORT, ...(ports.length > 1 && { ports }) };
}

export function conninfoPairs(text: string): ReadonlyMap<string, string> {
  const pairs = new Map<string, string>();
  for (const match of text.matchAll(/(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s'\\]|\\.)*))/g)) {
    const [, key = '', quoted, bare = ''] = match;
    pairs.set(key, (quoted ?? bare).replaceAll(/\\(.)/g, '$1'));
  }
  return pairs;
}

function escapeValue(value: string): string {
  return value.replaceAll(/['\\ ]/g, String.raw`\$&`);
}
