// Removes secrets from query text, log lines and settings before they leave a member or enter a bundle.
import { FINGERPRINT_PREFIX } from '../../core/model/login-fingerprint.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { shownToViewers, withoutCurlPasswords } from '../../core/settings/hidden-secrets.ts';
import { HIDDEN, isSecretPath, masked } from '../../core/settings/mask.ts';
import {
  mentionsSecret,
  quotesStatement,
  untilFirstValue,
  withoutStrings,
} from '../../postgres/access/sql/statement-strings.ts';

/** `PASSWORD 'x'` in SQL, in any kind of quotes. The closing quote is missing if PostgreSQL has truncated the statement. */
const SQL_PASSWORD =
  /(\bpassword\s{0,64}(?:=\s{0,64})?)(?:E'(?:[^'\\]|\\.|'')*'?|(?:U&)?'(?:[^']|'')*'?|(?<=\s)"(?:[^"]|"")*"?|\$(\w{0,63})\$[^]*?(?:\$\2\$|$))/gi;
/** A connection string inside an SQL literal has doubled quotes: `'host=h password=''x'''`. */
const NESTED_PASSWORD = /(\bpassword\s{0,64}=\s{0,64})''(?![\s'),;]|$)[^]*?(?:(?<!\\)''|$)/gi;
/** A password in double quotes is a syntax error, and PostgreSQL's message repeats it without the keyword. */
const QUOTED_TOKEN = /(\bat or near ")".*"/g;
const PASSWORD_HASH = /SCRAM-SHA-256\$\d+:[\w+/=$:]+|\bmd5[0-9a-f]{32}\b/g;
/** The start of a DO block, up to its code. */
const DO_BLOCK = /\bdo(?:\s*(?:\/\*|--)|\s+language\b|\s+\$[^\s$]{0,63}\$|\s*(?=')|\s+(?=(?:E|U&)'))/i;
const PASSWORD_WORD = /\bpassword\b/i;
/** Signs that a statement is put together from strings. */
const BUILDS_SQL = /\b(?:format|concat(?:_ws)?|quote_\w+|replace)"?\s*\(|\|\||\bpassword\s+(?:E?\\?''|E?\\'|%)/i;
/** Where a value can begin: at a quote, at the keyword, and in an error that repeats a part of the statement. */
const VALUE_START = /'|\$(?:[^\s\d$][^\s$]{0,62})?\$|(?<=\bpassword\b)|(?<=\bat or near )/gi;
/** Replacing a shorter text everywhere would make a log unreadable. */
const KNOWN_LENGTH_MIN = 4;
const DEPTH_MAX = 16;

/** For any view of statements. One that mentions a password or another secret shows none of its strings. */
export function withoutStatementSecrets(statement: string, known: readonly string[]): string {
  return mentionsSecret(statement)
    ? hiddenByBoth(statement, known, withoutStrings)
    : withoutSecretText(statement, known);
}

/** The same for the statements in a log entry. */
export function withoutLoggedSecrets(entry: string, known: readonly string[]): string {
  return mentionsSecret(entry) && quotesStatement(entry)
    ? hiddenByBoth(entry, known, untilFirstValue)
    : withoutSecretText(entry, known);
}

/**
 * Applies `hide` and `withoutSecretText`. Whichever runs first can remove a quote or a keyword that the other relies on, so this
 * tries both orders, and stops where their results differ.
 */
function hiddenByBoth(text: string, known: readonly string[], hide: (text: string) => string): string {
  const one = hide(withoutSecretText(text, known));
  const other = withoutSecretText(hide(text), known);
  if (one === other) return one;
  let length = 0;
  while (one[length] === other[length]) length += 1;
  const shared = one.slice(0, length).trimEnd();
  return shared.endsWith(HIDDEN) ? `${shared} ...` : `${shared} ${HIDDEN}`;
}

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

/**
 * Cuts off a text that builds SQL at its first value, because any of its strings may be the password. That applies to every DO block,
 * since PostgreSQL may have truncated it between the password's declaration and its use.
 */
function withoutDynamicValues(text: string): string {
  const block = DO_BLOCK.exec(text);
  if (block === null && !(PASSWORD_WORD.test(text) && BUILDS_SQL.test(text))) return text;
  const isOpening = (index: number): boolean =>
    block !== null && index > block.index && index < block.index + block[0].length;
  for (const { index } of text.matchAll(VALUE_START))
    if (!isOpening(index)) return `${text.slice(0, index).trimEnd()} ${HIDDEN}`;
  return text;
}

function withoutRecognized(text: string): string {
  const sql = withoutDynamicValues(text)
    .replaceAll(QUOTED_TOKEN, `$1${HIDDEN}"`)
    .replaceAll(NESTED_PASSWORD, `$1${HIDDEN}`)
    .replaceAll(SQL_PASSWORD, `$1'${HIDDEN}'`);
  return withoutCurlPasswords(masked(sql.replaceAll(PASSWORD_HASH, HIDDEN)));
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
  // Guesses of the database passwords can be tested against it.
  if (typeof value === 'string' && value.startsWith(FINGERPRINT_PREFIX)) return HIDDEN;
  if (typeof value === 'string') return shownToViewers(withoutSecretText(value), path);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => withoutSecretValues(item));
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, withoutSecretValues(inner, name)]));
}
