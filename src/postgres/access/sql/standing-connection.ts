import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { type Deadline, deadlineIn, remainingMs, within } from '../../../system/deadline.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import { assertServedBy } from './served-by.ts';
import { isTooManyConnections, type Sql, SqlConnection, type SqlPlace, type Statement } from './sql-connection.ts';
import { SqlFailure } from '../base/sql-failure.ts';

/** How long a statement may stay unanswered, long after its caller gave up, before the connection is closed. */
const ABANDON_MS = 600_000;
/** How often a connection that occupies a WAL sender slot is exchanged for a normal one, if possible. */
const EXCHANGE_EVERY_MS = 10_000;
/** A query instead of a startup option, because PostgreSQL 13 does not have this setting. */
const STAY_OPEN = `SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'idle_session_timeout'`;

interface Session {
  readonly connection: SqlConnection;
  readonly turns: OneAtATime;
  /** Set for a replication connection: when to try a normal login again. */
  exchangeAtMs: number | undefined;
  /** A statement is still running although its caller has given up. */
  isLate: boolean;
}

/**
 * The agent's long-lived connection to the local server. A failover must work when the server accepts no new login
 * (max_connections, pg_hba.conf, a changed password), so this connection is only given up once another has replaced it.
 */
export class StandingConnection {
  readonly #place: SqlPlace;
  readonly #onLost: () => void;
  #postmaster: PostmasterId | undefined;
  #session: Session | undefined;

  constructor(place: SqlPlace, onLost: () => void) {
    this.#place = place;
    this.#onLost = onLost;
  }

  /** Statements for this postmaster, run one at a time. They must be safe to repeat, and leave the session's settings unchanged. */
  to(postmaster: PostmasterId): Sql {
    const query: Sql['query'] = (statement, deadline) => this.#query(postmaster, statement, deadline);
    return {
      query,
      value: async (statement, column, deadline) => {
        const found = (await query(statement, deadline))[0]?.[column];
        return typeof found === 'string' ? found : undefined;
      },
    };
  }

  close(): void {
    this.#session?.connection.destroy();
    this.#session = undefined;
  }

  async #query(postmaster: PostmasterId, statement: Statement, deadline: Deadline): ReturnType<Sql['query']> {
    const session = await this.#sessionFor(postmaster, deadline);
    try {
      return await this.#run(session, statement, deadline);
    } catch (error) {
      // Another caller replaced the connection while this statement was using it or waiting for it.
      const next = this.#openSession();
      if (next === undefined || next === session || !isSameProcess(postmaster, this.#postmaster)) throw error;
      return this.#run(next, statement, deadline);
    }
  }

  async #run(session: Session, statement: Statement, deadline: Deadline): ReturnType<Sql['query']> {
    const budgetMs = Math.round(remainingMs(deadline));
    // A replication connection supports only the simple query protocol.
    const text = session.exchangeAtMs !== undefined && typeof statement !== 'string' ? statement.text : statement;
    let isRunning = false;
    const run = (): ReturnType<Sql['query']> => {
      isRunning = true;
      return session.connection.query(text, deadlineIn(deadline.clock, ABANDON_MS)).finally(() => {
        isRunning = false;
        session.isLate = false;
      });
    };
    const answer = await within(session.turns.run(run, deadline), deadline);
    if (answer !== undefined) return answer.value;
    session.isLate ||= isRunning;
    const why = deadline.signal.aborted ? 'a statement was cancelled' : `a statement timed out after ${budgetMs} ms`;
    throw new SqlFailure(why, undefined);
  }

  async #sessionFor(postmaster: PostmasterId, deadline: Deadline): Promise<Session> {
    if (!isSameProcess(postmaster, this.#postmaster)) this.close();
    this.#postmaster = postmaster;
    const kept = this.#openSession();
    if (kept === undefined) return this.#install(await this.#logIn(postmaster, deadline), undefined);
    const nowMs = deadline.clock.bootMs();
    if (!kept.isLate && nowMs < (kept.exchangeAtMs ?? Infinity)) return kept;
    if (kept.exchangeAtMs !== undefined) kept.exchangeAtMs = nowMs + EXCHANGE_EVERY_MS;
    const fresh = await this.#open(this.#place, postmaster, deadline).catch(() => undefined);
    return fresh === undefined ? kept : this.#install(fresh, kept);
  }

  /** Keeps the session that a concurrent caller has opened meanwhile, if there is one. */
  #install(fresh: Session, replaced: Session | undefined): Session {
    const current = this.#openSession();
    if (current !== undefined && current !== replaced) {
      fresh.connection.destroy();
      return current;
    }
    this.close();
    fresh.connection.onEnd(this.#onLost);
    this.#session = fresh;
    return fresh;
  }

  /** A replication connection to a database runs SQL too, and counts against max_wal_senders instead of max_connections. */
  async #logIn(postmaster: PostmasterId, deadline: Deadline): Promise<Session> {
    try {
      return await this.#open(this.#place, postmaster, deadline);
    } catch (error) {
      if (!isTooManyConnections(error)) throw error;
      return this.#open({ ...this.#place, replication: 'database' }, postmaster, deadline).catch(() => {
        throw error;
      });
    }
  }

  async #open(place: SqlPlace, postmaster: PostmasterId, deadline: Deadline): Promise<Session> {
    const connection = await SqlConnection.open(place, 'heartbeat', deadline);
    assertServedBy(connection, postmaster);
    await connection.query(STAY_OPEN, deadline).catch((error: unknown) => {
      connection.destroy();
      throw error;
    });
    const exchangeAtMs = place.replication === undefined ? undefined : deadline.clock.bootMs() + EXCHANGE_EVERY_MS;
    return { connection, turns: new OneAtATime(), exchangeAtMs, isLate: false };
  }

  #openSession(): Session | undefined {
    return this.#session?.connection.isOpen === true ? this.#session : undefined;
  }
}
