import type { CallbackCall } from '../core/model/callback.ts';

/** The user's programs that are notified of changes (`postgresql.callbacks`). */
export interface Callbacks {
  /**
   * Returns immediately and never throws. Each program has a time limit and is ended before the next one starts, so it cannot block
   * the caller.
   */
  call(call: CallbackCall): void;
}
