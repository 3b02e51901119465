import type { DivergenceCause } from './divergence-record.ts';
import type { Lsn } from './lsn.ts';
import type { UnfinishedWork, Upstream } from './local-postgres.ts';
import type { LogicalSlotCopy } from './logical-slot.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ReadableWal } from './wal-report.ts';

export type StopMode = 'fast' | 'immediate';

/** Where to stream from: the member's address, and this member's slot on it. */
export interface FollowTarget {
  readonly member: string;
  readonly upstream: Upstream;
  /** undefined: without a slot. */
  readonly slot: string | undefined;
  /** Set for a server of another cluster, which etcd knows nothing about. This member connects to it with this name. */
  readonly remote?: { readonly applicationName: string };
}

/** For the jobs by which a member rejoins. */
export interface Awaited {
  /** The leader's commits wait for this member, so a slow archive gets little time. */
  readonly isAwaited?: true;
}

/** default: a value of the user's takes precedence. override: it does not. */
export type StandbySlotsMode = 'default' | 'override';

/** The settings that apply in addition to the local configuration. All of them are written before a start. */
export interface ServerSettings {
  /** Dynamic configuration's `postgresql.parameters`. */
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly pgHba: readonly string[] | undefined;
  readonly pgIdent: readonly string[] | undefined;
  /** `synchronous_standby_names`; undefined: none, or the user's own where we do not manage it. */
  readonly syncNames: string | undefined;
  /** Kornak manages synchronous replication. Without `syncNames`, commits wait for no standby, regardless of the user's setting. */
  readonly managesSync: boolean;
  /** Turns `hot_standby_feedback` on, regardless of the user's setting. */
  readonly hotStandbyFeedback?: boolean;
  /** From PostgreSQL 17, sets `synchronized_standby_slots` to the slots of `syncNames`. */
  readonly standbySlots?: StandbySlotsMode;
  /** Makes `off` the default of `restart_after_crash`, so that the agent can check the WAL before crash recovery. */
  readonly exitsAfterCrash?: boolean;
  /** Recovery settings for a standby. They take precedence over those in the local file. */
  readonly recovery?: Readonly<Record<string, string>>;
}

/** How long to wait for a server to stop before killing it. */
export interface StopPatience {
  /** The limit without progress on the shutdown checkpoint. It also limits everything that precedes the signal. */
  readonly idleMs: number;
  /** The limit after the signal, even with progress. */
  readonly totalMs: number;
}

/** The standbys that a primary's shutdown waits for. */
export interface AwaitedStandbys {
  readonly names: readonly string[];
  /** They are disconnected too after this long without progress. If absent, `wal_sender_timeout` applies. */
  readonly idleMs?: number | undefined;
}

/** How long any other standby may delay that shutdown. */
export const OTHER_STANDBYS_MS = 500;

/** What a standby is known to have: all WAL of the last leader, or every commit that waited for a standby. */
export type Holding = 'allWal' | 'everyCommit';

