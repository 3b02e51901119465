// `pgbouncer generate --create-auth`. It can be repeated, and keeps the password that the authentication file has.
import { randomBytes } from 'node:crypto';
import { constants, open, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Client } from 'pg';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { connected } from '../../../ctl/commands/query/sql-client.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import type { RoutedMember } from '../members.ts';
import { AUTH_FUNCTION_SQL, AUTH_USER, authRoleSql, DATABASES_SQL } from '../pgbouncer/auth-sql.ts';
import { authFileLine, passwordInAuthFile } from '../pgbouncer/config.ts';
import type { PgbouncerFlags } from '../commands.ts';

const DATABASE_WITHIN_MS = 30_000;

export async function createAuth(
  primary: RoutedMember,
  file: string,
  flags: PgbouncerFlags,
  terminal: Terminal,
): Promise<void> {
  const user = flags.username ?? process.env['PGUSER'] ?? 'postgres';
  const password = flags.password === true ? await terminal.askSecret('Password') : undefined;
  const inDatabase = async <T>(database: string, work: (client: Client) => Promise<T>): Promise<T> => {
    const client = await connected(primary.name, { ...primary.postgres, user, password, database });
    if (!(client instanceof Client)) throw new Refusal(client);
    const timer = setTimeout(() => void client.end(), DATABASE_WITHIN_MS);
    try {
      await client.query('SET default_transaction_read_only = off; SET role = none; SET search_path = pg_catalog');
      return await work(client);
    } catch (error) {
      if (error instanceof KornakError) throw error;
      throw new Refusal(ROUTING_ERRORS.authSetupFailed({ database, detail: reasonOf(error) }));
    } finally {
      clearTimeout(timer);
      await client.end();
    }
  };
  const databases = await inDatabase(process.env['PGDATABASE'] ?? 'postgres', async (client) => {
    const { rowCount } = await client.query('SELECT FROM pg_catalog.pg_roles WHERE rolname = $1', [AUTH_USER]);
    await client.query(authRoleSql(await rolePassword(file, rowCount === 0 || flags.force === true)));
    return (await client.query<{ datname: string }>(DATABASES_SQL)).rows.map(({ datname }) => datname);
  });
  for (const database of databases) await inDatabase(database, (client) => client.query(AUTH_FUNCTION_SQL));
  terminal.talk(`Role ${AUTH_USER} can look up passwords in ${databases.length} databases; its own is in ${file}`);
}

/** A new password is saved before the role gets it, so that an interrupted run can be repeated. */
async function rolePassword(file: string, mayCreate: boolean): Promise<string> {
  const refuse = (error: unknown): never => {
    throw new Refusal(ROUTING_ERRORS.fileNotWritten({ file, detail: reasonOf(error) }));
  };
  const text = await readIfPresent(file).catch(refuse);
  const known = passwordInAuthFile(text ?? '');
  if (/^(SCRAM-SHA-256\$|md5[0-9a-f]{32}$)/.test(known ?? ''))
    throw new Refusal(ROUTING_ERRORS.authPasswordHashed({ role: AUTH_USER, file }));
  if (known !== undefined) return known;
  if (!mayCreate) throw new Refusal(ROUTING_ERRORS.authPasswordUnknown({ role: AUTH_USER, file }));
  const password = randomBytes(24).toString('base64url');
  const separator = /[^\n]$/.test(text ?? '') ? '\n' : '';
  await append(file, separator + authFileLine(password), text === undefined).catch(refuse);
  return password;
}

/** In another account's directory, root follows no link, and gives a new file to that account so that PgBouncer can read it. */
async function append(file: string, text: string, isNew: boolean): Promise<void> {
  const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = constants;
  const { uid, gid } = await stat(dirname(file));
  const isRoot = process.getuid?.() === 0;
  const flags = O_WRONLY | O_APPEND | (isNew ? O_CREAT | O_EXCL : 0) | (isRoot && uid !== 0 ? O_NOFOLLOW : 0);
  const handle = await open(file, flags, 0o600);
  try {
    if (isNew && isRoot) await handle.chown(uid, gid);
    await handle.appendFile(text);
  } finally {
    await handle.close();
  }
}
