// What the dashboard's server and its pages exchange. The front end in web/ imports these types, so this file imports nothing.
// Times are epoch milliseconds.

export type Role = 'viewer' | 'operator';
export type Level = 'ok' | 'warning' | 'critical';

export interface Failure {
  readonly code?: string | undefined;
  readonly message: string;
  readonly hint?: string | undefined;
}

export interface SessionInfo {
  readonly cluster: string;
  readonly user: string;
  readonly role: Role;
  readonly csrfToken: string;
}

export interface MemberRow {
  readonly name: string;
  readonly site?: string | undefined;
  readonly role: 'primary' | 'standby leader' | 'replica' | 'unknown';
  /** The member's own state, `streaming`, `unreachable` or `down`. */
  readonly state: string;
  readonly level: Level;
  /** Why it is in that state, if known. */
  readonly detail?: string | undefined;
  readonly address?: string | undefined;
  readonly timeline?: number | undefined;
  readonly lsn?: string | undefined;
  readonly version?: string | undefined;
  /** The member that it replicates from, or should. */
  readonly upstream?: string | undefined;
  /** Undefined unless it is streaming. */
  readonly mode?: 'sync' | 'quorum' | 'async' | undefined;
  readonly lagBytes?: number | undefined;
  readonly tags: readonly string[];
  /** Undefined if no restart is pending. */
  readonly pendingRestart?:
    | readonly { readonly name: string; readonly from: string; readonly to: string }[]
    | undefined;
}

export interface Verdict {
  /** `info`: no problem is known, but the checks have not finished. */
  readonly level: Level | 'info';
  /** Whether the cluster is healthy, and whether a failover now would lose data. */
  readonly sentence: string;
  readonly detail?: string | undefined;
  readonly hint?: string | undefined;
  /** The list of problems has the detail and the hint too. */
  readonly isListed?: boolean | undefined;
}

export interface Overview {
  readonly verdict: Verdict;
  /** The alerts and doctor's findings, each once, the most urgent first. */
  readonly problems: readonly Issue[];
  /** The list still lacks the alerts or the findings, even if the page has received them. */
  readonly isChecking: boolean;
  readonly leader?: string | undefined;
  readonly members: readonly MemberRow[];
  /** The members that an election would consider, best first. */
  readonly candidates: readonly string[];
  /** Those, and then the members that a switchover may name, because it waits until they have all WAL. */
  readonly switchoverCandidates: readonly string[];
  readonly synchronousMode: string;
  readonly isPaused: boolean;
  /** Commits wait for a standby, and `continue-alone` would release them. */
  readonly mayContinueAlone: boolean;
  /** While etcd is unreachable, everything that comes from it dates from `lastSeenAt`. */
  readonly etcd: {
    readonly isReachable: boolean;
    readonly isFailsafe: boolean;
    readonly lastSeenAt?: number | undefined;
    /** Set if some of its members are down, such as `2 of 3 members`. */
    readonly degraded?: string | undefined;
  };
  readonly configRevision: number;
}

export interface TimelineEntry {
  /** A request whose response has an entry of its own. */
  readonly isAnswered?: boolean | undefined;
  readonly at: number;
  readonly kind: string;
  readonly level: Level;
  readonly member: string;
  readonly text: string;
  /** The user who asked, or the member that decided. */
  readonly actor: string;
  readonly rule?: string | undefined;
  /** `second` if it is about that backup repository. */
  readonly repo?: string | undefined;
  readonly facts: readonly string[];
  readonly code?: string | undefined;
  readonly hint?: string | undefined;
}

export interface LeaderChange {
  readonly at: number;
  readonly kind: 'failover' | 'switchover';
  readonly from?: string | undefined;
  readonly to: string;
  readonly timeline?: number | undefined;
  readonly cause: string;
  /** Who asked for it. Undefined if it was automatic, or if the audit lacks the request. */
  readonly actor?: string | undefined;
  readonly isAutomatic: boolean;
  /** Its steps begin with the failure, or with the start of the switchover. */
  readonly isStartKnown: boolean;
  readonly totalMs: number;
  readonly steps: readonly {
    readonly name: string;
    readonly member: string;
    readonly text: string;
    readonly startMs: number;
    readonly durationMs: number;
  }[];
}

/** Both lists are newest first. */
export interface Timeline {
  readonly entries: readonly TimelineEntry[];
  /** How many older events are left out. `entries` has the whole stored audit. */
  readonly omittedCount: number;
  readonly changes: readonly LeaderChange[];
}

/** Data from another feature. After a failed refresh, `value` is the last one received, at `at`. */
export interface Report<Value> {
  readonly state: 'loading' | 'off' | 'ok' | 'failed';
  readonly value?: Value | undefined;
  readonly at?: number | undefined;
  readonly failure?: Failure | undefined;
}

