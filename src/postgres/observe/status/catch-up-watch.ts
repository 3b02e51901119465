import type { PostmasterId, SqlStatus } from '../../../core/model/local-postgres.ts';
import type { CancelTimer, Clock } from '../../../ports/clock.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import type { StatusReader } from './status-reader.ts';

const POLL_MS = 200;
const ANSWER_MS = 1_000;
const BEHIND = `SELECT count(*)::text AS behind FROM pg_stat_replication
  WHERE state IN ('startup', 'catchup') AND pid <> pg_backend_pid()`;

/** Reports when a standby has caught up. The server sends no notification, so it is polled while one is catching up. */
export class CatchUpWatch {
  readonly #clock: Clock;
  readonly #reader: StatusReader;
  readonly #onCaughtUp: () => void;
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Clock, reader: StatusReader, onCaughtUp: () => void) {
    this.#clock = clock;
    this.#reader = reader;
    this.#onCaughtUp = onCaughtUp;
  }

  consider(postmaster: PostmasterId, status: SqlStatus): void {
    const behind = status.senders.filter(({ state }) => state === 'startup' || state === 'catchup').length;
    if (behind > 0 && this.#cancelTimer === undefined) this.#lookLater(postmaster, behind);
  }

  close(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #lookLater(postmaster: PostmasterId, before: number): void {
    this.#cancelTimer = this.#clock.after(POLL_MS, () => {
      void this.#look(postmaster, before);
    });
  }

  async #look(postmaster: PostmasterId, before: number): Promise<void> {
    const behind = await this.#countBehind(postmaster);
    if (this.#cancelTimer === undefined) return; // Closed meanwhile.
    this.#cancelTimer = undefined;
    if (behind !== undefined && behind > 0) this.#lookLater(postmaster, behind);
    if (behind !== undefined && behind < before) this.#onCaughtUp();
  }

  async #countBehind(postmaster: PostmasterId): Promise<number | undefined> {
    try {
      const deadline = deadlineIn(this.#clock, ANSWER_MS);
      return Number(await this.#reader.sql(postmaster).value(BEHIND, 'behind', deadline));
    } catch {
      return undefined; // The next observation tries again.
    }
  }
}
