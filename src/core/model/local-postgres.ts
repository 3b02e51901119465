import type { LocalHealth } from './health.ts';
import type { Lsn } from './lsn.ts';
import type { ServerTrouble } from './healing.ts';
import type { ReplayStall } from './readiness.ts';
import type { StartupParameter } from './restart.ts';
import type { Seen } from './seen.ts';
import type { LongWork } from './long-work.ts';
import type { LocalFitness } from './fitness.ts';

/** pg_control's view of how the server last stopped. */
export type ControlState =
  | 'starting up'
  | 'shut down'
  | 'shut down in recovery'
  | 'shutting down'
  | 'in crash recovery'
  | 'in archive recovery'
  | 'in production';

export interface ControlData {
  readonly state: ControlState;
  readonly systemId: string;
  readonly checkpointLsn: Lsn;
  readonly checkpointTimeline: number;
  /** Where crash recovery begins. */
  readonly redoLsn: Lsn;
  /** The end of the shutdown checkpoint record, read from the WAL; undefined if there is none or it cannot be read. */
  readonly checkpointEndLsn?: Lsn | undefined;
  /** The start of the record before the shutdown checkpoint, under the same conditions. */
  readonly beforeCheckpointLsn?: Lsn | undefined;
  /** Set if that record is a WAL switch, as it is with archiving: where the WAL before the switch ends. */
  readonly switchLsn?: Lsn | undefined;
  readonly minRecoveryEndLsn: Lsn;
  readonly minRecoveryEndTimeline: number;
  /** Data checksums or wal_log_hints, without which pg_rewind refuses. */
  readonly rewindable: boolean;
}

/** An operation that leaves the data directory unusable if interrupted. It is recorded next to the directory before it starts. */
export type UnfinishedWork = 'bootstrap' | 'clone' | 'rewind';

export type DataDirectory =
  | { readonly kind: 'empty' }
  /** Not empty, but not a PostgreSQL cluster. */
  | { readonly kind: 'foreign'; readonly what: string }
  /** Such a directory is never started or used for a vote. */
  | { readonly kind: 'unfinished'; readonly work: UnfinishedWork }
  | { readonly kind: 'unreadable'; readonly why: string; readonly hold?: UpgradeHold }
  | {
      readonly kind: 'cluster';
      readonly control: ControlData;
      readonly standbySignal: boolean;
      /** A copy that was never started. Crash recovery from its pg_control would corrupt it. */
      readonly backupLabel?: boolean;
    };

export interface PostmasterId {
  readonly pid: number;
  /** Field 22 of /proc/PID/stat. It distinguishes processes that reuse a pid. */
  readonly startTicks: number;
}

/** A walsender as the primary sees it. */
export interface Sender {
  readonly name: string;
  readonly user: string;
  readonly clientAddress: string | null;
  readonly state: string;
  readonly syncState: string;
  readonly syncPriority: number;
  readonly sentLsn?: Lsn | undefined;
  readonly writeLsn: Lsn | undefined;
  readonly flushLsn: Lsn | undefined;
  readonly replayLsn: Lsn | undefined;
  /** The physical slot that this connection streams through, if any. */
  readonly slot: string | undefined;
  /**
   * The walsender has processed the last configuration reload, so its acknowledgments count under the new settings. It is never set
   * where walsenders release no commits: on a standby, or while `synchronous_standby_names` is empty.
   */
  readonly hasReadSettings: boolean;
  /** How often in a row TCP has sent data again without an acknowledgement. Measured only while several standbys are stalled. */
  readonly retransmissions?: number | undefined;
}

export interface Slot {
  readonly name: string;
  readonly kind: 'physical' | 'logical';
  readonly active: boolean;
  /** undefined: it keeps no WAL. */
  readonly restartLsn: Lsn | undefined;
  /** Only for logical slots. */
  readonly plugin?: string | undefined;
  readonly database?: string | undefined;
  readonly confirmedFlushLsn?: Lsn | undefined;
  /** It keeps vacuum from removing rows, for its standby or for decoding. */
  readonly hasXmin?: boolean;
  /** The oldest transaction whose catalog changes the slot retains; undefined if it retains none. */
  readonly catalogXmin?: number;
  readonly catalogXminAge?: number;
  /** The slot is unusable: its WAL was removed, or it was invalidated for another reason. */
  readonly isLost?: boolean;
  /** PostgreSQL 17 and later synchronize this slot to standbys. */
  readonly isFailover?: boolean;
  /** On a standby: it came from the primary and may be used after a failover. */
  readonly isSynced?: boolean;
}

/** From this version on, every minor release lets `checkpointerAgrees` be proven during a spread checkpoint. */
export const SPREAD_PROOF_SINCE = 150_000;

/** The synchronous replication settings in effect on the running server. */
export interface SyncInEffect {
  /** `synchronous_standby_names` as SHOW reports it. */
  readonly names: string;
  readonly synchronousCommit: string;
  /**
   * The checkpointer decides whether commits wait at all. True once it is proven that they wait if, and only if, `names` is not
   * empty.
   */
  readonly checkpointerAgrees: boolean;
}

export interface PrimaryStatus {
  readonly kind: 'primary';
  readonly timeline: number;
  readonly flushLsn: Lsn;
  readonly senders: readonly Sender[];
  readonly slots: readonly Slot[];
  /** `synchronized_standby_slots`; undefined before PostgreSQL 17. */
  readonly standbySlots?: readonly string[] | undefined;
  readonly sync: SyncInEffect;
  /** pg_rewind refuses a source without `full_page_writes`. */
  readonly fullPageWrites?: boolean | undefined;
  readonly serverVersion: number;
  readonly startedAt: string;
  /** Parameters that need a restart to change, if a restart may be pending; undefined if unknown. */
  readonly startup?: readonly StartupParameter[] | undefined;
}

