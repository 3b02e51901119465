// A connection to PgBouncer's admin console. Every method throws KornakError.
import { Socket } from 'node:net';
import { Client, type ClientConfig, DatabaseError } from 'pg';
import { hostPortText } from '../../../config/values/address.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';

/** Plain JSON, because it is also passed to the resumer. */
export interface ConsoleLogin {
  readonly host: string;
  readonly port: number;
  readonly username: string;
  readonly password: string | undefined;
}

type Row = Readonly<Record<string, unknown>>;

const TIMEOUT_MS = 2_000;

export class AdminConsole {
  /** Resolves when the connection has ended. */
  readonly ended: Promise<void>;
  readonly #login: ConsoleLogin;
  readonly #socket = new Socket();
  readonly #client: Client;
  #isLate = false;

  private constructor(login: ConsoleLogin, ssl: ClientConfig['ssl']) {
    const { host, port, username: user, password = '' } = login;
    this.#login = login;
    this.#client = new Client({
      host,
      port,
      user,
      password: () => password,
      database: 'pgbouncer',
      application_name: 'kornak',
      ssl,
      stream: () => this.#socket,
    });
    // The running query receives the error too.
    this.#client.on('error', () => undefined);
    this.ended = new Promise((resolve) => this.#socket.once('close', () => resolve()));
  }

  /** Like sslmode=prefer: over TCP it uses TLS if PgBouncer offers it, and does not verify the certificate. */
  static async open(login: ConsoleLogin, usesTls = !login.host.startsWith('/')): Promise<AdminConsole> {
    const admin = new AdminConsole(login, usesTls && { rejectUnauthorized: false });
    try {
      await admin.#inTime(admin.#client.connect());
      return admin;
    } catch (error) {
      admin.close();
      if (usesTls && /does not support SSL/.test(reasonOf(error))) return AdminConsole.open(login, false);
      throw admin.#failure(error);
    }
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  query(command: string): Promise<readonly Row[]> {
    return this.#inTime(this.#send(command));
  }

  /** Resolves when all transactions have ended, or with false if it was already paused. `close` ends the wait, not the pause. */
  pause(): Promise<boolean> {
    return succeedsUnless(/already (suspended\/)?paused/, this.#send('PAUSE'));
  }

  /** False if it was not paused. */
  resume(): Promise<boolean> {
    return succeedsUnless(/not paused/, this.query('RESUME'));
  }

  /** The value of a numeric setting. */
  async setting(name: string): Promise<number | undefined> {
    return (await this.settings(name))[0];
  }

  /** The values of several, from one command. */
  async settings(...names: readonly string[]): Promise<readonly (number | undefined)[]> {
    const rows = await this.query('SHOW CONFIG');
    return names.map((name) => rows.find(({ key }) => key === name)).map((row) => row && Number(row['value']));
  }

  close(): void {
    this.#socket.destroy();
  }

  async #send(command: string): Promise<readonly Row[]> {
    try {
      return (await this.#client.query<Row>(command)).rows;
    } catch (error) {
      throw this.#failure(error);
    }
  }

  #inTime<T>(work: Promise<T>): Promise<T> {
    const timer = setTimeout(() => {
      this.#isLate = true;
      this.#socket.destroy(new Error('timed out'));
    }, TIMEOUT_MS);
    return work.finally(() => clearTimeout(timer));
  }

  #failure(error: unknown): KornakError {
    const address = hostPortText(this.#login);
    if (this.#isLate)
      return new KornakError(ROUTING_ERRORS.proxySlow({ proxy: 'PgBouncer', address, seconds: TIMEOUT_MS / 1000 }));
    const problem = error instanceof DatabaseError ? ROUTING_ERRORS.consoleRefused : ROUTING_ERRORS.consoleUnreachable;
    return new KornakError(problem({ address, detail: reasonOf(error) }));
  }
}

/** PgBouncer gives all its errors the same SQLSTATE, so only the text tells them apart. */
async function succeedsUnless(harmless: RegExp, command: Promise<unknown>): Promise<boolean> {
  try {
    await command;
    return true;
  } catch (error) {
    if (harmless.test(reasonOf(error))) return false;
    throw error;
  }
}
