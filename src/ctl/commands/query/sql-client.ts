// The connection for the user's SQL. Defaults come from PGUSER, PGPASSWORD, PGSSLMODE, ~/.pgpass and so on.
import type { ConnectionOptions } from 'node:tls';
import { Client, type ClientConfig, DatabaseError } from 'pg';
import pgpass from 'pgpass';
import type { Problem } from '../../../errors/problem.ts';
import { readInputSync } from '../../../system/read-input.ts';
import { systemAuthorities } from '../../../system/trust-store.ts';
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
    const found = await passwordFor({ ...target, user });
    if (found === undefined) throw new KornakError(CTL_ERRORS.passwordRequired({ name, user }));
    return found;
  };
  try {
    return await connectWithSslMode({ ...target, user, password });
  } catch (error) {
    if (error instanceof KornakError) return error.problem;
    const problem = error instanceof DatabaseError ? CTL_ERRORS.loginRejected : CTL_ERRORS.sqlUnreachable;
    return problem({ name, detail: (error instanceof Error && error.message) || String(error) });
  }
}

/** Uses libpq's order. Called only when the server asks for a password. */
async function passwordFor({ host, port, user, database, password }: SqlTarget): Promise<string | undefined> {
  const given = [password, process.env['PGPASSWORD']].find(Boolean);
  const connection = { host, port, user, database: database ?? process.env['PGDATABASE'] ?? user };
  return (
    given ??
    new Promise((resolve) => {
      pgpass(connection, resolve);
    })
  );
}

async function connectWithSslMode(target: ClientConfig): Promise<Client> {
  const mode = process.env['PGSSLMODE'] ?? (process.env['PGSSLROOTCERT'] === 'system' ? 'verify-full' : 'prefer');
  try {
    return await connect(target, mode !== 'disable' && tlsOptions(mode));
  } catch (error) {
    const mayBeTls = error instanceof DatabaseError ? error.code === '28000' : /SSL|TLS/.test(String(error));
    if (mayBeTls && ['prefer', 'allow'].includes(mode)) return connect(target, false);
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

function tlsOptions(mode: string): ConnectionOptions {
  const [ca, cert, key] = ['PGSSLROOTCERT', 'PGSSLCERT', 'PGSSLKEY'].map((name) => {
    const path = process.env[name];
    return path === undefined || path === 'system' ? undefined : readInputSync(path);
  });
  const rejectUnauthorized = ca !== undefined || mode.startsWith('verify');
  const needsName = mode === 'verify-full' || ca === undefined;
  const trusted = ca ?? (rejectUnauthorized ? systemAuthorities() : undefined);
  return { ca: trusted, cert, key, rejectUnauthorized, ...(!needsName && { checkServerIdentity: () => undefined }) };
}
