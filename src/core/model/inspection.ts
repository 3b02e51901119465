import type { Upstream } from './local-postgres.ts';

/** Another member's PostgreSQL, as seen over a direct connection. */
export type RemoteServer =
  /** Its host refuses connections on that port. */
  | { readonly kind: 'down' }
  /** The values of `synchronous_standby_names` and `synchronous_commit` that it runs with. */
  | { readonly kind: 'running'; readonly syncNames: string; readonly synchronousCommit: string }
  | { readonly kind: 'unknown'; readonly why: string };

export interface Inspection {
  readonly address: Upstream;
  /** Boot-clock time at which the connection was started. */
  readonly askedMs: number;
  readonly server: RemoteServer;
}

/** Whether a server of another cluster accepts writes. `stopped`: its host refuses connections on that port. */
export type RemoteState =
  | { readonly state: 'primary' | 'standby' | 'stopped' }
  | { readonly state: 'unknown'; readonly reason: string };
