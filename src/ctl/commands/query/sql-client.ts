// A connection for people's own statements. What is not said comes from PGUSER, PGPASSWORD, PGSSLMODE, ~/.pgpass and their kin.
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { Client, type ClientConfig, DatabaseError } from 'pg';
import { systemAuthorities } from '../../../system/trust-store.ts';
import { userName } from '../../cluster/who-asks.ts';

export type SqlTarget = Pick<ClientConfig, 'host' | 'port' | 'user' | 'password' | 'database'>;

const CONNECT_MS = 5_000;
/** By type: bool, int8, int2, int4. All others stay as PostgreSQL writes them. */
const PARSERS: Readonly<Record<number, (text: string) => unknown>> = {
  16: (text) => text === 't',
  20: BigInt,
  21: Number,
  23: Number,
};

export async function connected(target: SqlTarget): Promise<Client> {
  const mode = process.env['PGSSLMODE'] ?? (process.env['PGSSLROOTCERT'] === 'system' ? 'verify-full' : 'prefer');
  try {
    return await connect(target, mode !== 'disable' && tlsOptions(mode));
  } catch (error) {
    const mayBeTls = error instanceof DatabaseError ? error.code === '28000' : /SSL|TLS/.test(String(error));
    if (mayBeTls && ['prefer', 'allow'].includes(mode)) return connect(target, false);
    throw error;
  }
}

async function connect(target: SqlTarget, ssl: ConnectionOptions | false): Promise<Client> {
  const client = new Client({
    ...target,
    user: target.user ?? process.env['PGUSER'] ?? userName(),
    ssl,
    connectionTimeoutMillis: CONNECT_MS,
    keepAlive: true,
    fallback_application_name: 'Patroni ctl',
    types: { getTypeParser: (type: number) => PARSERS[type] ?? String },
  });
  client.on('error', () => undefined); // The statement under way is told.
  await client.connect().catch(async (error: unknown) => {
    await client.end();
    throw error;
  });
  return client;
}

function tlsOptions(mode: string): ConnectionOptions {
  const [ca, cert, key] = ['PGSSLROOTCERT', 'PGSSLCERT', 'PGSSLKEY'].map((name) => {
    const path = process.env[name];
    return path === undefined || path === 'system' ? undefined : readFileSync(path);
  });
  const rejectUnauthorized = ca !== undefined || mode.startsWith('verify');
  const needsName = mode === 'verify-full' || ca === undefined;
  const trusted = ca ?? (rejectUnauthorized ? systemAuthorities() : undefined);
  return { ca: trusted, cert, key, rejectUnauthorized, ...(!needsName && { checkServerIdentity: () => undefined }) };
}
