// What the probe does as a client. A session lasts for one attempt, so none delays a pause, a drain or a reload of a proxy.
import { reasonOf } from '../../core/basics/thrown.ts';
import type { Redacted } from '../../core/model/redacted.ts';
import type { Clock } from '../../ports/clock.ts';
import { SqlConnection } from '../../postgres/access/sql/sql-connection.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';
import { type Deadline, deadlineIn, remainingMs } from '../../system/deadline.ts';
import type { Endpoint } from './endpoints.ts';
import { runningClock } from './running-clock.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';

export interface Access {
  readonly password: Redacted<string>;
  readonly timeoutMs: number;
  readonly clock: Clock;
}

export interface AttemptError {
  /** An SQLSTATE, a code of the system or one of `CODES`. Undefined after a timeout or a closed connection. */
  readonly code: string | undefined;
  readonly detail: string;
}

export const CODES = { readOnly: 'read-only', replica: 'replica', unconfirmed: 'unconfirmed', lost: 'lost' } as const;

export interface Reading {
  /** Grows with each transaction that writes. Unlike the WAL position, it ignores the checkpoint that follows the probe's own commit. */
  readonly nextXid: number;
  readonly standbyNames: string;
  /** When the server last read pg_hba.conf. Not read through HAProxy alone, where every login is a new one. */
  readonly reloadedAt?: number;
  /** Changes with PgBouncer's lookup role, and is null if there is none. */
  readonly lookupRole?: string | null;
}

export type Login =
  | { readonly latencyMs: number; readonly reading: Reading; readonly error?: undefined }
  | { readonly error: AttemptError; readonly reading?: undefined; readonly latencyMs?: undefined };

export type Commit =
  | { readonly latencyMs: number; readonly nextXid: number; readonly error?: undefined }
  | { readonly error: AttemptError; readonly latencyMs?: undefined };

/** `age` counts from the next transaction ID without using it up, or from the transaction's own. */
const XID = "age('3'::xid)";
const READING = `SELECT pg_is_in_recovery() AS replica, current_setting('transaction_read_only') AS read_only,
  ${XID} AS "nextXid", current_setting('synchronous_standby_names') AS "standbyNames"`;
const POOL_READING = `${READING}, date_part('epoch', pg_conf_load_time()) AS "reloadedAt",
  ${PROBE_NAME}.lookup_role_version() AS "lookupRole"`;
const WRITE = `INSERT INTO ${PROBE_NAME}.heartbeat VALUES (1, now()) ON CONFLICT (id) DO UPDATE SET written_at = now()
  RETURNING ${XID} AS xid,
    CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN set_config('synchronous_commit', 'on', true) END`;
const END_WAITING = `SELECT wait_event, pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usename = current_user AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock')`;

/** Its methods never reject. */
export class ProbeSession {
  readonly #endpoint: Endpoint;
  readonly #access: Access;
  #connection: SqlConnection | undefined;

  constructor(endpoint: Endpoint, access: Access) {
    this.#endpoint = endpoint;
    this.#access = access;
  }

  async logIn(): Promise<Login> {
    const { kind, mustWrite, isForDiagnosis } = this.#endpoint;
    const startMs = this.#access.clock.bootMs();
    const deadline = this.#deadline();
    try {
      const connection = await this.#connect(deadline);
      const [row = {}] = await connection.query(kind === 'pool' || isForDiagnosis ? POOL_READING : READING, deadline);
      if (mustWrite && row['replica'] === true)
        return { error: { code: CODES.replica, detail: 'the server is in recovery' } };
      if (mustWrite && row['read_only'] === 'on') return { error: { code: CODES.readOnly, detail: '' } };
      return { latencyMs: this.#access.clock.bootMs() - startMs, reading: row as unknown as Reading };
    } catch (error) {
      return { error: errorOf(error) };
    }
  }

  /** If its wait for the standby is cancelled, PostgreSQL reports success with a warning. */
  async commit(): Promise<Commit> {
    const { clock, timeoutMs } = this.#access;
    const startMs = clock.bootMs();
    const deadline = this.#deadline();
    const warnings: AttemptError[] = [];
    try {
      const connection = await this.#connect(deadline);
      connection.onWarning((detail) =>
        warnings.push({ code: detail.includes('synchronous replication') ? CODES.unconfirmed : undefined, detail }),
      );
      const [row] = await connection.query(WRITE, deadline);
      if (warnings[0] !== undefined) return { error: warnings[0] };
      return { latencyMs: clock.bootMs() - startMs, nextXid: Number(row?.['xid']) + 1 };
    } catch (error) {
      const failure = warnings[0] ?? errorOf(error);
      if (warnings.length > 0 || this.#connection?.isOpen === true) return { error: failure };
      const isLate = remainingMs(deadline) < 0.1 * timeoutMs;
      const hasWaited = await this.#endWaitingSessions();
      if (!isLate) return { error: { ...failure, code: CODES.lost } };
      return {
        error: { code: hasWaited ? CODES.unconfirmed : undefined, detail: `no answer in ${timeoutMs / 1000} s` },
      };
    }
  }

  /** Makes every PgBouncer log in again for the probe's database. Returns whether that worked. */
  async endPooledSessions(): Promise<boolean> {
    // PgBouncer closes the server connection of a client that leaves in a transaction, which takes care of this one.
    return (await this.#tryQuery(`BEGIN; SELECT ${PROBE_NAME}.end_pooled_sessions()`)) !== 'failed';
  }

  async close(): Promise<void> {
    await this.#connection?.close(this.#deadline());
  }

  /**
   * Neither a timeout nor a disconnection ends a wait for the standby. A session that this misses holds the row's lock, so the next
   * commit times out and ends it. Returns whether one was waiting for the standby.
   */
  async #endWaitingSessions(): Promise<boolean> {
    const rows = await this.#tryQuery(END_WAITING);
    return rows !== 'failed' && rows.some((row) => row['wait_event'] === 'SyncRep');
  }

  #tryQuery(text: string): Promise<readonly Record<string, unknown>[] | 'failed'> {
    const deadline = this.#deadline();
    return this.#connect(deadline)
      .then((connection) => connection.query(text, deadline))
      .catch(() => 'failed');
  }

  async #connect(deadline: Deadline): Promise<SqlConnection> {
    if (this.#connection?.isOpen === true) return this.#connection;
    const { target, caFile } = this.#endpoint;
    const options = caFile === undefined ? { sslmode: 'prefer' } : { sslmode: 'verify-full', sslrootcert: caFile };
    const login = { username: PROBE_NAME, password: this.#access.password, options };
    const place = { ...target, database: PROBE_NAME, login, keepsDefaults: true };
    this.#connection = await SqlConnection.open(place, 'client probe', deadline);
    return this.#connection;
  }

  #deadline(): Deadline {
    return deadlineIn(runningClock(this.#access.clock), this.#access.timeoutMs);
  }
}

/** The text leaves out measured times, so that the same failure is not written to etcd again. */
function errorOf(error: unknown): AttemptError {
  return {
    code: error instanceof SqlFailure ? error.code : undefined,
    detail: reasonOf(error).replace(/ after \d+ ms$/, ''),
  };
}
