import type { CollationContext } from '../../src/core/model/collations.ts';
import type { LocalFitness } from '../../src/core/model/fitness.ts';
import type { FollowTarget } from '../../src/core/model/job.ts';
import type { PostmasterId } from '../../src/core/model/local-postgres.ts';
import type { Network } from '../network.ts';
import type { Agenda } from '../time/agenda.ts';
import type { Chance } from '../time/chance.ts';
import type { Machine } from '../time/machine.ts';
import type { Process } from '../time/process.ts';
import type { Trace } from '../time/trace.ts';
import type { ClusterFiles, Disk } from './disk.ts';
import type { Rejection } from './session-faults.ts';
import type { SyncNames } from './sync-names.ts';
import type { SpreadCheckpoints } from './checkpointer.ts';
import type { PostmasterSuspension } from './suspension.ts';
import type { SyncWait } from './sync-wait.ts';
import type { Forest, WalEnd } from './wal.ts';

/** One machine's PostgreSQL: its disk and the running server, if any. */
export interface PgHost {
  readonly name: string;
  readonly machine: Machine;
  readonly disk: Disk;
  server: PgServer | undefined;
  /** Backends that have not noticed yet that their postmaster is gone. */
  orphans: PgServer | undefined;
  /** Only in a run that changes the collation library. */
  collations?: HostCollations;
}

export interface HostCollations {
  noteCluster(context: CollationContext): void;
  noteStart(): void;
  fitness(): LocalFitness;
}

/** A client's cancel request. It has an effect only while the commit waits for standbys. */
export type CancelWait = () => void;

/** A running PostgreSQL server, as seen by the rest of the simulation. `Server` implements and documents it. */
export interface PgServer {
  readonly host: PgHost;
  readonly world: PgWorld;
  readonly files: ClusterFiles;
  readonly process: Process;
  readonly id: PostmasterId;
  readonly role: 'primary' | 'standby';
  readonly phase: 'starting' | 'up' | 'stopping';
  readonly senders: WalSender[];
  readonly sync: SyncWait;
  readonly follow: FollowTarget | undefined;
  readonly receiver: WalReceiver | undefined;
  readonly replayedAll: boolean;
  readonly catchUpLsn: number | undefined;
  readonly replayStalledUntilMs: number;
  readonly startedAtMs: number;
  readonly refusal: string | undefined;
  unresponsiveSinceMs: number | undefined;
  readonly hungSinceMs: number | undefined;
  readonly suspension: PostmasterSuspension;
  rejection: Rejection | undefined;
  holdsManyLocks: boolean;
  hasLockRoom: boolean;
  isByHand: boolean;
  readonly hasLongRecovery: boolean;
  readonly hasBacklog: boolean;
  /** Its WAL files were replaced at this position, so a standby that streams across it receives garbage. */
  garblesFrom: WalEnd | undefined;
  /** The directory of a database was deleted while it ran as the primary. */
  hasLostDatabase: boolean;
  log(): WalEnd;
  replayed(): WalEnd;
  onChange(changed: (what: string) => void): void;
  shownSyncNames(): string;
  commit(bytes: number, acknowledge: (at: WalEnd) => void, refuse: (why: string) => void): CancelWait;

  // Control, by the agent, an operator or a fault.
  reload(): void;
  endReceiver(why: string): void;
  stallReplay(lengthMs: number): void;
  unblockReplay(): void;
  slowReplay(lengthMs: number): void;
  noteFileChange(): void;
  promote(timeline: number, term: number | undefined, skipsArchive?: boolean): void;
  forceCheckpoint(): number;
  stopFast(ended: (shutdown: WalEnd | undefined) => void): void;
  orphan(): void;
  kill(): void;

  // Events from its replication connections.
  streaming(): void;
  received(snapshot: WalEnd): void;
  receiverEnded(receiver: WalReceiver, why: string): void;
  acknowledgedBy(sender: WalSender): void;
  caughtUp(): void;
  lost(sender: WalSender): void;
}

/** The upstream end of a replication connection. `Connection` implements it. */
export interface WalSender {
  readonly name: string;
  readonly slot: string | undefined;
  readonly state: 'catchup' | 'streaming';
  readonly flushedLsn: number;
  readonly sentLsn: number;
  readonly isSenderOpen: boolean;
  readonly retransmissions: number;
  names: SyncNames | undefined;
  hasRead: boolean;
  pump(): void;
  closeSender(): void;
}

