import type { TagValue } from './cluster.ts';

/** The options of a restart request. Every condition that is set must hold. */
export interface RestartWish {
  readonly role?: 'primary' | 'standby_leader' | 'replica';
  /** Restart only if the running version is lower than this, such as 15.4 or 9.6.24. */
  readonly postgresVersion?: string;
  /** Restart only if a parameter change is pending. */
  readonly restartPending?: true;
  /** The restart fails if the server is not up within this time of its start. Defaults to `primary_start_timeout`. */
  readonly timeoutMs?: number;
}

export interface ScheduledRestart {
  readonly wish: RestartWish;
  /** ISO 8601 with offset, as requested, and as milliseconds since 1970. */
  readonly at: string;
  readonly atMs: number;
  /** The server's start time when the restart was scheduled, if known. A server started later no longer needs the restart. */
  readonly serverStartedAt: string | undefined;
}

/** The parameters whose running value differs from the configured one, in the published format. */
export type PendingRestart = Readonly<Record<string, { readonly old_value: string; readonly new_value: string }>>;

/** A parameter of the running server that needs a restart to change. */
export interface StartupParameter {
  readonly name: string;
  /** As SHOW reports it, with units. */
  readonly value: string;
  /** The new value that the server has read from its files, or '?' if that value is unknown. Undefined if there is none. */
  readonly pending: string | undefined;
}

/** `scheduled_restart` in the member key. The REST API shows it without the server's start time. */
export function scheduledRestartFields({
  wish,
  at,
  serverStartedAt,
}: ScheduledRestart): Readonly<Record<string, TagValue>> {
  return {
    schedule: at,
    ...(wish.role === undefined ? {} : { role: wish.role }),
    ...(wish.postgresVersion === undefined ? {} : { postgres_version: wish.postgresVersion }),
    ...(wish.restartPending === undefined ? {} : { restart_pending: true }),
    ...(wish.timeoutMs === undefined ? {} : { timeout: Math.round(wish.timeoutMs / 1000) }),
    ...(serverStartedAt === undefined ? {} : { postmaster_start_time: serverStartedAt }),
  };
}