/** A long operation on the local PostgreSQL. Jobs run one at a time, and each ends by its deadline, finished or not. */
export type Job =
  /** Runs initdb, creates roles and stops. Leaves a cleanly shut down primary that has never accepted a TCP connection. */
  | { readonly kind: 'bootstrap'; readonly settings: ServerSettings }
  /** Copies a member into an empty data directory and writes `settings`. It does not start the server. */
  | {
      readonly kind: 'clone';
      /** If undefined, restores a backup with the configured methods that need no source member. */
      readonly from: FollowTarget | undefined;
      readonly settings: ServerSettings;
      /** Uses pg_basebackup, even if other methods are configured. */
      readonly byBasebackup?: boolean;
      /** The methods to use instead of those in the local file. */
      readonly methods?: readonly string[];
      /** The system identifier that the copy must have. */
      readonly systemId?: string;
      /** How many methods move to the end of the list, because their copies never streamed. */
      readonly skips?: number;
    }
  /** `isPlanned`: it was stopped on purpose, so `primary_start_timeout` does not count. */
  | { readonly kind: 'startPrimary'; readonly settings: ServerSettings; readonly isPlanned?: true }
  /** Starts read-only; with an upstream it streams from there. Done once connections are accepted. */
  | (Awaited & {
      readonly kind: 'startStandby';
      readonly follow: FollowTarget | undefined;
      readonly settings: ServerSettings;
      /** Keeps the upstream in the configuration files, if there is one. A standby whose WAL receiver was stopped for a vote has none. */
      readonly keepUpstream?: true;
      /** `standby_cluster.application_name`, by which `keepUpstream` recognizes the remote cluster as this member's upstream. */
      readonly remoteName?: string;
      /** Starts with at least twice the primary's `max_locks_per_transaction`. */
      readonly needsLockRoom?: true;
    })
  /** Changes or removes the upstream of a running standby with a reload. */
  | {
      readonly kind: 'follow';
      readonly follow: FollowTarget | undefined;
      readonly settings: ServerSettings;
      /** Also terminates the sessions that block replay, and so keep the standby from connecting. */
      readonly unblocksReplay?: true;
      /** The server accepts no connections yet, so the job ends with the reload signal. */
      readonly isStarting?: true;
    }
  /** Clears the upstream, reloads, stops the WAL receiver and waits for its process to exit. */
  | { readonly kind: 'cutOff'; readonly settings: ServerSettings }
  /**
   * Requires a stopped WAL receiver. Makes the server choose a timeline above `aboveTimeline`, checks leadership again with
   * JobControl.mayPromote just before the signal, and waits for recovery to end. If it fails after the signal, the job ends only
   * when the server is killed.
   */
  | {
      readonly kind: 'promote';
      readonly term: number;
      readonly aboveTimeline: number;
      readonly settings: ServerSettings;
      /** False if neither /config nor the local file has changed since the server last loaded them. */
      readonly hasNewSettings?: boolean;
      /** Fails before the signal if WAL that is still to be replayed cannot be read. */
      readonly checksBacklog?: boolean;
      /** If absent, the standby may lack commits, and PostgreSQL asks the archive for them. */
      readonly holds?: Holding;
    }
  /** Runs the user's `pre_promote`. Fails if the script refuses or times out. */
  | { readonly kind: 'prePromote' }
  /** `checkpointFirst`: run CHECKPOINT while clients are still served, so that the shutdown is short. */
  | {
      readonly kind: 'stop';
      readonly mode: StopMode;
      readonly checkpointFirst: boolean;
      /** If absent, waits until the deadline. */
      readonly patience?: StopPatience;
      /**
       * Finishes when the shutdown checkpoint is written and only the archiver is left, so that a slow archive delays nothing. The
       * server then counts as stopped, and the next job on its data directory lets the archiver finish.
       */
      readonly leavesArchiver?: boolean;
      /** The archiver starts its last work a moment later, because the successor's commits do not need this member back. */
      readonly delaysArchiver?: boolean;
      /** If absent, the shutdown waits for every standby. */
      readonly awaits?: AwaitedStandbys | undefined;
      /** First starts a new WAL segment, if that lets the standbys follow a successor sooner. */
      readonly switchesWal?: boolean;
      /** First asks PgBouncer to hold clients. The job fails, with the server still running, if that cancels the stop. */
      readonly holdsClients?: boolean;
      /** Open transactions cannot cancel the stop. It waits for them no longer than the drain timeout. */
      readonly isForced?: true;
      readonly why: string;
      /** The primary must not restart as primary: writes standby.signal and archives the end of its WAL. */
      readonly asStandby?: true;
    }
  /** Restarts in the same role: as primary under the lease, or as a standby of `follow`. */
  | {
      readonly kind: 'restart';
      readonly role: 'primary' | 'standby';
      readonly follow: FollowTarget | undefined;
      readonly settings: ServerSettings;
      readonly patience: StopPatience;
      readonly awaits?: AwaitedStandbys | undefined;
      /** If the server is not up within this time, the restart counts as failed, but the server keeps starting. */
      readonly startWithinMs: number;
    }
  /** Runs crash recovery in single-user mode, so that pg_control shows where a crashed primary's WAL ends. */
  | (Awaited & { readonly kind: 'recoverCrash' })
  /** Finds how far a crashed primary's WAL can be read. It changes nothing. */
  | { readonly kind: 'checkWal' }
  /**
   * Records the data that is about to be discarded, and saves its WAL if there is space. Asks the leader's server where the
   * histories diverge. A repeated job reuses its record.
   */
  | (Awaited & {
      readonly kind: 'recordDivergence';
      readonly from: FollowTarget;
      readonly cause: DivergenceCause;
      readonly reason: string;
      /** If the WAL cannot be saved, keep the data until an operator discards the record. */
      readonly hold: boolean;
      /** The leader should have had the diverged WAL: keep the data until an operator discards the record. */
      readonly protect?: boolean;
      readonly mayBeAcknowledged: boolean;
    })
  /** Runs pg_rewind against the primary. `record` is the divergence record for the data that it discards. */
  | (Awaited & {
      readonly kind: 'rewind';
      readonly from: FollowTarget;
      readonly settings: ServerSettings;
      readonly record: string;
      /** The source is a standby itself. */
      readonly fromStandby?: true;
    })
  /** `beforeStop`: repeat it until little is left for the shutdown checkpoint. */
  | { readonly kind: 'checkpoint'; readonly beforeStop?: true }
  /** Briefly stops a standby, copies the leader's logical slots into its data directory, and starts it as a standby of `follow`. */
  | {
      readonly kind: 'copySlots';
      readonly from: FollowTarget;
      readonly slots: readonly LogicalSlotCopy[];
      readonly follow: FollowTarget | undefined;
      readonly settings: ServerSettings;
    }
  /** Moves aside what an interrupted bootstrap, clone or rewind left; never deletes the only copy of a cluster. */
  | {
      readonly kind: 'setAside';
      readonly work: UnfinishedWork | 'diverged';
      /** The divergence record that describes the directory. */
      readonly record?: string | undefined;
      /** Delete the directory instead, provided that its diverged WAL has been saved. */
      readonly remove?: true;
      /** An operator has asked for `remove`, so it also applies to data without a divergence record. */
      readonly isConfirmed?: true;
      /** Like `remove`, but only if a new copy does not fit beside the directory. */
      readonly removeIfFull?: true;
    };

