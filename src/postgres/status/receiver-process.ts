import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { Clock } from '../../ports/clock.ts';
import { childrenOf, isAlive } from '../../system/process-table.ts';
import { ProcessWatch } from '../../system/process-watch.ts';

/**
 * The postmaster's WAL receivers in any state. pg_stat_wal_receiver hides one that is still connecting, which starts
 * streaming as soon as a frozen upstream resumes.
 */
export function receiverProcesses(postmaster: PostmasterId): readonly PostmasterId[] {
  return childrenOf(postmaster, isReceiverTitle);
}

/** Children without a PostgreSQL title, because they were just forked or are exiting. */
export function untitledChildren(postmaster: PostmasterId): readonly PostmasterId[] {
  return childrenOf(postmaster, (title) => !title.startsWith('postgres: '));
}

/** Matches `postgres: walreceiver …`, with or without cluster_name. */
export function isReceiverTitle(text: string): boolean {
  return /^postgres: (?:.*: )?walreceiver(?: +(?:idle|restarting|streaming|waiting).*)?$/.test(text);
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