/** An active alert, or a finding of `doctor`. */
export interface Issue {
  readonly level: 'critical' | 'warning' | 'info';
  readonly title: string;
  readonly evidence: readonly string[];
  readonly fix?: string | undefined;
  /** Shell commands that carry out the fix. */
  readonly commands: readonly string[];
  /** A URL, or the command that prints the entry. */
  readonly runbook?: string | undefined;
  readonly since?: number | undefined;
  readonly isSilenced?: boolean | undefined;
  /** The kind of the planned operation that holds back its notification. */
  readonly heldBy?: string | undefined;
  /** Its condition and member, as `condition/member`. */
  readonly subject?: string | undefined;
  readonly consequences?: readonly Issue[] | undefined;
}

export interface Proxy {
  readonly level: Level;
  readonly text: string;
  /** The member that it sends writes to. */
  readonly target?: string | undefined;
}

export interface ProxyHost {
  readonly host: string;
  readonly proxies: readonly Proxy[];
}

/** An address that stands for all proxy hosts. */
export interface SharedAddress {
  readonly kind: 'virtualIp' | 'loadBalancer';
  readonly address: string;
  /** The members whose host has the virtual IP. */
  readonly holders: readonly string[];
}

export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Backups {
  readonly second?: Backups | undefined;
  readonly repository: string;
  readonly ranges: readonly Span[];
  readonly gaps: readonly (Span & { readonly text: string })[];
  readonly backups: readonly (Span & {
    readonly label: string;
    readonly type: string;
    /** `ok`, or why it may not be usable. */
    readonly state: string;
    readonly databaseBytes: number;
    readonly storedBytes: number;
  })[];
  /** Those that a mark keeps, of any major version. `backups` lacks the ones that are beyond the ordinary retention. */
  readonly kept?: readonly {
    readonly label: string;
    readonly finishedAt: number;
    readonly state: string;
    readonly reasons: string;
    /** Undefined until it is released. */
    readonly until: number | undefined;
    readonly verifiedAt: number | undefined;
    readonly storedBytes: number;
    readonly isEndOnly: boolean;
    /** Set if it is from before a major upgrade. */
    readonly version: number | undefined;
  }[];
  readonly drills: readonly {
    readonly at: number;
    readonly isPassed: boolean;
    readonly durationMs?: number;
    readonly text: string;
  }[];
  readonly problems: readonly Failure[];
  /** The cluster has never seen a backup there. */
  readonly isNew?: boolean | undefined;
}

export interface Reports {
  readonly sites: Report<readonly SiteRow[]>;
  readonly alerts: Report<readonly Issue[]>;
  /** When the current and the recent alerts began and ended. */
  readonly alertEvents: Report<readonly TimelineEntry[]>;
  readonly resources: Report<readonly MemberResources[]>;
  readonly findings: Report<readonly Issue[]>;
  readonly quorum: Report<Quorum>;
  readonly proxies: Report<readonly ProxyHost[]>;
  readonly addresses: Report<readonly SharedAddress[]>;
  readonly backups: Report<Backups>;
  readonly availability: Report<Availability>;
}

/** A figure that could not be measured is missing. */
export interface MemberResources {
  readonly name: string;
  /** The machine's average in the last complete minute. */
  readonly cpuPercent?: number | undefined;
  /** The fullest file system that holds data or WAL. */
  readonly disk?: { readonly freeBytes: number; readonly totalBytes: number } | undefined;
  readonly connections?: { readonly used: number; readonly limit: number } | undefined;
}

/** What the client probe has seen. */
export interface Availability {
  readonly prober?: string | undefined;
  readonly endpoints: number;
  readonly working: number;
  /** The same counts for the ports of each shared address. */
  readonly shared: Readonly<Record<SharedAddress['kind'], { readonly endpoints: number; readonly working: number }>>;
  readonly history?: OutageHistory | undefined;
}

export interface Period {
  readonly from: number;
  /** Absent while it lasts. */
  readonly to?: number | undefined;
}

/** The last 24 hours. */
export interface OutageHistory {
  readonly since: number;
  /** Times that nobody observed, oldest first. */
  readonly gaps: readonly Span[];
  /** Each includes the gaps that touch it. */
  readonly outages: readonly (Period & { readonly cause: string; readonly planned?: string | undefined })[];
}

/** etcd's members. */
export interface Quorum {
  readonly size: number;
  readonly healthy: number;
  /** The members with whose machine etcd would lose its quorum. */
  readonly dependsOn: readonly string[];
}

/** What the loss of a site would do. */
export interface SiteRow {
  readonly site: string;
  readonly members: readonly string[];
  /** About etcd. Null if it is unknown. */
  readonly keepsMajority: boolean | null;
  readonly acceptsWrites: boolean;
  readonly mayLoseCommits: boolean;
  readonly outcome: string;
}

