import type { LocalOverrides } from '../settings/effective-config.ts';
import type { AgentSilence } from './agent-silence.ts';
import type { ClusterView, SettingsStatus, Tags } from './cluster.ts';
import type { Inspection } from './inspection.ts';
import type { FinishedJob, RunningJob } from './job.ts';
import type { LocalPostgres } from './local-postgres.ts';
import type { LeaderSigns } from './leader-signs.ts';
import type { Lsn } from './lsn.ts';
import type { StepKind } from './plan.ts';
import type { RestartWish } from './restart.ts';
import type { Seen } from './seen.ts';
import type { WatchdogMode, WatchdogState } from './watchdog.ts';

/** This member's identity and local configuration. */
export interface Self {
  readonly name: string;
  readonly scope: string;
  readonly site?: string | undefined;
  readonly connUrl: string;
  readonly apiUrl: string;
  /** Of the REST login that this member sends, if its API relies on the derived one. */
  readonly loginFingerprint?: string | undefined;
  /** The URL of a connection pooler in front of PostgreSQL. */
  readonly proxyUrl?: string | undefined;
  readonly version: string;
  /** Kornak's own version. `version` is that of the Patroni with which it is compatible. */
  readonly release?: string | undefined;
  readonly tags: Tags;
  /** The local file has a `bootstrap` section, so this member may initialize a cluster by itself. */
  readonly mayBootstrap: boolean;
  /** Counts reloads of the local file. Its PostgreSQL settings are applied again after each. */
  readonly localRevision: number;
  /** If undefined, the PostgreSQL settings in /config are applied without being tested. */
  readonly settings?: SettingsStatus | undefined;
  /** Why the feature host last exited, while it keeps restarting. */
  readonly featureHostFailure?: string | undefined;
  /** The local file is being reloaded, and its PostgreSQL settings have not been tested yet. */
  readonly isTestingLocal?: boolean;
  /** The pid of a postmaster that was running when this agent started, with a configuration that no agent had written. */
  readonly unmanagedPid?: number | undefined;
  /** Patroni wrote the configuration of that server. */
  readonly isFromPatroni?: boolean;
  /** Where PostgreSQL will listen after its next start. */
  readonly listen?: { readonly listenAddresses: string; readonly port: number };
  /** `pg_ctl_timeout`: how long to wait for a replica to restart. */
  readonly startTimeoutMs?: number | undefined;
  /** The local file sets `pre_promote`, which runs before each promotion. */
  readonly hasPrePromote?: boolean;
  /** The local file sets `before_stop`. PostgreSQL keeps serving while it runs. */
  readonly hasBeforeStop?: boolean;
  /** The local file sets a `bootstrap.method` other than initdb. */
  readonly hasCustomBootstrap?: boolean;
  /** The local file names its own synchronous standbys, or turns off `kornak.synchronous_by_default`. */
  readonly leavesSynchronousMode?: boolean;
  /** The local file has a method that restores the data directory from a backup, without a leader. */
  readonly restoresAlone?: boolean;
  /** The watchdog settings in the local file; undefined if no watchdog is used. */
  readonly watchdog?: { readonly mode: WatchdogMode; readonly safetyMarginS: number };
  /** The settings in the local file that override the dynamic configuration. */
  readonly overrides: LocalOverrides;
  /** The initial dynamic configuration (bootstrap.dcs), which the first leader writes to /config. */
  readonly initialConfig: Readonly<Record<string, unknown>>;
  /** `initialConfig` is a valid copy of /config from the data directory instead. */
  readonly hasKeptConfig?: boolean;
}

/** The leader lease as the lease keeper holds it. Deadlines are boot-clock times already shortened by the margin. */
export type LeaseState =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'held';
      readonly term: number;
      readonly leaseId: string;
      readonly deadlineMs: number;
      readonly ttlMs: number;
      readonly takenMs: number;
      /** Since when the deadline has been based on failsafe grants instead of etcd. */
      readonly failsafeSinceMs?: number | undefined;
      /** When the first of the renewals that etcd has left unanswered was sent. */
      readonly failingSinceMs?: number | undefined;
      /** When this agent last got a renewal, or a failsafe grant from every member. */
      readonly confirmedMs?: number | undefined;
      readonly confirmedBy?: 'renewal' | 'grants';
      /** etcd expired the lease before its deadline (docs/adr/0023). */
      readonly isEnded?: true;
      /** The WAL positions that the members reported with their grants. */
      readonly reached?: ReadonlyMap<string, Lsn>;
      /** The members whose latest grant is refused or overdue. */
      readonly unconfirmed?: readonly string[];
      /** The deadline is not enforced, because a maintenance marker keeps other members from acquiring the lock (docs/adr/0012). */
      readonly unguarded: boolean;
    }
  /** etcd refused a renewal or the deadline passed. PostgreSQL must no longer accept writes. */
  | { readonly kind: 'lost'; readonly term: number; readonly why: string };

export type GuardView =
  | { readonly kind: 'armed'; readonly term: number; readonly leaseId: string; readonly deadlineMs: number }
  | { readonly kind: 'disarmed' }
  /** The deadline passed and the guard killed PostgreSQL. `left` processes are still alive, and it keeps trying. */
  | { readonly kind: 'fired'; readonly term: number; readonly left: number }
  | { readonly kind: 'unanswered'; readonly why: string };