/** The downstream end of a replication connection. `Receiver` implements it. */
export interface WalReceiver {
  readonly server: PgServer;
  readonly target: FollowTarget;
  readonly status: 'connecting' | 'streaming';
  reached(): WalEnd;
  receive(snapshot: WalEnd): void;
  messageAgeMs(): number;
  refusal(): string | undefined;
  end(why: string): void;
}

/** Observes every event that the invariants concern, as it happens. */
export interface Witness {
  /** A server has started to accept writes: promoted in `term`, or started on its existing timeline. */
  serving(
    host: PgHost,
    how:
      | { readonly kind: 'promoted'; readonly term: number; readonly from: WalEnd; readonly skipsArchive: boolean }
      | { readonly kind: 'started' | 'byHand' },
  ): void;
  /** The agent or the guard is about to kill the server to prevent writes. */
  fenced(host: PgHost): void;
  /** A commit was written to the WAL. */
  accepted(host: PgHost, at: WalEnd): void;
  /** A commit is acknowledged to the client. */
  acknowledged(host: PgHost, at: WalEnd, acceptedAtMs: number): void;
  /** A commit is reported as successful because its client canceled the wait for the standbys. */
  acknowledgedByCancel(): void;
  /** The WAL on a disk changed other than by appending: it was rewound, cloned, moved aside or made unusable. */
  replaced(host: PgHost): void;
  /** Called just before the WAL up to `at` is removed by a rewind or moved aside. */
  discardsWal(host: PgHost, at: WalEnd): void;
  /** A server was started on a half-rewound data directory. */
  startedTorn(host: PgHost): void;
  /** A server was started on a directory that its agent knows to have lost files. */
  startedWithoutFiles(host: PgHost): void;
  /** The agent shuts down a server. */
  stops(server: PgServer): void;
  /** A data directory is rewound, or streams from a primary. */
  rejoins(host: PgHost): void;
  /** Diverged WAL is held for an operator, because the leader should have had it. */
  protectsWal(host: PgHost): void;
}

/** How PostgreSQL behaves in this run. Times are in milliseconds. */
export interface PgBehavior {
  commitMs: number;
  /** A WAL receiver asks for WAL from the start of its segment, so an upstream sees no difference within one. */
  segmentBytes: number;
  /** How far the pg_control of a crashed standby is behind its replay. */
  controlLagBytes: number;
  /** Longest crash recovery. */
  recoveryMsMax: number;
  /** A large database: the WAL check and recovery of a crashed primary each take this much longer, and report progress. */
  longRecoveryMs?: number;
  /** Crash recovery also replays the WAL since the checkpoint at this speed. Absent: in no time. */
  recoveryBytesPerMs?: number;
  /** Longest replay after a standby restarts. */
  replayMsMax: number;
  replayLagMs: number;
  checkpointMsMax: number;
  /** undefined: the checkpointer is idle between forced checkpoints. */
  spreadCheckpoints?: SpreadCheckpoints | undefined;
  /** Silence after which either end closes a replication connection. */
  replicationTimeoutMs: number;
  receiverRetryMs: number;
  /** Longest time until a walsender processes a reload. Until then it releases commits by the previous setting. */
  walsenderReadMsMax: number;
  cloneMsMax: number;
  /** Longest preparation of a promotion, before the last check of the leader key. */
  promoteMsMax: number;
  jobFailureRate: number;
  /** Longest time that backends keep running without their postmaster. */
  orphansMsMax: number;
  /** How often a user's hook takes time to run, and how often it then fails or hangs. */
  hookRate: number;
  hookFailureRate: number;
  /** Unfinished jobs leave a marker beside the data directory. */
  marksWork: boolean;
  /** Removed WAL segments can be restored from an archive. */
  hasArchive: boolean;
}

/** The state shared by all servers in a run. */
export interface PgWorld {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly chance: Chance;
  readonly trace: Trace;
  readonly forest: Forest;
  readonly witness: Witness;
  readonly behavior: PgBehavior;
  readonly hosts: ReadonlyMap<string, PgHost>;
}
