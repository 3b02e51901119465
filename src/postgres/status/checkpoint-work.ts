import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { Clock } from '../../ports/clock.ts';
import { bytesWritten, childrenOf } from '../../system/process-table.ts';

/** Whether the checkpointer of a server that answers nobody any more gets on: it writes, or waits for the disk. */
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

  /** Since the last of these calls that found it at work. */
  idleMs(): number {
    const [checkpointer] = childrenOf(this.#postmaster, (title) => /: checkpointer( |$)/.test(title));
    const written = checkpointer && bytesWritten(checkpointer.pid);
    if (written !== this.#written || checkpointer?.state === 'D') this.#workedMs = this.#clock.bootMs();
    this.#written = written;
    return this.#clock.bootMs() - this.#workedMs;
  }
}
