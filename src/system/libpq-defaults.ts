// The defaults that libpq takes from the environment and the home directory.
import { readFile, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Redacted } from '../core/model/redacted.ts';

export interface Login {
  readonly username: string;
  readonly password?: Redacted<string> | undefined;
  /** libpq options, such as sslmode and sslcert. */
  readonly options?: Readonly<Record<string, string>> | undefined;
  /** The passphrase of `sslkey`. */
  readonly sslPassword?: Redacted<string> | undefined;
}

type Environment = Readonly<NodeJS.ProcessEnv>;

const OPTION_VARIABLES = {
  sslmode: 'PGSSLMODE',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslrootcert: 'PGSSLROOTCERT',
  sslcrl: 'PGSSLCRL',
  sslcrldir: 'PGSSLCRLDIR',
  channel_binding: 'PGCHANNELBINDING',
} as const;

/** The login with the TLS options of the environment filled in. Configured options take precedence. */
export function withDefaultOptions(login: Login, env: Environment = process.env): Login {
  const inherited = Object.entries(OPTION_VARIABLES).flatMap(([option, variable]): [string, string][] => {
    const value = env[variable] ?? '';
    return value === '' ? [] : [[option, value]];
  });
  const options: Record<string, string> = { ...Object.fromEntries(inherited), ...login.options };
  // Anyone can get a certificate from a public authority, so only the host name proves anything.
  if (options['sslrootcert'] === 'system') options['sslmode'] ??= 'verify-full';
  return { ...login, options };
}

/** A path in the home directory of this process's account. */
export function inHome(path: string, env: Environment = process.env): string {
  const { HOME: home = '' } = env;
  try {
    return join(home === '' ? homedir() : home, path);
  } catch {
    // Containers often run under a user ID that has no account.
    return join('/nonexistent', path);
  }
}

export interface PasswordQuery {
  /** A name, an address or a socket directory. */
  readonly host: string;
  readonly port: number;
  /** A line for any of these matches. */
  readonly databases: readonly string[];
  readonly username: string;
}

export type FoundPassword = { readonly password: string } | { readonly password?: undefined; readonly why: string };

/** From `PGPASSWORD`, or else from the file `PGPASSFILE` or `~/.pgpass`, which is read on each call. Never rejects. */
export async function defaultPassword(query: PasswordQuery, env: Environment = process.env): Promise<FoundPassword> {
  const { PGPASSWORD: given = '', PGPASSFILE: named = '' } = env;
  if (given !== '') return { password: given };
  const path = named === '' ? inHome('.pgpass', env) : named;
  try {
    const file = await stat(path);
    if (!file.isFile()) return { why: `password file ${path} is not a plain file` };
    if ((file.mode & 0o077) !== 0)
      return { why: `password file ${path} has group or world access; run chmod 600 on it` };
    const password = passwordIn(await readFile(path, 'utf8'), query) ?? '';
    return password === '' ? { why: `password file ${path} has no matching line` } : { password };
  } catch {
    return { why: `password file ${path} does not exist or cannot be read` };
  }
}

/** `host:port:database:user:password`, where a backslash escapes the next character. */
const FIELD = String.raw`((?:[^\\:]|\\.)*)`;
const LINE = new RegExp(String.raw`^(?!#)${FIELD}:${FIELD}:${FIELD}:${FIELD}:((?:[^\\:]|\\.?)*)`, 's');

function passwordIn(text: string, { host, port, databases, username }: PasswordQuery): string | undefined {
  // Patroni connects to its own server as localhost, and libpq looks up the default socket directory under that name.
  const isLocal = host.startsWith('/') || host === '127.0.0.1' || host === '::1';
  const wanted = [isLocal ? [host, 'localhost'] : [host], [String(port)], databases, [username]];
  for (const line of text.split(/\r*\n/)) {
    const [, ...fields] = LINE.exec(line) ?? [];
    const matches = (values: readonly string[], at: number): boolean =>
      fields[at] === '*' || values.includes(unescaped(fields[at] ?? ''));
    if (fields.length > 0 && wanted.every(matches)) return unescaped(fields[4] ?? '');
  }
  return undefined;
}

function unescaped(field: string): string {
  return field.replaceAll(/\\(.)/gs, '$1');
}
