import { type Lsn, LSN_ZERO, lsnFromText } from '../../../core/model/lsn.ts';
import type { PostmasterId, PrimaryStatus, SqlStatus, StandbyStatus } from '../../../core/model/local-postgres.ts';
import { CheckpointerRead } from './checkpointer-read.ts';
import { upstreamFromConninfo } from '../../access/sql/conninfo.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { ReceiverWatch } from '../../access/processes/receiver-process.ts';
import { postmasterHasCaughtUp } from '../../access/processes/postmaster-barrier.ts';
import type { Sql, SqlPlace } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import type { ConfigurationFiles } from '../../access/conf/configuration-files.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { StandingConnection } from '../../access/sql/standing-connection.ts';
import { Retransmissions } from './retransmissions.ts';
import type { ServerAccess } from './server-access.ts';
import { type HeldWal, StandbyTimeline } from './standby-timeline.ts';
import { StartupParameters } from './startup-parameters.ts';
import { ArchiveRequests } from './archive-requests.ts';
import { wakeStartup } from '../../access/processes/startup-process.ts';
import { activityOf, type StatusAnswer, statusAnswerFromText } from './status-answer.ts';
import { replayStallOf } from './replay-conflicts.ts';
import type { ArchiveSettings } from '../../access/wal/archive-shortcut.ts';
import { STATUS_QUERY } from './status-query.ts';
import { UnreadableWal } from './unreadable-wal.ts';
import { WalsendersRead } from './walsenders-read.ts';

/** Wait events of a startup process that has replayed all local WAL and is waiting for more. */
const WAITS_FOR_MORE = new Set(['RecoveryWalStream', 'RecoveryRetrieveRetryInterval']);

/** Reads the server's status over one long-lived connection, whose loss also signals that the server has stopped. */
export class StatusReader {
  readonly #place: SqlPlace;
  readonly #receivers: ReceiverWatch;
  readonly #standing: StandingConnection;
  readonly #checkpointer: CheckpointerRead;
  readonly #walsenders = new WalsendersRead();
  readonly #retransmissions: Retransmissions;
  readonly #timeline: StandbyTimeline;
  readonly #unreadable: UnreadableWal;
  #server: string | undefined;
  /** From the last status. A primary has no WAL receiver to look for. */
  #isPrimary = false;
  /** The startup process that was seen at the end of the WAL on disk. */
  #replayedAllBy: number | undefined;
  readonly #archiveRequests = new ArchiveRequests();
  #waitsForWal = false;
  /** The end of the upstream's WAL when this startup process was first seen streaming. */
  #catchUp: { readonly startupPid: number | undefined; readonly lsn: Lsn } | undefined;
  /** An idle primary returns the same status every second. */
  #last: { readonly text: string; readonly answer: StatusAnswer } | undefined;
  readonly #startup = new StartupParameters();

  constructor(options: PostgresOptions, files: ConfigurationFiles, receivers: ReceiverWatch, onLost: () => void) {
    const place = localPlace(options);
    this.#checkpointer = new CheckpointerRead(() => files.syncPeriod);
    this.#place = place;
    this.#retransmissions = new Retransmissions(options.clock);
    this.#receivers = receivers;
    this.#standing = new StandingConnection(place, onLost);
    this.#timeline = new StandbyTimeline(options.dataDir, place);
    this.#unreadable = new UnreadableWal(options.dataDir);
  }

