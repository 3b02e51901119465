// Client connections to the members' PostgreSQL servers.
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientConfig } from 'pg';

export type Row = Record<string, unknown>;

export interface SqlTarget {
  /** The member's name. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/** An open connection. A query that hangs cannot be cancelled, so `close` destroys the socket. */
export interface Session {
  readonly target: SqlTarget;
  readonly client: Client;
  close(): void;
}

const CONNECT_TIMEOUT_MS = 1_000;
const POLL_MS = 20;
/** Restates a default. pg would replace an empty value with PGOPTIONS, and newer versions of PgBouncer reject a blank one. */
const OPTIONS = '-c standard_conforming_strings=on';

/** Sets every option that a PG* variable in the shell could otherwise change. */
export function newClient({ host, port, user, password }: SqlTarget, config: ClientConfig): Client {
  const fixed = { database: 'postgres', ssl: false, options: OPTIONS, connectionTimeoutMillis: CONNECT_TIMEOUT_MS };
  // The failing query reports a broken connection. Without a listener, the event would end this process.
  return new Client({ host, port, user, password, ...fixed, ...config }).on('error', () => undefined);
}

/** Returns undefined if the server cannot be reached. Without `timeoutMs`, a statement may take any time. */
export async function openSession(target: SqlTarget, timeoutMs?: number): Promise<Session | undefined> {
  const socket = new Socket();
  const client = newClient(target, { stream: () => socket, query_timeout: timeoutMs });
  try {
    await client.connect();
    return { target, client, close: () => void socket.destroy() };
  } catch {
    socket.destroy();
    return undefined;
  }
}

/**
 * Polls all targets until one accepts writes, like libpq with target_session_attrs=read-write.
 * Returns undefined if the signal aborts first.
 */
export async function connectToPrimary(
  targets: readonly SqlTarget[],
  signal: AbortSignal,
  timeoutMs?: number,
): Promise<Session | undefined> {
  if (signal.aborted) return undefined;
  const search = new AbortController();
  const open = new Set<Session>();
  const found = new Promise<Session | undefined>((resolve) => {
    signal.addEventListener('abort', () => resolve(undefined), { signal: search.signal });
    for (const target of targets)
      void pollUntilWritable(target, { open, signal: search.signal, timeoutMs }).then(resolve);
  });
  const winner = await found;
  search.abort();
  for (const session of open) if (session !== winner) session.close();
  return winner;
}

interface Search {
  readonly open: Set<Session>;
  readonly signal: AbortSignal;
  readonly timeoutMs: number | undefined;
}

/** Reuses one connection, because hundreds of new ones would slow down the failover that they wait for. */
async function pollUntilWritable(target: SqlTarget, { open, signal, timeoutMs }: Search): Promise<Session | undefined> {
  let session: Session | undefined;
  while (!signal.aborted) {
    session ??= await openSession(target, timeoutMs);
    if (signal.aborted) break;
    if (session !== undefined) {
      open.add(session);
      const isWritable = await acceptsWrites(session.client).catch(() => undefined);
      if (isWritable === true) return session;
      if (isWritable === undefined) {
        open.delete(session);
        session.close();
        session = undefined;
      }
    }
    await sleep(POLL_MS);
  }
  session?.close();
  return undefined;
}

export async function acceptsWrites(client: Client): Promise<boolean> {
  const { rows } = await client.query<{ writable: boolean }>('select not pg_is_in_recovery() as writable');
  return rows[0]?.writable === true;
}
