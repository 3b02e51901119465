import { closeSync, openSync, readSync } from 'node:fs';
import type { PostmasterId } from '../core/model/local-postgres.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { ExitWaiter } from './exit-waiter.ts';
import { isRunning, type ProcessStat, processStatFromText } from './process-table.ts';

const STAT_BYTES = 512;
/** A process is polled for this long before pidwait is started, so that starting it never delays a failover. */
const SETTLE_MS = 3_000;
/** The interval while pidwait is waiting. It matters only if pidwait has been stopped by a signal. */
const FALLBACK_MS = 5_000;

/**
 * Reports, once, the exit of a process that is not the agent's child. Its /proc file stays open, so each check costs
 * one system call and never sees another process with the same pid. Frequent checks cost more than everything else
 * that an idle replica does, so pidwait takes over where it is installed.
 */
export class ProcessWatch {
  readonly #clock: Clock;
  readonly #everyMs: number;
  readonly #onEnded: () => void;
  readonly #buffer = Buffer.alloc(STAT_BYTES);
  #file: number | undefined;
  #cancelTimer: CancelTimer | undefined;
  #waiter: ExitWaiter | undefined;
  #polledMs = 0;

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
    this.#waiter?.close();
    this.#waiter = undefined;
    this.#polledMs = 0;
  }

  #lookLater(target: PostmasterId): void {
    const delayMs = this.#waiter?.isWaiting() === true ? FALLBACK_MS : this.#everyMs;
    this.#polledMs += delayMs;
    this.#cancelTimer?.();
    this.#cancelTimer = this.#clock.after(delayMs, () => this.#look(target));
  }

  #look(target: PostmasterId): void {
    const found = this.#running(target);
    if (found === undefined) {
      this.close();
      this.#onEnded();
      return;
    }
    if (this.#polledMs >= SETTLE_MS) this.#waiter ??= new ExitWaiter(found, () => this.#look(target));
    this.#lookLater(target);
  }

  #running(target: PostmasterId): ProcessStat | undefined {
    if (this.#file === undefined) return undefined;
    try {
      const bytes = readSync(this.#file, this.#buffer, 0, STAT_BYTES, 0);
      const found = processStatFromText(this.#buffer.toString('latin1', 0, bytes));
      return found?.startTicks === target.startTicks && isRunning(found) ? found : undefined;
    } catch {
      return undefined; // ESRCH: it has been reaped.
    }
  }
}
