// Queries on a standby can block replay for up to max_standby_streaming_delay, and a promotion waits for replay. Lowering that
// setting does not help, because a startup process that is waiting for a query does not reload.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { type Deadline, isOver } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { interruptStartup } from '../../access/processes/startup-process.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';
import { type Conflict, CONFLICTS } from '../../observe/status/replay-conflicts.ts';

const CHECK_EVERY_MS = 15;
/** How long a terminated session has to exit before further ones are terminated. */
const EXIT_MS = 1_000;

/**
 * Terminates the sessions that block replay. PostgreSQL shows who holds a lock, but not who causes the other
 * conflicts. For those, the oldest suspects go first, twice as many in each round, until replay continues.
 */
export class ReplayUnblocker {
  readonly #sql: Sql;
  readonly #postmaster: PostmasterId;
  readonly #note: PostgresOptions['note'];
  /** What waits for replay, for the log. */
  readonly #goal: string;
  readonly #terminated: number[] = [];
  #terminatedMs = 0;
  #checkedMs: number | undefined;
  /** The replay position at the last check, if replay was blocked there. */
  #blockedAt: unknown;
  #batch = 1;
  #hasFailed = false;

  constructor(sql: Sql, postmaster: PostmasterId, note: PostgresOptions['note'], goal = 'the promotion') {
    this.#goal = goal;
    this.#sql = sql;
    this.#postmaster = postmaster;
    this.#note = note;
  }

  /** Call it repeatedly. A failure is logged once and not thrown, because replay can still continue. */
  async check(deadline: Deadline): Promise<void> {
    const nowMs = deadline.clock.bootMs();
    this.#checkedMs ??= nowMs;
    if (nowMs - this.#checkedMs < CHECK_EVERY_MS) return;
    try {
      const conflict = await this.#lastingConflict(deadline);
      if (conflict !== undefined) await this.#terminate(conflict, deadline);
    } catch (error) {
      if (!this.#hasFailed && !isOver(deadline))
        this.#note?.(`could not check for sessions that block ${this.#goal}: ${reasonOf(error)}`, 'WARNING');
      this.#hasFailed = true;
    }
    this.#checkedMs = deadline.clock.bootMs();
  }

  /** A conflict that two checks in a row have found at the same position, after the last terminated sessions exited. */
  async #lastingConflict(deadline: Deadline): Promise<Conflict | undefined> {
    const [row = {}] = await this.#sql.query(
      `SELECT wait_event, pg_last_wal_replay_lsn()::text AS lsn,
        EXISTS (SELECT FROM pg_stat_activity WHERE ${this.#isTerminated()}) AS exiting
      FROM pg_stat_activity WHERE backend_type = 'startup'`,
      deadline,
    );
    const conflict = CONFLICTS.get(String(row['wait_event']));
    const before = this.#blockedAt;
    this.#blockedAt = undefined;
    const isExiting = row['exiting'] === true && deadline.clock.bootMs() - this.#terminatedMs < EXIT_MS;
    if (conflict === undefined || isExiting) return undefined;
    if (before === row['lsn']) return conflict;
    this.#blockedAt = row['lsn'];
    interruptStartup(this.#postmaster);
    return undefined;
  }

  /** The log has no query text, which can contain secrets. */
  async #terminate({ what, suspects, order }: Conflict, deadline: Deadline): Promise<void> {
    const rows = await this.#sql.query(
      `WITH chosen AS MATERIALIZED (SELECT pid, usename, datname, application_name FROM pg_stat_activity
        WHERE pg_is_in_recovery() AND datid IS NOT NULL AND pid <> pg_backend_pid() AND NOT ${this.#isTerminated()} AND ${suspects}
        ${order === undefined ? '' : `ORDER BY ${order} LIMIT ${this.#batch}`})
      SELECT * FROM chosen WHERE pg_terminate_backend(pid)`,
      deadline,
    );
    if (order !== undefined) this.#batch += rows.length;
    for (const row of rows) {
      const pid = Number(row['pid']);
      this.#terminated.push(pid);
      this.#terminatedMs = deadline.clock.bootMs();
      const quoted = (column: string): string => JSON.stringify(row[column]);
      const session = `user ${quoted('usename')}, database ${quoted('datname')}, application ${quoted('application_name')}`;
      this.#note?.(`terminated session ${pid} (${session}) because a ${what} conflict blocks ${this.#goal}`, 'WARNING');
    }
  }

  #isTerminated(): string {
    return `pid = ANY ('{${this.#terminated.join(',')}}'::int[])`;
  }
}
