import { reasonOf } from '../../../core/basics/thrown.ts';
import { NO_SERVER_HEALTH, type ServerHealth, type SessionFault } from '../../../core/model/health.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { CancelTimer, Clock } from '../../../ports/clock.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import { isLoginRefusal } from '../../access/sql/login-refusal.ts';
import { isAlive, readProcess } from '../../../system/process-table.ts';
import { assertServedBy } from '../../access/sql/served-by.ts';
import {
  cannotConnectNow,
  isConnectionLost,
  isTooManyConnections,
  type Sql,
  SqlConnection,
  type SqlPlace,
  withConnection,
} from '../../access/sql/sql-connection.ts';
import { isRejection, sessionFaultOf } from '../../access/sql/session-fault.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { lockHolder, lsnWithLockRoom } from './lock-table.ts';

const EVERY_MS = 2_000;
/** Timeout for one connection and its statement. The decision rules judge whether a timeout is a fault. */
const PATIENCE_MS = 5_000;
/** A response within this time only means that the server is busy. */
const SLOW_MS = 1_000;
/** "Too many clients" counts as a response only for this long, because hung backends also use up all connections. */
const SATURATED_MS = 60_000;

/**
 * Finds out whether commits are waiting for WAL. The probe commits only then, so it writes nothing on an idle server.
 */
const PROBE_QUERY = `SELECT
  CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn()::text END AS flushed,
  CASE WHEN NOT pg_is_in_recovery() THEN
    (SELECT count(*)::text FROM pg_stat_activity
      WHERE lower(wait_event) IN ('walwrite', 'walwritelock', 'walsync', 'walinitwrite', 'walinitsync'))
  END AS waiting,
  current_setting('log_directory') AS logs`;
/** Does not wait for a standby, and changes no data. */
const COMMIT = `SET synchronous_commit = 'local'; SELECT pg_logical_emit_message(true, 'kornak', '')`;

type Cause = Pick<SessionFault, 'why' | 'isInherited'>;

/** Further work for a connection that has just answered. It must not reject. */
type Follower = (connection: Sql, postmaster: PostmasterId, deadline: Deadline) => Promise<void>;

function keyOf(postmaster: PostmasterId | undefined): string | undefined {
  return postmaster && `${postmaster.pid} ${postmaster.startTicks}`;
}

function isClosedUnread(error: unknown): boolean {
  return isConnectionLost(error) || (error instanceof SqlFailure && error.code === 'EPIPE');
}

/**
 * Probes the server with a new connection, as a client would. An existing connection cannot reveal a frozen postmaster.
 */
export class ServerProbe {
  readonly #clock: Clock;
  readonly #place: SqlPlace;
  readonly #postmaster: () => PostmasterId | undefined;
  readonly #standing: ((postmaster: PostmasterId) => Sql) | undefined;
  #follower: Follower | undefined;
  #cancelTimer: CancelTimer | undefined;
  #server: string | undefined;
  #sentMs: number | undefined;
  #health: ServerHealth = NO_SERVER_HEALTH;
  #saturatedSinceMs: number | undefined;
  #flushed: string | undefined;
  #stuckBackend: PostmasterId | undefined;
  #logDirectory: string | undefined;
  #majorVersion: number | undefined;
  #countsLocks = false;

  /** `standing` is a connection that stays open, for when new ones fail. */
  constructor(
    clock: Clock,
    place: SqlPlace,
    postmaster: () => PostmasterId | undefined,
    standing?: (postmaster: PostmasterId) => Sql,
  ) {
    this.#standing = standing;
    this.#clock = clock;
    this.#place = place;
    this.#postmaster = postmaster;
    this.#later(0);
  }

  /** The `log_directory` that the server last reported. */
  get logDirectory(): string | undefined {
    return this.#logDirectory;
  }

