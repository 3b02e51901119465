// Ends WAL senders that delay a fast shutdown. PostgreSQL waits until each one's receiver has confirmed all WAL, or until
// wal_sender_timeout. A receiver that is disconnected resumes from its last position, at the next primary.
import { type AwaitedStandbys, OTHER_STANDBYS_MS } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { CancelTimer } from '../../../ports/clock.ts';
import { atMost } from '../../../system/deadline.ts';
import { bytesTransferred, childrenOf, isAlive, readProcess, title } from '../../../system/process-table.ts';
import type { JobContext } from '../context/job-context.ts';
import { signal } from '../../access/processes/kill-server.ts';

const ASK_MS = 500;
const AGAIN_MS = 100;
const QUERY = `SELECT active_pid AS pid, slot_name::text AS name, 'logical' AS kind FROM pg_replication_slots
    WHERE slot_type = 'logical' AND active_pid IS NOT NULL
  UNION ALL SELECT pid, application_name, 'physical' FROM pg_stat_get_activity(NULL)
    WHERE backend_type = 'walsender' AND datid IS NULL`;
/** The processes that outlast the sessions in a shutdown. Matches with or without `cluster_name`. */
const LAST_TO_EXIT = /^postgres: (?:.*: )?(?:walsender|archiver|logger|checkpointer|stats collector|io worker)(?: |$)/;

export interface WalSender extends PostmasterId {
  /** The slot of a logical sender, or the application name of a physical one. */
  readonly name: string;
}

export type WalSenders = Readonly<Record<'logical' | 'physical', readonly WalSender[]>>;

export const NO_SENDERS: WalSenders = { logical: [], physical: [] };

/** Call this before the shutdown, during which the server accepts no queries. Returns none if it does not respond at once. */
export async function walSenders(context: JobContext, postmaster: PostmasterId): Promise<WalSenders> {
  const rows = await context.reader
    .sql(postmaster)
    .query(QUERY, atMost(context.deadline, ASK_MS))
    .catch(() => []);
  const ofKind = (kind: string): readonly WalSender[] =>
    rows.flatMap((row) => {
      const found = row['kind'] === kind ? readProcess(Number(row['pid'])) : undefined;
      return found?.parentPid === postmaster.pid ? [{ ...found, name: String(row['name']) }] : [];
    });
  return { logical: ofKind('logical'), physical: ofKind('physical') };
}

/** Terminates the senders after the delay, unless the returned function is called first. */
export function endLogicalSenders(
  { options }: JobContext,
  senders: readonly WalSender[],
  delayMs: number,
): CancelTimer {
  // Repeated, because a walsender with a full socket blocks while reporting the first signal to its consumer.
  const terminate = (): void => {
    for (const { pid } of senders.filter(isAlive)) signal(pid, 'SIGTERM');
    cancel = options.clock.after(AGAIN_MS, terminate);
  };
  let cancel = options.clock.after(delayMs, () => {
    for (const { name } of senders.filter(isAlive))
      options.note?.(`disconnecting the consumer of logical slot ${name}, which is delaying the shutdown`, 'WARNING');
    terminate();
  });
  return () => cancel();
}

/** The processes that wait for a client's first message. They still have the postmaster's title. */
export function unnamedClients(postmaster: PostmasterId): readonly PostmasterId[] {
  const inherited = title(postmaster.pid);
  return childrenOf(postmaster, (text) => text !== '' && text === inherited);
}

/**
 * Disconnects standbys while the shutdown waits for nothing else, so that a long checkpoint costs no healthy standby its
 * connection. That can also be before the checkpoint, which a sender with a full socket keeps from starting.
 */
export class LateStandbys {
  readonly #context: JobContext;
  readonly #postmaster: PostmasterId;
  readonly #senders: WalSenders;
  readonly #awaited: AwaitedStandbys;
  readonly #ended = new Set<WalSender>();
  /** When the shutdown was last seen to have other work. */
  #busyMs: number;
  /** How far the awaited senders have got: their titles, and the bytes read in case update_process_title is off. */
  #progress = { marks: '', atMs: 0 };

  constructor(context: JobContext, postmaster: PostmasterId, senders: WalSenders, awaited: AwaitedStandbys) {
    this.#context = context;
    this.#postmaster = postmaster;
    this.#senders = senders;
    this.#awaited = awaited;
    this.#busyMs = context.deadline.clock.bootMs();
  }

  /** Call this repeatedly during the shutdown. */
  async check(checkpointerIdleMs: number): Promise<void> {
    const { deadline, options } = this.#context;
    const nowMs = deadline.clock.bootMs();
    if (await this.#hasOtherWork()) this.#busyMs = nowMs;
    for (const sender of this.#late(Math.min(nowMs - this.#busyMs, checkpointerIdleMs), nowMs)) {
      if (!this.#ended.has(sender))
        options.note?.(`disconnecting standby ${sender.name}, which is delaying the shutdown`, 'WARNING');
      this.#ended.add(sender);
      signal(sender.pid, 'SIGTERM');
    }
  }

  /** A standby reconnects as soon as its stream ends, and the postmaster would stay for a TLS handshake only to reject it. */
  endReconnections(): void {
    const { physical } = this.#senders;
    if (physical.length === 0 || this.#ended.size > 0 || physical.some(isAlive)) return;
    for (const { pid } of unnamedClients(this.#postmaster)) signal(pid, 'SIGTERM');
  }

  #late(waitedMs: number, nowMs: number): readonly WalSender[] {
    const { names, idleMs = Infinity } = this.#awaited;
    const running = this.#senders.physical.filter(isAlive);
    const awaited = running.filter((sender) => names.some((name) => name.toLowerCase() === sender.name.toLowerCase()));
    const marks = awaited.map(({ pid }) => `${title(pid)} ${bytesTransferred(pid)}`).join();
    if (marks !== this.#progress.marks) this.#progress = { marks, atMs: nowMs };
    const isStalled = Math.min(waitedMs, nowMs - this.#progress.atMs) >= idleMs;
    return running.filter((sender) => (awaited.includes(sender) ? isStalled : waitedMs >= OTHER_STANDBYS_MS));
  }

  async #hasOtherWork(): Promise<boolean> {
    // A login that is being rejected still has the postmaster's title.
    const inherited = title(this.#postmaster.pid);
    const sessions = childrenOf(
      this.#postmaster,
      (text) => text !== '' && text !== inherited && !LAST_TO_EXIT.test(text),
    );
    if (sessions.length > 0 || this.#senders.logical.some(isAlive)) return true;
    const { directory, binaries, deadline } = this.#context;
    const file = await directory.control(binaries.dir, 0, atMost(deadline, ASK_MS));
    return file.kind === 'succeeded' && file.value.control.state === 'shutting down';
  }
}
