// The connection for the user's SQL. Defaults come from PGUSER, PGPASSWORD, PGSSLMODE, ~/.pgpass and so on, as in libpq.
import { existsSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { Client, type ClientConfig, DatabaseError } from 'pg';
import type { Problem } from '../../../errors/problem.ts';
import { defaultPassword, inHome, type Login, withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { tlsOptions } from '../../../system/libpq-tls.ts';
import { userName } from '../../../client/operator-identity.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { KornakError } from '../../../errors/kornak-error.ts';

export interface SqlTarget extends Pick<ClientConfig, 'host' | 'port' | 'user' | 'database'> {
  readonly password: string | undefined;
}

const CONNECT_MS = 5_000;
/** Keyed by type OID: bool, int8, int2, int4. Other types keep PostgreSQL's text form. */
const PARSERS: Readonly<Record<number, (text: string) => unknown>> = {
  16: (text) => text === 't',
  20: BigInt,
  21: Number,
  23: Number,
};

/** Connects to the member called `name`, or returns why that failed. */
export async function connected(name: string, target: SqlTarget): Promise<Client | Problem> {
  const user = target.user ?? process.env['PGUSER'] ?? userName();
  const password = async (): Promise<string> => {
    const found = await passwordFor(target, user);
    if (found === undefined) throw new KornakError(CTL_ERRORS.passwordRequired({ name, user }));
    return found;
  };
  try {
    return await connectWithSslMode({ ...target, user, password }, loginOf(user));
  } catch (error) {
    if (error instanceof KornakError) return error.problem;
    const problem = error instanceof DatabaseError ? CTL_ERRORS.loginRejected : CTL_ERRORS.sqlUnreachable;
    return problem({ name, detail: (error instanceof Error && error.message) || String(error) });
  }
}

/** Called only when the server asks for a password. */
async function passwordFor(target: SqlTarget, username: string): Promise<string | undefined> {
  const { host = 'localhost', port = 5432, database = process.env['PGDATABASE'] ?? username, password } = target;
  return password || (await defaultPassword({ host, port, databases: [database], username })).password;
}

/** Unlike libpq, this verifies with the system's authorities if there is no root certificate. Those need the host name too. */
function loginOf(username: string): Login {
  const login = withDefaultOptions({ username });
  const { sslmode = '', sslrootcert = existsSync(inHome('.postgresql/root.crt')) ? '' : 'system' } =
    login.options ?? {};
  const usesSystem = sslmode.startsWith('verify') && sslrootcert === 'system';
  return usesSystem ? { username, options: { ...login.options, sslrootcert, sslmode: 'verify-full' } } : login;
}

async function connectWithSslMode(target: ClientConfig, login: Login): Promise<Client> {
  const { sslmode = 'prefer' } = login.options ?? {};
  const ssl = sslmode !== 'disable' && (await tlsOptions(target.host ?? 'localhost', login));
  try {
    return await connect(target, ssl);
  } catch (error) {
    // Unlike in libpq, a certificate that fails verification is no reason to go on without TLS.
    const mayBeTls = error instanceof DatabaseError ? error.code === '28000' : /SSL|TLS/.test(String(error));
    if (mayBeTls && ['prefer', 'allow'].includes(sslmode)) return connect(target, false);
    throw error;
  }
}

async function connect(target: ClientConfig, ssl: ConnectionOptions | false): Promise<Client> {
  const client = new Client({
    ...target,
    ssl,
    connectionTimeoutMillis: CONNECT_MS,
    keepAlive: true,
    fallback_application_name: 'Patroni ctl',
    types: { getTypeParser: (type: number) => PARSERS[type] ?? String },
  });
  client.on('error', () => undefined); // The running query receives the error too.
  await client.connect().catch(async (error: unknown) => {
    await client.end();
    throw error;
  });
  return client;
}
