/** off: never used. automatic: used if available. required: this member cannot be the leader without it. */
export type WatchdogMode = 'off' | 'automatic' | 'required';

/** The device that resets the machine when it is not kept alive in time. */
export type WatchdogState =
  | { readonly kind: 'idle' }
  /** Open, with the timeout that the device reports. `requestedS` is set if the device chose a shorter timeout than that. */
  | { readonly kind: 'armed'; readonly timeoutS: number; readonly requestedS?: number }
  /** `isBusy`: another process has the device open, so it may become usable at any moment. */
  | { readonly kind: 'unusable'; readonly why: string; readonly isBusy?: true };

/** Whether the watchdog is required but unusable. Such a member is not a candidate in elections. */
export function hasWatchdogFailed(of: {
  readonly self: { readonly watchdog?: { readonly mode: WatchdogMode } };
  readonly watchdog: WatchdogState;
}): boolean {
  return of.self.watchdog?.mode === 'required' && of.watchdog.kind === 'unusable';
}
