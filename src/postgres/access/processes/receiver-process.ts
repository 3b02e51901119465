import type { ServerHealth } from '../../../core/model/health.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { Clock } from '../../../ports/clock.ts';
import { childPids, childrenOf, isAlive, openFiles, title as titleOf } from '../../../system/process-table.ts';
import { ProcessWatch } from '../../../system/process-watch.ts';

/**
 * The postmaster's WAL receivers in any state. pg_stat_wal_receiver hides one that is still connecting, which starts
 * streaming as soon as a frozen upstream resumes.
 */
export function receiverProcesses(postmaster: PostmasterId): readonly PostmasterId[] {
  return childrenOf(postmaster, isReceiverTitle);
}

/** Children without a PostgreSQL title that may be WAL receivers, because they were just forked or are exiting. */
export function untitledChildren(postmaster: PostmasterId): readonly PostmasterId[] {
  const untitled = childrenOf(postmaster, (title) => !title.startsWith('postgres: '));
  return untitled.filter((child) => !servesClient(child, postmaster));
}

/**
 * Whether an untitled child has a socket that it does not share with the postmaster. A client's backend has no title until its
 * handshake ends, which takes up to a minute if the client's machine has died. A receiver gets its title before it connects.
 */
function servesClient(child: PostmasterId, postmaster: PostmasterId): boolean {
  const sockets = openFiles(child.pid).filter((file) => file.startsWith('socket:'));
  const shared = openFiles(postmaster.pid);
  const hasOwn = shared.length > 0 && sockets.some((socket) => !shared.includes(socket));
  // A receiver may have got its title and connected since the caller looked.
  return hasOwn && !isReceiverTitle(titleOf(child.pid));
}

/** Matches `postgres: walreceiver …`, with or without cluster_name. */
export function isReceiverTitle(text: string): boolean {
  return /^postgres: (?:.*: )?walreceiver(?: +(?:idle|restarting|streaming|waiting).*)?$/.test(text);
}

/** Adds whether a standby that rejects connections is streaming. Without `update_process_title`, any receiver counts. */
export function withStream(health: ServerHealth, postmaster: PostmasterId | undefined): ServerHealth {
  if (health.rejects !== true || postmaster === undefined) return health;
  const titles = childPids(postmaster).map((pid) => titleOf(pid));
  const startup = titles.find((text) => /^postgres: (?:.*: )?startup(?: +(?:recovering|waiting).*)?$/.test(text));
  if (startup === undefined) return health;
  const isStreaming = (text: string): boolean => startup.endsWith('startup') || /walreceiver +streaming/.test(text);
  return { ...health, receivesWal: titles.some((text) => isReceiverTitle(text) && isStreaming(text)) };
}

const WATCH_EVERY_MS = 50;

/** Caches the WAL receiver, because finding it can read the whole process table, and reports when it exits. */
export class ReceiverWatch {
  readonly #watch: ProcessWatch;
  #known: PostmasterId | undefined;

  constructor(clock: Clock, onEnded: () => void) {
    this.#watch = new ProcessWatch(clock, WATCH_EVERY_MS, () => {
      this.#known = undefined;
      onEnded();
    });
  }

  isRunning(postmaster: PostmasterId): boolean {
    if (this.#known !== undefined && isAlive(this.#known)) return true;
    const found = receiverProcesses(postmaster)[0];
    if (found !== undefined) this.#watch.watch(found);
    this.#known = found;
    return found !== undefined;
  }

  close(): void {
    this.#watch.close();
  }
}
