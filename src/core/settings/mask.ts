export const HIDDEN = '***';

/** Credentials in a URL, up to its last @, because a password may contain an unescaped slash, colon or @. */
const IN_URL = /(\b[a-z][a-z0-9+.-]{0,31}:\/\/)[^\s'"]{0,256}@/gi;
/** Matches `PGPASSWORD=x`, `password='x y'`, `--token=x` and `--db-password x`. Repetitions are bounded because the text is untrusted. */
const AFTER_NAME =
  /((?:pass|pwd|secret|token|(?:api|access)[-_]?key)\w{0,32}(?<!file|_encryption)(?:\s{0,8}=\s{0,8}|(?=\s)(?<=--[\w-]{0,64})\s{1,8}))(?:'[^']*'|"[^"]*"|(?:[^\s'"&;]|[&;](?![\s&]|\w{1,32}=|$)){1,4096})/gi;

/** Masks the secrets that can be recognized by their form. */
export function masked(text: string): string {
  return text.replaceAll(IN_URL, `$1${HIDDEN}@`).replaceAll(AFTER_NAME, `$1${HIDDEN}`);
}

/** Keys whose value is or contains a secret. The path of a password file is not a secret. */
const SECRET_KEY = /pass(?!file$)|secret|token|auth_data|^auth(entication)?$|conninfo|^https?_extra_headers$/i;
const NO_SECRET = /^(pgpass|server_tokens|password_encryption)$/;

/** A value below such a key must not be shown at all. */
export function isSecretPath(path: readonly string[]): boolean {
  return path.some((key) => SECRET_KEY.test(key) && !NO_SECRET.test(key));
}