/** This member's failsafe grants. Until a grant expires, the member neither acquires the leader lock nor votes. */
export type GrantView =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'given';
      readonly leader: string;
      readonly connUrl: string | undefined;
      readonly sinceMs: number;
      /** Boot-clock time. */
      readonly untilMs: number;
      /** The positions of the leader's slots, from its last request. */
      readonly slots?: Readonly<Record<string, Lsn>>;
    }
  /** The previous agent's grants could not be read, so there may be unknown ones from before this time. */
  | { readonly kind: 'unread'; readonly sinceMs: number };

/** Another member's status, from its REST API. */
export interface PeerStatus {
  readonly role: string;
  readonly state: string;
  /** Non-zero only on a primary. */
  readonly location: Lsn | undefined;
  readonly receivedLsn: Lsn | undefined;
  readonly replayedLsn: Lsn | undefined;
  readonly timeline: number | undefined;
  /** Patroni before 3.0.4 does not report it. */
  readonly replicationState?: string | undefined;
  readonly tags: Tags;
  /** Its watchdog is required but unusable, so it cannot be promoted. */
  readonly watchdogFailed: boolean;
}

export type PeerAnswer = Seen<PeerStatus> & {
  /** The request timed out after the member's host had accepted the connection. */
  readonly wasConnected?: boolean;
  /** The status is unknown only because it has no WAL position. */
  readonly hasAgentAnswered?: boolean;
  /** The member's WAL check, recovery or repair is making progress. */
  readonly isAdvancing?: boolean;
};

/** How the leader key disappeared, as far as this member knows. */
export interface Vacancy {
  readonly sinceMs: number;
  /** The term that ended, and its leader; undefined if this member has never seen a leader. */
  readonly previous: { readonly name: string; readonly term: number; readonly leaseTtlMs: number } | undefined;
  /**
   * released: PostgreSQL stopped first, or runs as a standby, and the member key confirms it. expired: the lease was seen to expire. vanished: neither
   * was seen, so the old leader's deadline may not have passed.
   */
  readonly manner: 'released' | 'expired' | 'vanished';
}

/** A request from an operator or the service manager. It stays open until the core answers it. */
export type OperatorRequest =
  | { readonly kind: 'bootstrap'; readonly id: number }
  | { readonly kind: 'shutdown'; readonly id: number }
  /** The agent should exit and leave PostgreSQL running for the next one. */
  | { readonly kind: 'upgrade'; readonly id: number }
  | {
      readonly kind: 'reinitialize';
      readonly id: number;
      /** Cancels the running job. */
      readonly force: boolean;
      readonly fromLeader: boolean;
      readonly removesData?: true;
    }
  | { readonly kind: 'restart'; readonly id: number; readonly wish: RestartWish }
  | {
      readonly kind: 'scheduleRestart';
      readonly id: number;
      readonly wish: RestartWish;
      /** ISO 8601 with offset, and as milliseconds since 1970. */
      readonly at: string;
      readonly atMs: number;
    }
  | { readonly kind: 'cancelRestart'; readonly id: number };

type WithoutId<T> = T extends unknown ? Omit<T, 'id'> : never;

/** A request before it gets an id. */
export type Asked = WithoutId<OperatorRequest>;

/** All inputs of a decision. */
export interface Observation {
  /** Boot clock, read once. */
  readonly nowMs: number;
  readonly wallAt: string;
  readonly wallMs: number;
  readonly self: Self;
  readonly cluster: Seen<ClusterView>;
  readonly vacancy: Vacancy | undefined;
  /** Signs of life from the leader named in `Plan.watch`; undefined if none is watched. */
  readonly leaderSigns?: LeaderSigns | undefined;
  /** The latest result for `Plan.inspect`. */
  readonly inspection?: Inspection | undefined;
  readonly postgres: LocalPostgres;
  /** When this agent suspended the postmaster, or found it suspended at its start. */
  readonly suspendedSinceMs?: number | undefined;
  /** The lease was renewed during that suspension, and `cluster` has the result of a later read of the votes. */
  readonly hasRereadVotes?: boolean;
  readonly lease: LeaseState;
  /** The shortest lease that etcd grants; undefined: not measured yet. */
  readonly etcdMinimumLeaseMs?: number | undefined;
  readonly guard: GuardView;
  readonly watchdog: WatchdogState;
  readonly job: RunningJob | undefined;
  /** The last finished job, until the core has seen it. */
  readonly ended: FinishedJob | undefined;
  /** The newest answer of each member probed in the last few seconds. Its time is that of the request. */
  readonly peers: ReadonlyMap<string, PeerAnswer>;
  /** The members of `Plan.checkAgents` whose latest check has failed. */
  readonly silentAgents?: ReadonlyMap<string, AgentSilence>;
  /** Writes whose outcome is unknown: settled by writing again, never by reading. */
  readonly unsettled: ReadonlySet<'sync' | 'vote' | 'failsafe' | 'release'>;
  readonly grant: GrantView;
  /** The step at which the last plan ended early, if it did. */
  readonly undone: StepKind | undefined;
  readonly requests: readonly OperatorRequest[];
  /** A random number in [0, 1), new in each cycle. */
  readonly random: number;
}
