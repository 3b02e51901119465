import { closeSync, openSync, readSync } from 'node:fs';
import type { PostmasterId } from '../core/model/local-postgres.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { isRunning, processStatFromText } from './process-table.ts';

const STAT_BYTES = 512;

/**
 * Reports, once, the exit of a process that is not the agent's child. Its /proc file stays open, so each check costs
 * one system call and never sees another process with the same pid.
 */
export class ProcessWatch {
  readonly #clock: Clock;
  readonly #everyMs: number;
  readonly #onEnded: () => void;
  readonly #buffer = Buffer.alloc(STAT_BYTES);
  #file: number | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Clock, everyMs: number, onEnded: () => void) {
    this.#clock = clock;
    this.#everyMs = everyMs;
    this.#onEnded = onEnded;
  }

  /** Replaces the watched process. */
  watch(target: PostmasterId): void {
    this.close();
    try {
      this.#file = openSync(`/proc/${target.pid}/stat`, 'r');
    } catch {
      // It has already exited, which the first check reports.
    }
    this.#lookLater(target);
  }

  close(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #lookLater(target: PostmasterId): void {
    this.#cancelTimer = this.#clock.after(this.#everyMs, () => {
      if (this.#runs(target)) {
        this.#lookLater(target);
        return;
      }
      this.close();
      this.#onEnded();
    });
  }

  #runs(target: PostmasterId): boolean {
    if (this.#file === undefined) return false;
    try {
      const bytes = readSync(this.#file, this.#buffer, 0, STAT_BYTES, 0);
      const found = processStatFromText(this.#buffer.toString('latin1', 0, bytes));
      return found !== undefined && found.startTicks === target.startTicks && isRunning(found);
    } catch {
      return false; // ESRCH: it has been reaped.
    }
  }
}
