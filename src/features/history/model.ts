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
  'loginsPerS',
  'rollbacksPerS',
  'tempBytesPerS',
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
  /** `failover`, `switchover`, `settings`, `alert`, or the kind of an operation. */
  readonly kind: string;
  readonly text: string;
  /** The primary has handed this backup or drill to the replica that the text names. */
  readonly is_delegated?: boolean | undefined;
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
  /** Both texts have only what PostgreSQL had parsed. Kornak 0.13 and older did not check that. */
  readonly is_parsed?: boolean | undefined;
  readonly first_seen_ms: number;
  readonly max_waiting: number;
  /** The sum over the waiting sessions. */
  readonly wait_ms: number;
  /** The longest that its transaction had been open, or 0 if none blocked others in two samples in a row. */
  readonly held_ms?: number | undefined;
}

/** Sessions that were active or idle in a transaction, by name. */
export type ByClient = Readonly<Record<'applications' | 'users' | 'databases', Series>>;

export interface LoadPoint extends ByClient {
  readonly at_ms: number;
  /** False if only replicas have recorded this time. */
  readonly has_leader: boolean;
  /** Sessions by kind of wait, by member, and by the `key` of the busiest queries. */
  readonly waits: Series;
  readonly members: Series;
  readonly queries: Series;
  /** These clients have no active session, so the other series leave them out. */
  readonly pool_waiting: number;
  readonly idle_in_transaction: number;
}

/** All clients that waited for the database or held a transaction open. */
export function loadAt({ waits, pool_waiting: queued, idle_in_transaction: idle }: LoadPoint): number {
  return Object.values(waits).reduce((a, b) => a + b, queued + idle);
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

/** How the period compares with the one before. `unknown` means that there is too little history of that one. */
export interface Verdict {
  readonly state: 'worse' | 'busier' | 'quieter' | 'same' | 'unknown';
  readonly summary: string;
}

export interface LoadFinding {
  readonly kind:
    | Change
    | 'busiest'
    | 'maintenance'
    | 'spill'
    | 'snapshot'
    | 'traffic'
    | 'application'
    | 'lock'
    | 'standby'
    | 'disk'
    | 'contention'
    | 'cpu'
    | 'pool'
    | 'idle'
    | 'logins'
    | 'connections'
    | 'errors'
    | 'lag'
    | 'outage'
    | 'gap'
    | 'unexplained';
  readonly summary: string;
  readonly query: string | null;
  readonly hint: string;
  /** The charts that bear on it. */
  readonly charts?: readonly SampleField[];
  /** The `key` of a query whose plan is the next thing to look at. */
  readonly query_key?: string;
  /** The session that blocked the others. */
  readonly session?: { readonly member: string; readonly pid: number };
}

/** How to look at the plan of a query. The tables are described as they are now. */
export interface NextStep {
  readonly query_key: string;
  readonly member: string;
  readonly database: string;
  /** Statements for psql. Empty if the complete text is not known. */
  readonly explain: readonly string[];
  readonly tables: readonly Readonly<{
    name: string;
    rows: number | null;
    dead_rows: number;
    analyzed_at: string | null;
    indexes: readonly string[];
  }>[];
  readonly notes: readonly string[];
}

/** Averages of a period. Null if it was not recorded. */
export interface Rates {
  readonly transactions_per_s: number | null;
  readonly errors_per_s: number | null;
  readonly logins_per_s: number | null;
  readonly temp_bytes_per_s: number | null;
  readonly pool_waiting: number | null;
  readonly idle_in_transaction: number | null;
}

/** The period is widened to whole steps. */
export interface LoadReport extends Period, ByClient {
  readonly step_ms: number;
  /** Busiest first. */
  readonly members: readonly { readonly name: string; readonly cores: number; readonly sessions: number }[];
  /** Null if nothing was recorded. */
  readonly sessions: number | null;
  readonly sessions_before: number | null;
  readonly waits: Series;
  readonly rates: Rates;
  readonly rates_before: Rates;
  /** Null if nothing was recorded, or most of the leader's history is missing. */
  readonly verdict: Verdict | null;
  /** The likely causes, largest first, and then their effects. */
  readonly findings: readonly LoadFinding[];
  readonly next_step: NextStep | null;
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

export const POOL_NAME = 'Waiting in PgBouncer';
export const IDLE_NAME = 'Idle in transaction';
export const UNNAMED = '(no name)';

export const CHANGE_NAMES: Readonly<Record<Change, string>> = {
  new: 'new',
  more_calls: 'more calls',
  slower: 'slower',
};