export type JobKind = Job['kind'];

export interface JobProgress {
  /** What the job is doing, for the operator. */
  readonly text: string;
  /** 0..100 where known. */
  readonly percent?: number;
}

export interface RunningJob {
  readonly job: Job;
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly progress: JobProgress | undefined;
  readonly cancelled: boolean;
}

export type JobOutcome =
  | { readonly kind: 'done'; readonly facts: JobFacts }
  | {
      readonly kind: 'failed';
      readonly why: string;
      /** The catalog entry whose message is `why`. */
      readonly problem?: Problem;
      /** The server that the job needed did not answer, and nothing was changed. */
      readonly wasUnreached?: true;
      /** A step before the job's own work failed. */
      readonly wasUnprepared?: true;
    };

/** Results of a job that later decisions need. */
export interface JobFacts {
  /** stop: the position of the shutdown checkpoint, after a clean shutdown of a primary. */
  readonly shutdownLsn?: Lsn;
  readonly timeline?: number;
  /** promote: when the signal was sent, and when the server was seen out of recovery. */
  readonly promotion?: { readonly sentMs: number; readonly openMs: number };
  /** recordDivergence: the result. */
  readonly recorded?: {
    readonly id: string;
    readonly verdict: 'none' | 'diverged';
    readonly isHeld: boolean;
    readonly isProtected?: true;
  };
  /** checkWal: where recovery would end. */
  readonly readable?: ReadableWal | undefined;
}

export interface FinishedJob {
  readonly job: Job;
  readonly outcome: JobOutcome;
  readonly startedMs: number;
  readonly endedMs: number;
  readonly wasCancelled?: boolean;
}
