import type { FollowTarget } from '../../core/model/job.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import { type Login, type PostgresOptions, pgpassFileOf } from '../options.ts';

/** libpq's keyword form. No password ever stands in it: it is read from the pgpass file that it names. */
export function conninfo(pairs: Readonly<Record<string, string | number | undefined>>): string {
  return Object.entries(pairs)
    .filter((pair): pair is [string, string | number] => pair[1] !== undefined && pair[1] !== '')
    .map(([key, value]) => `${key}=${escapeValue(String(value))}`)
    .join(' ');
}

/** From which version on libpq knows a keyword; it refuses one that it does not. */
const SINCE: Readonly<Record<string, number>> = {
  channel_binding: 13,
  sslpassword: 13,
  sslcrldir: 14,
  sslnegotiation: 17,
};
/** That of the contract: a Patroni that finds another line restarts the receiver. */
const ORDER = (
  'dbname user passfile host port sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir application_name ' +
  'krbsrvname gssencmode channel_binding target_session_attrs sslnegotiation'
).split(' ');

/** `pairs`, and over them who logs in and how, as far as that version knows of it. */
export function loginConninfo(
  login: Login,
  pairs: Readonly<Record<string, string | number | undefined>>,
  majorVersion: number,
): string {
  const all: typeof pairs = { ...pairs, ...login.options, user: login.username };
  const known = ORDER.filter((key) => majorVersion >= (SINCE[key] ?? 0));
  return conninfo(Object.fromEntries(known.map((key) => [key, all[key]])));
}

/** What a standby streams with. */
export function primaryConninfo(options: PostgresOptions, follow: FollowTarget, majorVersion: number): string {
  const { replication } = options;
  const pairs = {
    dbname: options.database,
    passfile: replication.password === undefined ? undefined : pgpassFileOf(options),
    ...follow.upstream,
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

/** The same upstream under the same name, with the login as it is configured now. */
export function withLoginOf(options: PostgresOptions, text: string, majorVersion: number): string {
  const upstream = upstreamFromConninfo(text);
  const applicationName = conninfoPairs(text).get('application_name');
  if (upstream === undefined || applicationName === undefined) return text;
  return primaryConninfo(options, { member: '', upstream, slot: undefined, remote: { applicationName } }, majorVersion);
}

/** Of several hosts the one that accepts writes is meant. */
export function sessionAttributes({ upstream }: FollowTarget, majorVersion: number): string | undefined {
  return upstream.host.includes(',') && majorVersion >= 10 ? 'read-write' : undefined;
}

/** Where a conninfo leads; undefined where it is empty or names no host. */
export function upstreamFromConninfo(text: string): Upstream | undefined {
  const pairs = conninfoPairs(text);
  const host = pairs.get('host') ?? pairs.get('hostaddr');
  return host === undefined ? undefined : { host, port: Number(pairs.get('port') ?? 5432) };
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
