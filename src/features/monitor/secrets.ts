// Removes secrets from query text, log lines and settings before they leave a member or enter a bundle.
import { Redacted } from '../../core/model/redacted.ts';
import { HIDDEN, isSecretPath, masked } from '../../core/settings/mask.ts';

/** `PASSWORD 'x'` in SQL, in any kind of quotes. The closing quote is missing if PostgreSQL has truncated the statement. */
const SQL_PASSWORD =
  /(\bpassword\s{0,64}(?:=\s{0,64})?)(?:E'(?:[^'\\]|\\.|'')*'?|(?:U&)?'(?:[^']|'')*'?|(?<=\s)"(?:[^"]|"")*"?|\$(\w{0,63})\$[^]*?(?:\$\2\$|$))/gi;
/** A connection string inside an SQL literal has doubled quotes: `'host=h password=''x'''`. */
const NESTED_PASSWORD = /(\bpassword\s{0,64}=\s{0,64})''(?![\s'),;]|$)[^]*?(?:(?<!\\)''|$)/gi;
/** A password in double quotes is a syntax error, and PostgreSQL's message repeats it without the keyword. */
const QUOTED_TOKEN = /(\bat or near ")".*"/g;
const PASSWORD_HASH = /SCRAM-SHA-256\$\d+:[\w+/=$:]+|\bmd5[0-9a-f]{32}\b/g;
/** Replacing a shorter text everywhere would make a log unreadable. */
const KNOWN_LENGTH_MIN = 4;
const DEPTH_MAX = 16;

/** Masks the `known` secrets, and whatever has the form of one. */
export function withoutSecretText(text: string, known: readonly string[] = []): string {
  // A secret that is one word may be a keyword that the patterns need, so it is masked last.
  // The patterns could mask only a part of any other secret, so those are masked first.
  const words = known.filter((secret) => /^[\w-]+$/.test(secret));
  const others = known.filter((secret) => !words.includes(secret));
  return withoutKnown(withoutRecognized(withoutKnown(text, others)), words);
}

function withoutKnown(text: string, secrets: readonly string[]): string {
  return secrets.reduce((result, secret) => result.replaceAll(secret, HIDDEN), text);
}

function withoutRecognized(text: string): string {
  const sql = text
    .replaceAll(QUOTED_TOKEN, `$1${HIDDEN}"`)
    .replaceAll(NESTED_PASSWORD, `$1${HIDDEN}`)
    .replaceAll(SQL_PASSWORD, `$1'${HIDDEN}'`);
  return masked(sql.replaceAll(PASSWORD_HASH, HIDDEN));
}

/** The text of every secret in a decoded configuration, longest first. */
export function secretsIn(config: unknown): readonly string[] {
  const found = new Set(collect(config, 0).filter((secret) => secret.length >= KNOWN_LENGTH_MIN));
  return [...found].toSorted((a, b) => b.length - a.length);
}

function collect(value: unknown, depth: number): readonly string[] {
  if (value instanceof Redacted) {
    const secret: unknown = value.reveal();
    return typeof secret === 'string' ? [secret] : [];
  }
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return [];
  return Object.values(value).flatMap((inner: unknown) => collect(inner, depth + 1));
}

/** Keys, webhook addresses and headers, which messages never show and `isSecretPath` therefore need not know. */
const MORE_SECRET_KEYS = /(?:^|[_-])(?:key|key_id|headers|channels|heartbeat|heartbeat_url|env)$/i;

/** A copy of a JSON document for other people to read. It masks more than the REST API does. A key may be a dotted path. */
export function withoutSecretValues(value: unknown, key = ''): unknown {
  const path = key.split('.');
  if (value !== null && (isSecretPath(path) || path.some((each) => MORE_SECRET_KEYS.test(each)))) return HIDDEN;
  if (typeof value === 'string') return withoutSecretText(value);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => withoutSecretValues(item));
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, withoutSecretValues(inner, name)]));
}