  health(): ServerHealth {
    // The fault of a server that has been restarted must not count against the new one.
    if (this.#health.fault !== undefined && keyOf(this.#postmaster()) !== this.#server) return NO_SERVER_HEALTH;
    const sentMs = this.#sentMs;
    const isLate = sentMs !== undefined && this.#clock.bootMs() - sentMs > SLOW_MS;
    if (!isLate || this.#health.silentSinceMs !== undefined) return this.#health;
    return { ...this.#health, silentSinceMs: sentMs };
  }

  /** Records a response on an existing connection, which shows that a server without free connections still works. */
  noteAnswer(): void {
    this.#saturatedSinceMs = undefined;
  }

  countLocks(isOn: boolean): void {
    this.#countsLocks = isOn;
  }

  follow(follower: Follower): void {
    this.#follower = follower;
  }

  close(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #later(delayMs: number): void {
    this.#cancelTimer = this.#clock.after(delayMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    const postmaster = this.#postmaster();
    const server = keyOf(postmaster);
    const isNew = server !== this.#server;
    if (isNew) {
      this.#server = server;
      this.#health = NO_SERVER_HEALTH;
      this.#flushed = undefined;
      this.#majorVersion = undefined;
      this.#saturatedSinceMs = undefined;
    }
    if (postmaster !== undefined) await this.#ask(postmaster, isNew);
    if (this.#cancelTimer !== undefined) this.#later(this.#health.silentSinceMs === undefined ? EVERY_MS : 0);
  }

  async #ask(postmaster: PostmasterId, isNew: boolean): Promise<void> {
    const sentMs = this.#clock.bootMs();
    const deadline = deadlineIn(this.#clock, PATIENCE_MS);
    this.#sentMs = sentMs;
    try {
      const place = { ...this.#place, majorVersion: this.#majorVersion };
      const { row, freeAtLsn } = await withConnection(place, 'probe', deadline, async (connection) => {
        assertServedBy(connection, postmaster);
        this.#majorVersion = connection.majorVersion;
        const answer = {
          row: (await connection.query(PROBE_QUERY, deadline))[0] ?? {},
          freeAtLsn: this.#countsLocks ? await lsnWithLockRoom(connection, deadline) : undefined,
        };
        this.#sentMs = undefined;
        await this.#follower?.(connection, postmaster, deadline);
        return answer;
      });
      const { stuckSinceMs } = this.#health;
      this.#health = { ...NO_SERVER_HEALTH, stuckSinceMs, freeAtLsn, answeredMs: this.#clock.bootMs() };
      this.#saturatedSinceMs = undefined;
      if (typeof row['logs'] === 'string') this.#logDirectory = row['logs'];
      this.#sentMs = undefined;
      await this.#judgeCommits(row);
    } catch (error) {
      // A postmaster that cannot fork closes the connection at once, so its error is not always received.
      const isInconclusive = this.#health.fault?.kind === 'machine' && isClosedUnread(error);
      if (!isInconclusive) this.#noteFailure(error, await this.#describe(error, postmaster), sentMs, isNew);
    }
    this.#sentMs = undefined;
  }

  /** Adds the holder to the error of a full lock table. It is looked up once, so that the reported text stays the same. */
  async #describe(refusal: unknown, postmaster: PostmasterId): Promise<Cause> {
    if (sessionFaultOf(refusal) !== 'lockTable' || this.#standing === undefined) return { why: reasonOf(refusal) };
    if (this.#health.fault?.kind === 'lockTable') return this.#health.fault;
    const holder = await lockHolder(this.#standing(postmaster), deadlineIn(this.#clock, EVERY_MS)).catch(
      (failure: unknown) => ({ why: `the holder is unknown (${reasonOf(failure)})` }),
    );
    return { ...holder, why: `${reasonOf(refusal)}: the lock table is full, and ${holder.why}` };
  }

  #noteFailure(error: unknown, cause: Cause, sentMs: number, isNew: boolean): void {
    const { answeredMs, silentSinceMs } = this.#health;
    const isSilence = this.#clock.bootMs() - sentMs >= PATIENCE_MS;
    // Startup, shutdown and refused logins are reported elsewhere. A new postmaster may not be listening yet.
    const isReportedElsewhere = isNew || isLoginRefusal(error) || cannotConnectNow(error);
    const isAnswer = isTooManyConnections(error) && sentMs - (this.#saturatedSinceMs ??= sentMs) <= SATURATED_MS;
    this.#health = {
      ...this.#health,
      answeredMs: isAnswer ? sentMs : answeredMs,
      silentSinceMs: isSilence ? (silentSinceMs ?? sentMs) : undefined,
      refusal: isSilence || isReportedElsewhere ? undefined : cause.why,
      fault: this.#faultAfter(error, cause, sentMs),
      rejects: isRejection(error),
      freeAtLsn: undefined,
    };
  }

  #faultAfter(error: unknown, cause: Cause, sentMs: number): SessionFault | undefined {
    const kind = sessionFaultOf(error);
    const before = this.#health.fault;
    // The agent does not act on an error of the machine, so its time must not count for the other errors.
    const earlier = (before?.kind === 'machine') === (kind === 'machine') ? before : undefined;
    return kind && { ...cause, sinceMs: sentMs, ...earlier, kind, lastMs: sentMs };
  }

  /** Tries a commit only if sessions are waiting for WAL and the flush position has not advanced. */
  async #judgeCommits(row: Readonly<Record<string, unknown>>): Promise<void> {
    const flushed = typeof row['flushed'] === 'string' ? row['flushed'] : undefined;
    const moved = flushed === undefined || flushed !== this.#flushed;
    this.#flushed = flushed;
    if (moved || Number(row['waiting']) === 0) this.#setStuck(undefined);
    else if (this.#stuckBackend === undefined || !isAlive(this.#stuckBackend)) await this.#commit();
  }

  async #commit(): Promise<void> {
    const sentMs = this.#clock.bootMs();
    const deadline = deadlineIn(this.#clock, PATIENCE_MS);
    const connection = await SqlConnection.open(this.#place, 'commit probe', deadline);
    const { backendPid } = connection;
    try {
      await connection.query(COMMIT, deadline);
      this.#setStuck(undefined);
    } catch (error) {
      if (this.#isLate(deadline)) this.#noteStuck(sentMs, backendPid);
      else throw error;
    } finally {
      connection.destroy();
    }
  }

  #isLate(deadline: Deadline): boolean {
    return this.#clock.bootMs() >= deadline.atMs;
  }

  #noteStuck(sentMs: number, backendPid: number | undefined): void {
    const found = backendPid === undefined ? undefined : readProcess(backendPid);
    // This backend waits for WAL and cannot be cancelled, so no further commit is tried while it exists.
    this.#stuckBackend = found === undefined ? undefined : { pid: found.pid, startTicks: found.startTicks };
    this.#setStuck(this.#health.stuckSinceMs ?? sentMs);
  }

  #setStuck(stuckSinceMs: number | undefined): void {
    this.#health = { ...this.#health, stuckSinceMs };
  }
}
