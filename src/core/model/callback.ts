import type { PostmasterId } from './local-postgres.ts';

/** The keys of `postgresql.callbacks`, as in Patroni. */
export type CallbackAction = 'on_start' | 'on_restart' | 'on_stop' | 'on_reload' | 'on_role_change';

/** The role passed to a callback. It is never `promoted`: a promoted member is reported as `primary` once it accepts writes. */
export type CallbackRole = 'primary' | 'replica' | 'standby_leader' | 'demoted';

export interface CallbackCall {
  readonly action: CallbackAction;
  readonly role: CallbackRole;
}

/** What has been reported to the callbacks, so that each change is reported once. */
export interface CallbacksCalled {
  /** undefined if this agent has not reported a role yet. */
  readonly role: CallbackRole | undefined;
  /** The running server whose start was reported; undefined if none runs or its start is not reported yet. */
  readonly server: PostmasterId | undefined;
  /** The server was stopped for a restart, so its start is reported as `on_restart`. */
  readonly restarting: boolean;
}

export const NO_CALLBACKS_CALLED: CallbacksCalled = { role: undefined, server: undefined, restarting: false };