export interface Upstream {
  /** As in libpq, it may list several hosts, separated by commas. */
  readonly host: string;
  /** That of the first host. */
  readonly port: number;
  /** Set if each host has its own port. */
  readonly ports?: readonly number[];
}

export interface StandbyStatus {
  readonly kind: 'standby';
  /** Timeline of the last WAL record held, not of the upstream or of pg_control. */
  readonly timeline: number;
  /** max(received and flushed, replayed): the end of the WAL on disk. */
  readonly receivedLsn: Lsn;
  readonly replayedLsn: Lsn;
  readonly replayedAt: string | null;
  readonly replayPaused: boolean;
  readonly replayStall?: ReplayStall | undefined;
  /** Replay has given up before a record that was received completely. A promotion would end at replayedLsn. */
  readonly hasUnreadableWal?: true;
  /** It has not caught up with an upstream since recovery began, so damage may have shortened its WAL unnoticed. */
  readonly mayLackWal?: true;
  /** Replay has reached the end of the WAL on disk since this start, so receivedLsn is exact. */
  readonly replayedAll: boolean;
  /** A walreceiver process exists, whether it is connecting, streaming or waiting. */
  readonly receiverRuns: boolean;
  readonly receiver:
    | {
        readonly status: string;
        readonly upstream: Upstream | undefined;
        readonly slot: string | undefined;
        readonly timeline: number;
        /** The age of the last message of any kind at the time of the observation; undefined if unknown. */
        readonly lastMessageAgeMs?: number | undefined;
        /** The end of the sender's WAL, as it last reported it. */
        readonly latestEndLsn?: Lsn | undefined;
      }
    | undefined;
  /** The upstream in the active configuration; undefined if primary_conninfo is empty. */
  readonly upstream: Upstream | undefined;
  /** There is a restore_command, so WAL comes from an archive too. */
  readonly hasArchive?: boolean;
  /** `sync_replication_slots` is on (PostgreSQL 17 and later). */
  readonly syncsSlots?: boolean;
  readonly slots: readonly Slot[];
  readonly senders: readonly Sender[];
  readonly serverVersion: number;
  readonly startedAt: string;
  /** Parameters that need a restart to change, if a restart may be pending; undefined if unknown. */
  readonly startup?: readonly StartupParameter[] | undefined;
}

export type SqlStatus = PrimaryStatus | StandbyStatus;

/** Files that PostgreSQL cannot do without were deleted or replaced while it was running. */
export interface LostFiles {
  readonly detail: string;
  /** Other files have taken their place. A server that keeps running then damages them, and can send garbage as WAL. */
  readonly isReplaced: boolean;
  /** Only one database's directory is gone, so the others still work. */
  readonly isOneDatabase?: true;
  /** An essential directory is missing now, so PostgreSQL cannot start. */
  readonly isIncomplete?: true;
}

/** Everything known about the local PostgreSQL. */
export interface LocalPostgres {
  readonly data: DataDirectory;
  /** undefined if no live postmaster uses the data directory. A zombie counts as dead. */
  readonly postmaster: PostmasterId | undefined;
  /** The postmaster runs but does not accept connections yet. */
  readonly starting: boolean;
  /** It accepted connections before, and is now recovering from the crash of one of its processes. */
  readonly recovers?: boolean;
  /** The progress of recovery, or of a job that runs while the server is down. */
  readonly work?: LongWork | undefined;
  /** The command that promotes this standby. Set only while it accepts no connections and has no more WAL to replay. */
  readonly manualPromotion?: string | undefined;
  /** The postmaster exited by itself, as it does after the crash of one of its processes with `restart_after_crash` off. */
  readonly exitedAfterCrash?: boolean;
  /** This standby has replayed WAL that its primary lost on the same timeline. It lasts until the data is replaced. */
  readonly isAheadOfPrimary?: boolean;
  /** It lasts until the running server has its files again, the data is replaced, or another server runs on it. */
  readonly lostFiles?: LostFiles | undefined;
  /** The answer of the current postmaster. It is unknown if none runs, whatever an earlier one reported. */
  readonly sql: Seen<SqlStatus>;
  /** The server's last log lines, if the last start failed. */
  readonly lastError: string | undefined;
  /** An agent recorded maintenance mode in a file next to the data directory. This applies until etcd shows otherwise. */
  readonly pauseNoted: boolean;
  /** The member's name in that file when this agent started. It differs from the current name after a rename. */
  readonly pausedAs?: string | undefined;
  /** Why the running server refuses the agent's superuser login, and how to fix it. */
  readonly loginRefused: string | undefined;
  readonly health: LocalHealth;
  readonly fitness?: LocalFitness;
  /** Logical slots that were unusable at the last attempt to advance them, with the reason. They must be copied again. */
  readonly brokenSlots?: Readonly<Record<string, string>>;
  /** A standby's logical slots whose oldest WAL segment is not in pg_wal, or has not been looked for yet. */
  readonly slotsWithoutWal?: readonly string[];
  /** The last reason in the server's log for why it does not replicate or start. */
  readonly trouble?: ServerTrouble | undefined;
}

/** Why a major upgrade keeps the agent away from the data directory. `kept`: it is the way back to the old version. */
export type UpgradeHold = 'upgrading' | 'kept';