  /** Throws SqlFailure if the server is unreachable or does not respond in time. */
  async read(postmaster: PostmasterId, deadline: Deadline): Promise<SqlStatus> {
    this.#switchTo(postmaster);
    // Also checked before the query: a position read while a receiver was running may not be the last one that it
    // flushed.
    const hadReceiver = !this.#isPrimary && this.#receivers.isRunning(postmaster);
    const answer = await this.#answer(postmaster, deadline);
    this.#isPrimary = !answer.standby;
    const startup = await this.#startup.of(this.sql(postmaster), answer.loadedAt, deadline);
    this.#waitsForWal = WAITS_FOR_MORE.has(activityOf(answer, 'startup')?.waitsFor ?? '');
    if (!answer.standby) return { ...this.#primary(await this.#afterProof(answer, postmaster, deadline)), startup };
    const receiverRuns = this.#receivers.isRunning(postmaster) || hadReceiver;
    const standby = await this.#standby(answer, deadline);
    const wake = (): void => wakeStartup(postmaster);
    const hasUnreadableWal = await this.#unreadable.check(standby, activityOf(answer, 'startup'), wake);
    return {
      ...standby,
      receiverRuns,
      startup,
      ...(hasUnreadableWal && { hasUnreadableWal }),
      ...(!this.#hasCaughtUp(answer, standby) && { mayLackWal: true }),
    };
  }

  /** Whether replay had run out of WAL at the last read. */
  get waitsForWal(): boolean {
    return this.#waitsForWal;
  }

  /** Whether commits wait as the current setting says; see CheckpointerRead. */
  async checkpointerAgrees(postmaster: PostmasterId, deadline: Deadline): Promise<boolean> {
    return this.#checkpointer.isProven(await this.#answer(postmaster, deadline), this.#access(postmaster), deadline);
  }

  /** A primary's flush position. Undefined for a standby, or if the server does not answer. */
  async flushLsn(postmaster: PostmasterId, deadline: Deadline): Promise<Lsn | undefined> {
    try {
      const connection = this.sql(postmaster);
      const text = 'SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn()::text END AS lsn';
      return lsnFromText((await connection.value(text, 'lsn', deadline)) ?? '');
    } catch {
      return undefined;
    }
  }

  /** The end of a standby's WAL, or undefined for a primary. */
  async held(postmaster: PostmasterId, deadline: Deadline): Promise<HeldWal | undefined> {
    const answer = await this.#answer(postmaster, deadline);
    return answer.standby ? this.#timeline.held(answer, deadline) : undefined;
  }

  get archiveSettings(): ArchiveSettings | undefined {
    const answer = this.#last?.answer;
    return answer && { restoreCommand: answer.restoreCommand, segmentBytes: BigInt(answer.segmentBytes) };
  }

  /** The standing connection, for other short statements. It is opened on first use. */
  sql(postmaster: PostmasterId): Sql {
    this.#switchTo(postmaster);
    return this.#standing.to(postmaster);
  }

  close(): void {
    this.#standing.close();
  }

  async #answer(postmaster: PostmasterId, deadline: Deadline): Promise<StatusAnswer> {
    const text = await this.sql(postmaster).value({ name: 'status', text: STATUS_QUERY }, 'status', deadline);
    if (text === undefined) throw new SqlFailure('the status query returned no row', undefined);
    if (text !== this.#last?.text) this.#last = { text, answer: statusAnswerFromText(text) };
    return this.#last.answer;
  }

  #switchTo(postmaster: PostmasterId): void {
    const server = `${postmaster.pid} ${postmaster.startTicks}`;
    if (server === this.#server) return;
    this.#server = server;
    this.#isPrimary = false;
    this.#checkpointer.forget();
    this.#walsenders.forget();
    this.#startup.forget();
    this.#timeline.forget();
    this.close();
  }

  #access(postmaster: PostmasterId): ServerAccess {
    return {
      sql: this.sql(postmaster),
      hasSignalledChildren: (deadline) => postmasterHasCaughtUp(postmaster, this.#place, deadline),
    };
  }

  /**
   * Before the proof, commits may have waited for no standby or for too few. So the position that is reported with a
   * proof must be read after it.
   */
  async #afterProof(answer: StatusAnswer, postmaster: PostmasterId, deadline: Deadline): Promise<StatusAnswer> {
    const server = this.#access(postmaster);
    const isNew =
      !this.#checkpointer.wasProven(answer) && (await this.#checkpointer.isProven(answer, server, deadline));
    const isRead = await this.#walsenders.prove(answer, server, deadline);
    return isNew || isRead ? this.#answer(postmaster, deadline) : answer;
  }

  #primary(answer: StatusAnswer): PrimaryStatus {
    this.#retransmissions.note(answer);
    return {
      kind: 'primary',
      timeline: Number.parseInt(answer.walFile?.slice(0, 8) ?? '0', 16),
      flushLsn: answer.flushLsn ?? LSN_ZERO,
      senders: answer.senders.map(({ pid, row }) => ({
        ...row,
        hasReadSettings: this.#walsenders.hasRead(answer, pid),
        retransmissions: this.#retransmissions.of(pid),
      })),
      slots: answer.slots,
      standbySlots: answer.standbySlots,
      fullPageWrites: answer.fullPageWrites,
      sync: {
        names: answer.syncNames,
        synchronousCommit: answer.syncCommit,
        checkpointerAgrees: this.#checkpointer.wasProven(answer),
      },
      serverVersion: answer.version,
      startedAt: answer.startedAt,
    };
  }

