// The load history as its readers see it. The dashboard's pages import these types, so this file imports nothing.
// Times are epoch milliseconds. `sessions` is the average number of active sessions.

/** Values by member name. `waits` is by kind of wait, and `poolQueue` by PgBouncer's host. */
export type Series = Readonly<Record<string, number>>;

export const SAMPLE_FIELDS = [
  'lagBytes',
  'transactionsPerS',
  'connections',
  'walBytesPerS',
  'waits',
  'lockWaits',
  'checkpointBytesPerS',
  'cacheHitPercent',
  'diskUsedPercent',
  'poolQueue',
  'commitMs',
  'cpuPercent',
  'memoryPercent',
  'diskReadBytesPerS',
  'diskWriteBytesPerS',
  'diskLatencyMs',
  'diskBusyPercent',
] as const;
export type SampleField = (typeof SAMPLE_FIELDS)[number];

/** One point of the charts. */
export interface Sample extends Readonly<Partial<Record<SampleField, Series>>> {
  readonly at: number;
  /** Set if it merges the samples of this period. */
  readonly spanMs?: number;
}

export interface Period {
  readonly from_ms: number;
  readonly to_ms: number;
}

/** Something that was done to the cluster. */
export interface Mark {
  readonly at_ms: number;
  readonly end_ms?: number | undefined;
  /** `failover`, `switchover`, `settings`, or the kind of an operation. */
  readonly kind: string;
  readonly text: string;
}

/** A session at the head of a lock queue. */
export interface Blocker {
  /** 0 for a prepared transaction. */
  readonly pid: number;
  readonly application: string;
  readonly user: string;
  readonly database: string;
  readonly state: string;
  /** Its current or last statement, and that of the session that had waited longest for it. */
  readonly query: string;
  readonly waiting_query: string;
  readonly first_seen_ms: number;
  readonly max_waiting: number;
  /** The sum over the waiting sessions. */
  readonly wait_ms: number;
}

export interface LoadPoint {
  readonly at_ms: number;
  /** False if only replicas have recorded this time. */
  readonly has_leader: boolean;
  /** Sessions by kind of wait, by member, and by the `key` of the busiest queries. */
  readonly waits: Series;
  readonly members: Series;
  readonly queries: Series;
}

export type Change = 'new' | 'more_calls' | 'slower';

export interface PeriodQuery {
  readonly key: string;
  readonly query_id: string;
  readonly database: string;
  /** Null if the text was not recorded. */
  readonly query: string | null;
  /** Where it ran, busiest first. */
  readonly members: readonly string[];
  /** With the time of unfinished calls, and of their commits. */
  readonly total_ms: number;
  readonly percent: number;
  /** Of the finished calls. */
  readonly calls: number;
  readonly calls_per_s: number;
  readonly mean_ms: number | null;
  readonly rows: number;
  /** The kind of wait in which it was seen most. */
  readonly wait: string | null;
  /** Against the period before. Small changes are left out. */
  readonly change: Change | null;
  readonly calls_per_s_before: number | null;
  readonly mean_ms_before: number | null;
}

export interface Finding {
  readonly kind: Change | 'lock' | 'standby' | 'busiest' | 'gap';
  readonly summary: string;
  readonly query: string | null;
  readonly hint: string;
}

/** The period is widened to whole steps. */
export interface LoadReport extends Period {
  readonly step_ms: number;
  /** Busiest first. */
  readonly members: readonly { readonly name: string; readonly cores: number; readonly sessions: number }[];
  /** Null if nothing was recorded. */
  readonly sessions: number | null;
  readonly sessions_before: number | null;
  readonly waits: Series;
  /** The likely causes of the load, largest first. */
  readonly findings: readonly Finding[];
  /** The highest burst of load, if it is far above the rest. The averages of a long period hide its cause. */
  readonly spike: Period | null;
  /** By total time. */
  readonly queries: readonly PeriodQuery[];
  readonly blockers: readonly (Blocker & { readonly member: string })[];
  readonly marks: readonly Mark[];
  /** A step that no member has recorded has no point. */
  readonly points: readonly LoadPoint[];
  /** The times without a record from a leader, or from the one member that was chosen. */
  readonly gaps: readonly Period[];
  /** What is missing, and why. */
  readonly notes: readonly string[];
}

export interface ClusterGrowth {
  readonly observed_ms: number;
  readonly disks: readonly Readonly<{
    member: string;
    path: string;
    total_bytes: number;
    free_bytes: number;
    bytes_per_day: number | null;
    full_at_ms: number | null;
  }>[];
  readonly tables: readonly Readonly<{ database: string; table: string; bytes: number; grown_bytes: number }>[];
  readonly notes: readonly string[];
}

export const WAIT_NAMES: Readonly<Record<string, string>> = {
  CPU: 'CPU',
  Lock: 'Locks',
  IO: 'Disk',
  SyncRep: 'Standby',
  LWLock: 'Internal locks',
  Other: 'Other waits',
};

export const CHANGE_NAMES: Readonly<Record<Change, string>> = {
  new: 'new',
  more_calls: 'more calls',
  slower: 'slower',
};
