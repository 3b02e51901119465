import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { Clock } from '../../../ports/clock.ts';
import { bytesWritten, childrenOf } from '../../../system/process-table.ts';

/**
 * Tracks whether the checkpointer is making progress (writing or waiting for the disk) while the server accepts no
 * queries.
 */
export class CheckpointWork {
  readonly #clock: Clock;
  readonly #postmaster: PostmasterId;
  #written: number | undefined;
  #workedMs: number;

  constructor(clock: Clock, postmaster: PostmasterId) {
    this.#clock = clock;
    this.#postmaster = postmaster;
    this.#workedMs = clock.bootMs();
  }

  /** The time since the last call that saw progress. */
  idleMs(): number {
    const [checkpointer] = childrenOf(this.#postmaster, (title) => /: checkpointer( |$)/.test(title));
    const written = checkpointer && bytesWritten(checkpointer.pid);
    if (written !== this.#written || checkpointer?.state === 'D') this.#workedMs = this.#clock.bootMs();
    this.#written = written;
    return this.#clock.bootMs() - this.#workedMs;
  }
}
