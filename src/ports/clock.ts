/** Cancels a timer. It does nothing if the timer has fired. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds since boot. This clock is monotonic and includes suspend time. All deadlines use it. */
  bootMs(): number;
  /** Wall-clock time as ISO 8601 with offset. Only for display and schedules. */
  wallAt(): string;
  /** Calls `fire` once after at least `delayMs`. */
  after(delayMs: number, fire: () => void): CancelTimer;
}
