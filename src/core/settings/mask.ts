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

/** `{password:x}` and `{password x}` are valid YAML, in which the secret is part of the key. */
const IN_KEY = /((?:pass|pwd|secret|token|auth)\w{0,32}[\s:=])[^]+/i;
/** `user:password@host` without a URL scheme. */
const BEFORE_HOST = /:(?!\/\/)[^\s'",@]{1,256}@/g;

/** A key as a message shows it. */
export function maskedKey(key: string): string {
  return key.replace(IN_KEY, `$1${HIDDEN}`);
}

/** Like `masked`, but stricter. A message is never written back, so masking too much does no harm. */
export function maskedForMessage(text: string): string {
  return masked(text).replaceAll(BEFORE_HOST, `:${HIDDEN}@`);
}

/** Keys whose value is or contains a secret. The path of a password file is not a secret. */
const SECRET_KEY =
  /pass(?!file$)|secret|token|auth_data|^auth(entication)?$|conninfo|^https?_extra_headers$|^channels$|^heartbeat_url$/i;
const NO_SECRET = /^(pgpass|server_tokens|password_encryption)$/;

/** Elsewhere, `key` is an identifier or a path. */
export function isStorageKey(path: readonly string[]): boolean {
  return /(^|\.)(azure|gcs|sftp)\.key(\.|$)/.test(path.join('.'));
}

/** A value below such a key must not be shown at all. */
export function isSecretPath(path: readonly string[]): boolean {
  return isStorageKey(path) || path.some((key) => SECRET_KEY.test(key) && !NO_SECRET.test(key));
}
