import type { WatchdogState } from '../core/model/watchdog.ts';

/** `/dev/watchdog` or a substitute. No method takes longer than a system call, and none throws. */
export interface Watchdog {
  state(): WatchdogState;
  /**
   * Opens the device if necessary and sets a timeout of at most `timeoutS`, counted from this call. If that is impossible, the
   * device is left disarmed.
   */
  arm(timeoutS: number): Promise<WatchdogState>;
  /** Returns the reason for a failure, or undefined on success. */
  keepAlive(): string | undefined;
  /** Closes the device so that it does not reset the machine. Returns `armed` if it cannot be disarmed. */
  disarm(): WatchdogState;
}
