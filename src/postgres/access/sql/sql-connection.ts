import { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { Client, type ClientConfig } from 'pg';
import { codeOf, reasonOf } from '../../../core/basics/thrown.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import { atMost, type Deadline, onCancel, remainingMs, within } from '../../../system/deadline.ts';
import { defaultPassword, type Login, withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { tlsOptions, type Transport, transportsFor } from '../../../system/libpq-tls.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { type FailedBackend, SqlFailure, TLS_FILES_LATE } from '../base/sql-failure.ts';
import { withForkFailure } from './fork-failure.ts';
import { hasLoginTriggers, newerTimeouts, NO_EVENT_TRIGGERS, SEARCH_PATH, sessionOptions } from './session-settings.ts';

export interface SqlPlace {
  readonly host: string;
  readonly port: number;
  /** Set if each of several hosts has its own port. */
  readonly ports?: readonly number[];
  readonly database: string;
  readonly login: Login;
  /**
   * Opens a replication connection. pg_hba.conf matches `database` by the database name, and `true` as "replication".
   */
  readonly replication?: 'database' | 'true';
  /** The server's major version, if it is known. That saves a round trip. */
  readonly majorVersion?: number | undefined;
  /** Leaves the session's settings as an application gets them. PgBouncer accepts no others at login. */
  readonly keepsDefaults?: boolean;
  /** Replaces pg_catalog as the path that the session starts with. */
  readonly searchPath?: string;
  /** The caller turns off `newerTimeouts` itself, so that opening the connection runs no statement. */
  readonly setsOwnTimeouts?: boolean;
}

/** A named statement is prepared once per connection. */
export type Statement =
  | string
  | { readonly name: string; readonly text: string }
  | { readonly text: string; readonly values: unknown[] };

/** A superuser skips a login trigger. Another role runs it with the server's search path, and sets its own afterwards. */
type TriggerHandling = 'skip' | 'run' | undefined;

/** Runs statements on some connection. */
export type Sql = Pick<SqlConnection, 'query' | 'value'>;

/** Longer than any of the agent's timeouts. It ends statements whose client has disconnected. */
const STATEMENT_TIMEOUT_MS = 5_000;
/** The server does not know a setting, or the role may not change it. */
const SETTING_REFUSED: ReadonlySet<string | undefined> = new Set(['42704', '42501']);
/** Logins that were refused without TLS and accepted with it. Each refusal adds a line to the server's log. */
const needsTls = new Set<string>();
/** Certificates may be on a hung disk. */
const certificateReads = new OneAtATime();
const passwordReads = new OneAtATime();
/** By login, for the servers that can have login triggers. Only the server's answer to an earlier login shows that. */
const triggerHandling = new Map<string, TriggerHandling>();

/**
 * One connection that never reconnects. A statement that misses its deadline closes the connection, because the driver
 * would queue all later statements behind it.
 */
export class SqlConnection {
  readonly #client: Client;
  readonly #socket: Socket;
  #isOpen = true;
  #majorVersion = 0;
  #isSuperuser: boolean | undefined;
  /** The server has said that it ends the session, as it does after the crash of another process. */
  #isDismissed = false;

  private constructor(client: Client, socket: Socket) {
    this.#client = client;
    this.#socket = socket;
  }

  static async open(wanted: SqlPlace, purpose: string, deadline: Deadline): Promise<SqlConnection> {
    const place = { ...wanted, login: withDefaultOptions(wanted.login) };
    const [first, second] = transportsFor(place.host, place.login);
    const key = loginKey(place);
    const [one, other] = second === 'tls' && needsTls.has(key) ? [second, first] : [first, second];
    try {
      return await SqlConnection.#openBy(one, place, purpose, deadline);
    } catch (error) {
      if (other === undefined || !mayBeTheTransport(error)) throw error;
      const connection = await SqlConnection.#openBy(other, place, purpose, deadline).catch((again: unknown) => {
        throw isLoginError(error) ? error : again;
      });
      if (other === 'tls') needsTls.add(key);
      else needsTls.delete(key);
      return connection;
    }
  }

  /** An application's login trigger can refuse a session with our settings. The server has reported its version by then. */
  static async #openBy(
    transport: Transport,
    place: SqlPlace,
    purpose: string,
    deadline: Deadline,
  ): Promise<SqlConnection> {
    const key = loginKey(place);
    const handling = triggerHandling.get(key);
    try {
      return await SqlConnection.#logIn(transport, place, purpose, deadline);
    } catch (error) {
      if (handling === 'skip' && SETTING_REFUSED.has(codeOf(error))) triggerHandling.delete(key);
      if (place.keepsDefaults === true || triggerHandling.get(key) === handling) throw error;
      return SqlConnection.#logIn(transport, place, purpose, deadline);
    }
  }

  static async #logIn(
    transport: Transport,
    place: SqlPlace,
    purpose: string,
    deadline: Deadline,
  ): Promise<SqlConnection> {
    const ssl = transport === 'tls' && (await tlsInTime(place, deadline));
    // A physical replication connection accepts no SQL.
    const runsStatements = place.replication !== 'true' && !place.keepsDefaults && !place.setsOwnTimeouts;
    const known = triggerHandling.get(loginKey(place));
    const handling = runsStatements || known === 'skip' ? known : undefined;
    let isReached = false;
    let greeting: Buffer | undefined;
    const socket = new Socket().once('connect', () => (isReached = true)).once('data', (bytes) => (greeting = bytes));
    const client = new Client({
      ...clientConfig(place, purpose, socket, handling),
      ssl,
      password: () => passwordFor(place, deadline),
    });
    const connection = new SqlConnection(client, socket);
    client.on('error', () => connection.destroy()); // The next statement reports the loss.
    client.on('end', () => {
      connection.#isOpen = false;
    });
    client.connection.on('parameterStatus', ({ parameterName, parameterValue }: Record<string, string>) => {
      if (parameterName === 'server_version') connection.#majorVersion = Number.parseInt(parameterValue ?? '', 10);
      if (parameterName === 'is_superuser') connection.#isSuperuser = parameterValue === 'on';
      if (connection.#triggerHandling !== undefined) triggerHandling.set(loginKey(place), connection.#triggerHandling);
    });
    client.on('notice', ({ code }) => (connection.#isDismissed ||= code?.startsWith('57P') === true));
    const connect = async (): Promise<void> => {
      await client.connect();
      if (!runsStatements) return;
      const timeouts = place.majorVersion === connection.majorVersion ? [] : newerTimeouts(connection.majorVersion);
      const statements = timeouts.map((name) => `SET ${name} = 0`);
      if (handling !== 'skip' && connection.#triggerHandling === 'skip') statements.push(`SET ${NO_EVENT_TRIGGERS}`);
      if (handling === 'run')
        statements.push(
          `SELECT pg_catalog.set_config('search_path', ${literal(place.searchPath ?? SEARCH_PATH)}, false)`,
        );
      if (statements.length > 0) await client.query(statements.join('; '));
    };
    await connection
      .#within(connect(), deadline, `connecting to ${place.host}:${place.port}`)
      .catch((error: unknown) => {
        connection.destroy();
        if (!isReached && place.keepsDefaults === true && codeOf(error) === undefined)
          throw new SqlFailure(reasonOf(error), 'ETIMEDOUT');
        throw withForkFailure(error, greeting);
      });
    return connection;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get majorVersion(): number {
    return this.#majorVersion;
  }

  get #triggerHandling(): TriggerHandling {
    if (this.#isSuperuser === undefined || !hasLoginTriggers(this.#majorVersion)) return undefined;
    return this.#isSuperuser ? 'skip' : 'run';
  }

  /** The process that serves this connection. */
  get backendPid(): number | undefined {
    const client = this.#client;
    return 'processID' in client && typeof client.processID === 'number' ? client.processID : undefined;
  }

  /** The rows of a statement, keyed by column name. */
  async query(text: Statement, deadline: Deadline): Promise<readonly Record<string, unknown>[]> {
    const result = await this.#within(this.#client.query<Record<string, unknown>>(text), deadline, 'a statement');
    return result.rows;
  }

  /** The first row's column of that name as text; undefined for NULL or no row. */
  async value(text: Statement, column: string, deadline: Deadline): Promise<string | undefined> {
    const found = (await this.query(text, deadline))[0]?.[column];
    return typeof found === 'string' ? found : undefined;
  }

  /** The agent's sessions turn default_transaction_read_only off, so only recovery makes them read-only. */
  async isStandby(deadline: Deadline): Promise<boolean> {
    return (await this.value('SHOW transaction_read_only', 'transaction_read_only', deadline)) === 'on';
  }

  onEnd(listener: () => void): void {
    this.#client.once('end', listener);
  }

  /** Notices have the SQLSTATE of success. Their severity is translated, so it cannot tell them from warnings. */
  onWarning(listener: (message: string) => void): void {
    this.#client.on('notice', ({ code, message = '' }) => code !== '00000' && listener(message));
  }

  /** Unlike `destroy`, it ends the session in order, so that neither a proxy nor the server logs a lost connection. */
  async close(deadline: Deadline): Promise<void> {
    if (this.#isOpen) await within(this.#client.end(), deadline);
    this.destroy();
  }

  destroy(): void {
    this.#isOpen = false;
    this.#socket.destroy();
  }

  async #within<T>(work: Promise<T>, deadline: Deadline, what: string): Promise<T> {
    const wasOpen = this.#isOpen;
    const backend = (isLost: boolean): FailedBackend | undefined =>
      wasOpen ? { pid: this.backendPid, isLost: isLost && !this.#isDismissed } : undefined;
    return new Promise((resolve, reject) => {
      const budgetMs = deadline.signal.aborted ? 0 : Math.round(remainingMs(deadline));
      const onLate = (why: string): void => {
        settle();
        this.destroy();
        reject(new SqlFailure(why, undefined, undefined, backend(false)));
      };
      const stopListening = onCancel(deadline, () => onLate(`${what} was cancelled`));
      const cancelTimer = deadline.clock.after(budgetMs, () => onLate(`${what} timed out after ${budgetMs} ms`));
      const settle = (): void => {
        cancelTimer();
        stopListening();
      };
      work.then(resolve, (error: unknown) => {
        if (!isStatementError(error)) this.destroy();
        reject(failureFrom(error, backend(isConnectionLost(error))));
      });
      work.then(settle, settle);
    });
  }
}

async function openPrimary(place: SqlPlace, purpose: string, deadline: Deadline): Promise<SqlConnection> {
  const connection = await SqlConnection.open(place, purpose, deadline);
  try {
    if (await connection.isStandby(deadline)) throw new SqlFailure('it is a standby', undefined);
    return connection;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}

/** As in libpq, the options `port` and `hostaddr` may list a value for each host. */
function oneOfSeveral(place: SqlPlace, host: string, at: number): SqlPlace {
  const { options } = place.login;
  const usual = place.ports?.[at] ?? place.port;
  const [port = usual, hostaddr = ''] = ['port', 'hostaddr'].map((name) => options?.[name]?.split(',')[at]);
  return { ...place, host, port: Number(port), login: { ...place.login, options: { ...options, hostaddr } } };
}

/** Each host gets a share of the time, so that a silent one does not hide the others. */
async function openFirstHost(place: SqlPlace, purpose: string, deadline: Deadline): Promise<SqlConnection> {
  const hosts = place.host.startsWith('/') ? [place.host] : place.host.split(',');
  if (hosts.length === 1) return await SqlConnection.open(place, purpose, deadline);
  const failures: string[] = [];
  for (const [at, host] of hosts.entries()) {
    const shareMs = remainingMs(deadline) / (hosts.length - failures.length);
    try {
      return await openPrimary(oneOfSeveral(place, host, at), purpose, atMost(deadline, shareMs));
    } catch (error) {
      failures.push(`${host}: ${reasonOf(error)}`);
    }
  }
  throw new SqlFailure(failures.join('; '), undefined);
}

/** Opens a connection for `work`, and always closes it. Of a comma-separated list of hosts, it uses the primary, as streaming does. */
export async function withConnection<T>(
  place: SqlPlace,
  purpose: string,
  deadline: Deadline,
  work: (connection: SqlConnection) => Promise<T>,
): Promise<T> {
  const connection = await openFirstHost(place, purpose, deadline);
  try {
    return await work(connection);
  } finally {
    connection.destroy();
  }
}

function loginKey({ host, port, login }: SqlPlace): string {
  return `${host} ${port} ${login.username}`;
}

function clientConfig(place: SqlPlace, purpose: string, socket: Socket, handling: TriggerHandling): ClientConfig {
  const config: ClientConfig & { replication?: string | undefined } = {
    host: place.login.options?.['hostaddr'] || place.host,
    port: place.port,
    database: place.database,
    user: place.login.username,
    application_name: `Kornak ${purpose}`,
    stream: () => socket,
    enableChannelBinding: place.login.options?.['channel_binding'] === 'require',
    ...(place.keepsDefaults !== true && {
      options: sessionOptions(STATEMENT_TIMEOUT_MS, place.majorVersion, {
        searchPath: handling === 'run' ? null : place.searchPath,
        skipsEventTriggers: handling === 'skip',
      }),
    }),
    replication: place.replication,
  };
  return config;
}

/** Called only if the server asks for a password. */
async function passwordFor(
  { host, port, database, login, replication }: SqlPlace,
  deadline: Deadline,
): Promise<string> {
  const configured = login.password?.reveal() ?? '';
  if (configured !== '') return configured;
  const { username } = login;
  const databases = replication === 'true' ? ['replication', database] : [database];
  const read = await passwordReads.run(() => defaultPassword({ host, port, databases, username }), deadline);
  if (read === undefined) throw new SqlFailure('timed out reading the password file', undefined);
  if (read.value.password !== undefined) return read.value.password;
  // The code is that of a wrong password, because the remedy is the same.
  throw new SqlFailure(
    `no password supplied for user "${username}": none is configured, and ${read.value.why}`,
    '28P01',
  );
}

async function tlsInTime({ host, login }: SqlPlace, deadline: Deadline): Promise<ConnectionOptions> {
  const read = await certificateReads
    .run(() => tlsOptions(host, login), deadline)
    .catch((error: unknown) => {
      throw new SqlFailure(`could not read the TLS files: ${reasonOf(error)}`, codeOf(error));
    });
  if (read === undefined) throw new SqlFailure(TLS_FILES_LATE, undefined);
  return read.value;
}

function isLoginError(error: unknown): boolean {
  return codeOf(error)?.startsWith('28') === true;
}

function mayBeTheTransport(error: unknown): boolean {
  return isLoginError(error) || /SSL|TLS|certificate/i.test(reasonOf(error));
}

/** The driver has no code for a connection that the server has closed. */
export function isConnectionLost(error: unknown): boolean {
  return codeOf(error) === 'ECONNRESET' || reasonOf(error) === 'Connection terminated unexpectedly';
}

function failureFrom(error: unknown, backend: FailedBackend | undefined): SqlFailure {
  const hint = error instanceof Error && 'hint' in error && typeof error.hint === 'string' ? error.hint : undefined;
  // A cast to regtype parses a value, and reports a position in that. Such an error also has a context.
  const { position, where } = error instanceof Error ? (error as { position?: string; where?: string }) : {};
  const failure = new SqlFailure(reasonOf(error), codeOf(error), hint, backend);
  failure.isInText = position !== undefined && where === undefined;
  return failure;
}

/** Whether only the statement failed, so that the connection is still usable. */
export function isStatementError(error: unknown): boolean {
  const code = codeOf(error);
  return code !== undefined && /^[0-9A-Z]{5}$/.test(code) && !/^(08|57P)/.test(code);
}

/** Whether the server has no free connection. */
export function isTooManyConnections(error: unknown): boolean {
  return error instanceof SqlFailure && error.code === '53300';
}

/** Whether the postmaster refuses all connections because it is starting, stopping or recovering. */
export function cannotConnectNow(error: unknown): boolean {
  return error instanceof SqlFailure && error.code === '57P03';
}
