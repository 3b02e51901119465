// Parses libpq's two forms of connection string. No message repeats any of the text, because it may hold a password. Pure.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { WrongUsage } from '../../../system/refusal.ts';

/** Values by libpq's keywords. */
export type Keywords = ReadonlyMap<string, string>;
type Pair = readonly [name: string, value: string];

/** Also those of JDBC, SQLAlchemy and GeoDjango. */
const SCHEME = /^(jdbc:)?(postgres(ql)?(\+\w+)?|postgis):\/\//;
/** The login, the servers, the database and the parameters. Unlike in a web address, a password may contain # and ?. */
const URL_PARTS = /^(?:([^/@]*(?:@[^/?@]*)*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s;
const SERVER = /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(.*))?$/s;
const KEYWORD = /(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!['\s])((?:[^\s\\]|\\.)*))\s*/gsy;

export function invalidSource(reason: string): WrongUsage {
  return new WrongUsage(IMPORT_ERRORS.invalidUrl({ reason }));
}

/** Also accepts what is often pasted with it: quotes, and `DATABASE_URL=` or `psql` in front. Throws WrongUsage. */
export function parseConnectionString(pasted: string): Keywords {
  const text = unquoted(unquoted(pasted).replace(/^((export\s+)?[A-Z][A-Z\d_]*\s*=|psql\s)/, ''));
  if (/^[\w.-]+$/.test(text)) return new Map([['dbname', text]]);
  return new Map(SCHEME.test(text) ? urlPairs(text) : keywordPairs(text));
}

function unquoted(text: string): string {
  return text.trim().replace(/^(["'])(.*)\1$/s, '$2');
}

function keywordPairs(text: string): readonly Pair[] {
  const matches = [...text.matchAll(KEYWORD)];
  if (text === '' || matches.map(([all]) => all).join('') !== text)
    throw invalidSource('it is neither a URL that starts with postgres:// nor a list of KEYWORD=VALUE');
  return matches.map(([, name = '', quoted, bare = '']) => [name, (quoted ?? bare).replaceAll(/\\(.)/gs, '$1')]);
}

function urlPairs(url: string): readonly Pair[] {
  const [, login = '', list = '', dbname = '', query = ''] = URL_PARTS.exec(url.replace(SCHEME, '')) ?? [];
  // After a slash in a password, its rest would be shown as the database's name.
  if ((login === '' ? /@/ : /@.*[/:]/).test(dbname))
    throw invalidSource('a slash in a password must be written as %2F');
  const [user = '', ...password] = login.split(':');
  const servers = list.split(',').map(serverOf);
  const parts = Object.entries({
    user,
    password: password.join(':'),
    host: servers.map(({ host }) => host).join(','),
    port: servers.map(({ port }) => port).join(','),
    dbname,
  });
  const parameters = query.split('&').filter((text) => text !== '');
  return [
    ...parts.filter(([, value]) => value !== ''),
    ...parameters.map((text) => parameterOf(text, url.startsWith('jdbc:'))),
  ].map(([name, value]) => [decoded(name), decoded(value)]);
}

function serverOf(text: string): { readonly host: string; readonly port: string } {
  const [all, bracketed, name = '', port = ''] = SERVER.exec(text) ?? [];
  if (all === undefined) throw invalidSource('an IPv6 address must be written as [ADDRESS]:PORT');
  return { host: bracketed ?? name, port };
}

/** A plus sign means a space only to JDBC, and in an encoded path as a stored record can have it. */
function parameterOf(text: string, isJdbc: boolean): Pair {
  const hasFormEncoding = isJdbc || text.startsWith('sslrootcert=%2F');
  const [name = '', ...value] = (hasFormEncoding ? text.replaceAll('+', ' ') : text).split('=');
  if (value.length === 0) throw invalidSource('a parameter has no value; in a password, write & as %26');
  return [name, value.join('=')];
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw invalidSource('a percent sign must be written as %25');
  }
}