/** A PostgreSQL session as the user saw it. An action is refused if that no longer holds. */
export interface SessionTarget {
  readonly member: string;
  readonly pid: number;
  readonly startedAt: string;
  readonly queryStartedAt?: string | undefined;
  /** Null if it had no transaction. */
  readonly transactionStartedAt?: string | null | undefined;
  readonly waitsForStandby: boolean;
}

export interface DatabaseSession {
  readonly pid: number;
  /** The application, or else the type of the process. */
  readonly name: string;
  /** User, database and client address. */
  readonly origin: string;
  /** In the blocking tree. */
  readonly depth: number;
  readonly blockingCount: number;
  readonly blockedBy: readonly number[];
  readonly state: string;
  readonly stateMs: number | null;
  readonly transactionMs: number | null;
  readonly waitsFor: string | null;
  /** Null for a viewer. */
  readonly query: string | null;
  /** Undefined if it cannot be ended. */
  readonly target?: SessionTarget | undefined;
}

export interface DatabaseSessions {
  readonly maxConnections: number;
  readonly total: number;
  readonly active: number;
  readonly idleInTransaction: number;
  readonly waitingForLock: number;
  readonly omittedCount: number;
  readonly rows: readonly DatabaseSession[];
  /** The proxies that are at or near their limit on clients. */
  readonly crowdedProxies: readonly { readonly level: Level; readonly text: string }[];
}

export interface TableAdvice {
  readonly rows: readonly Readonly<{ summary: string; evidence: readonly string[]; fix: string; sql: string | null }>[];
  readonly notes: readonly string[];
}

export type StatsTopic = 'queries' | 'tables' | 'locks';

export interface StatsTable {
  readonly columns: readonly {
    readonly title: string;
    readonly format: 'text' | 'sql' | 'count' | 'bytes' | 'ms' | 'percent';
  }[];
  readonly rows: readonly (readonly (string | number | null)[])[];
  readonly note?: string | undefined;
}

export interface EffectiveSetting {
  readonly key: string;
  readonly value: string;
  readonly source: string;
}

/** The dynamic configuration, with its secrets masked and without `pause`. */
export interface ConfigDocument {
  readonly yaml: string;
  readonly revision: number;
}

export type Action =
  | {
      readonly kind: 'switchover';
      readonly leader: string;
      readonly candidate: string;
      readonly prepares?: boolean | undefined;
    }
  | { readonly kind: 'restart'; readonly isPendingOnly: boolean; readonly prepares?: boolean | undefined }
  | { readonly kind: 'reinitialize'; readonly member: string }
  | { readonly kind: 'pause' }
  | { readonly kind: 'resume' }
  | { readonly kind: 'continue-alone'; readonly leader: string }
  | { readonly kind: 'backup'; readonly type: 'full' | 'diff' | 'incr' }
  | ({ readonly kind: 'session'; readonly signal: 'cancel' | 'end' } & SessionTarget)
  | ({ readonly kind: 'edit-config' } & ConfigDocument);

export interface Plan {
  readonly steps: readonly string[];
  readonly warnings: readonly string[];
  /** The kornakctl command that does the same. */
  readonly command: string;
  /** The current or last query of the session that it acts on. */
  readonly query?: string | undefined;
  /** For a configuration change. */
  readonly diff?: readonly string[] | undefined;
  readonly validation?: readonly string[] | undefined;
  /** Why the action cannot run. */
  readonly refusal?: Failure | undefined;
}

/** Any operation of the cluster, wherever it was started. */
export interface Operation {
  readonly id: string;
  readonly kind: string;
  readonly title: string;
  readonly user: string;
  readonly startedAt: number | undefined;
  readonly endedAt?: number | undefined;
  /** interrupted: nothing follows it any longer, so its result is unknown. */
  readonly state: 'running' | 'succeeded' | 'failed' | 'cancelled' | 'interrupted';
  /** How to finish an operation that has stopped halfway and blocks others. */
  readonly recovery?: string | undefined;
  readonly progress?: { readonly text: string; readonly fraction?: number | undefined } | undefined;
  readonly lines: readonly string[];
  readonly failure?: Failure | undefined;
}

/** The server-sent events, by name. Each replaces the previous one of its name. */
export interface Topics {
  readonly overview: Overview;
  readonly timeline: Timeline;
  readonly reports: Reports;
  readonly operations: readonly Operation[];
  /** The dashboards of the other members, for when this one stops answering. */
  readonly peers: readonly { readonly name: string; readonly url: string }[];
  /** Changes when the members have new history. */
  readonly sampled: number;
  /** Sent every two seconds, so that a page notices a silent connection. */
  readonly heartbeat: { readonly now: number; readonly servedBy: string };
}
