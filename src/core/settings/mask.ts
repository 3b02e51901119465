export const HIDDEN = '***';

/** Credentials in a URL, up to its last @: a password may hold a slash, a colon or an @ that nobody escaped. */
const IN_URL = /(\b[a-z][a-z0-9+.-]{0,31}:\/\/)[^\s'"]{0,256}@/gi;
/** `PGPASSWORD=x`, `password='x y'`, `--token=x`, `--db-password x`. Every repetition has a bound: the text may be anybody's. */
const AFTER_NAME =
  /((?:pass|pwd|secret|token|(?:api|access)[-_]?key)\w{0,32}(?<!file|_encryption)(?:\s{0,8}=\s{0,8}|(?=\s)(?<=--[\w-]{0,64})\s{1,8}))(?:'[^']*'|"[^"]*"|(?:[^\s'"&;]|[&;](?![\s&]|\w{1,32}=|$)){1,4096})/gi;

/** Text as it may be shown: without the secrets that its form gives away. */
export function masked(text: string): string {
  return text.replaceAll(IN_URL, `$1${HIDDEN}@`).replaceAll(AFTER_NAME, `$1${HIDDEN}`);
}

/** Keys whose value is a secret, or holds one in part. A file that holds one is none. */
const SECRET_KEY = /pass(?!file$)|secret|token|auth_data|^auth(entication)?$|conninfo|^https?_extra_headers$/i;
const NO_SECRET = /^(pgpass|server_tokens|password_encryption)$/;

/** A value below such a key must not be shown at all. */
export function isSecretPath(path: readonly string[]): boolean {
  return path.some((key) => SECRET_KEY.test(key) && !NO_SECRET.test(key));
}
