// The responses of the routes below /kornak/dashboard.

export interface DashboardStatus {
  /** The dashboard's address, or null if this member serves none. */
  readonly url: string | null;
  /** False if no users are configured. */
  readonly login_required: boolean;
  /** Why the dashboard is not served as configured. */
  readonly problem: { readonly code: string; readonly message: string; readonly hint: string } | null;
}

export interface ActivityCounters {
  /** Commits and rollbacks in all databases since the statistics were reset. */
  readonly transactions: number;
  readonly connections: number;
  /** Active sessions by wait event type, with `CPU` for none and `SyncRep` apart. Kornak 0.2 lacks this and the following fields. */
  readonly waits?: Readonly<Record<string, number>>;
  readonly blocks_hit?: number;
  readonly blocks_fetched?: number;
  readonly checkpoint_bytes?: number;
  /** Of the fullest file system that the member writes to. */
  readonly disk_used_percent?: number;
}