  async #standby(answer: StatusAnswer, deadline: Deadline): Promise<Omit<StandbyStatus, 'receiverRuns'>> {
    const held = await this.#timeline.held(answer, deadline);
    const { receiver } = answer;
    return {
      kind: 'standby',
      timeline: held.timeline,
      receivedLsn: held.lsn,
      replayedLsn: answer.replayedLsn ?? LSN_ZERO,
      replayedAt: answer.replayedAt,
      replayPaused: answer.isPaused ?? false,
      replayStall: replayStallOf(answer),
      replayedAll: this.#hasReplayedAll(answer) && held.isCertain,
      receiver:
        receiver === null
          ? undefined
          : {
              status: receiver.status,
              upstream: receiver.host === null ? undefined : { host: receiver.host, port: receiver.port ?? 5432 },
              slot: receiver.slot,
              timeline: receiver.timeline,
              latestEndLsn: receiver.latestEndLsn,
              lastMessageAgeMs: receiver.lastMessageAgeMs,
            },
      upstream: upstreamFromConninfo(answer.conninfo),
      syncsSlots: answer.syncsSlots === true,
      hasArchive: (answer.restoreCommand ?? '') !== '',
      slots: answer.slots,
      senders: answer.senders.map(({ row }) => ({ ...row, hasReadSettings: false })),
      serverVersion: answer.version,
      startedAt: answer.startedAt,
    };
  }

  /** Whether the standby has again all WAL that it can have confirmed before recovery began. */
  #hasCaughtUp(answer: StatusAnswer, { receiver, receivedLsn }: Omit<StandbyStatus, 'receiverRuns'>): boolean {
    const startupPid = activityOf(answer, 'startup')?.pid;
    if (this.#catchUp?.startupPid !== startupPid) this.#catchUp = undefined;
    const lsn = receiver?.status === 'streaming' ? receiver.latestEndLsn : undefined;
    if (lsn !== undefined) this.#catchUp ??= { startupPid, lsn };
    return this.#catchUp !== undefined && receivedLsn >= this.#catchUp.lsn;
  }

  /**
   * A restarted standby does not know how much WAL it has until replay reaches the end of the WAL on disk. It starts
   * streaming only then, so a received position also proves it. The result then holds for that startup process.
   */
  #hasReplayedAll(answer: StatusAnswer): boolean {
    const startup = activityOf(answer, 'startup');
    if (startup === undefined) return false;
    const isAtEnd = answer.receivedLsn !== undefined || WAITS_FOR_MORE.has(startup.waitsFor ?? '');
    if (isAtEnd) this.#replayedAllBy = startup.pid;
    if (this.#replayedAllBy === startup.pid) return true;
    // With a restore_command that fails slowly, it never waits. This counts from the next status: this one's positions
    // are older.
    if ((answer.restoreCommand ?? '') !== '' && this.#archiveRequests.showEndOfWal(startup.pid))
      this.#replayedAllBy = startup.pid;
    return false;
  }
}
