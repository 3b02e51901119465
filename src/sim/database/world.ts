import type { FollowTarget, ServerSettings } from '../../core/model/job.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { Network } from '../network.ts';
import type { Agenda } from '../time/agenda.ts';
import type { Chance } from '../time/chance.ts';
import type { Machine } from '../time/machine.ts';
import type { Process } from '../time/process.ts';
import type { Trace } from '../time/trace.ts';
import type { ClusterFiles, Disk } from './disk.ts';
import type { SyncNames } from './sync-names.ts';
import type { SyncWait } from './sync-wait.ts';
import type { Forest, WalEnd } from './wal.ts';

/** One machine's PostgreSQL: its disk, and the server that works on it now, if any. */
export interface PgHost {
  readonly name: string;
  readonly machine: Machine;
  readonly disk: Disk;
  server: PgServer | undefined;
  /** Backends that have not noticed yet that their postmaster is gone. */
  orphans: PgServer | undefined;
}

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
  readonly replayStalledUntilMs: number;
  readonly startedAtMs: number;
  readonly refusal: string | undefined;
  deafSinceMs: number | undefined;
  isByHand: boolean;
  log(): WalEnd;
  replayed(): WalEnd;
  onChange(changed: (what: string) => void): void;
  commit(bytes: number, acknowledge: (at: WalEnd) => void, refuse: (why: string) => void): void;

  // Control, by the agent, an operator or a fault.
  reload(settings: ServerSettings): void;
  turnTo(follow: FollowTarget | undefined): void;
  endReceiver(why: string): void;
  stallReplay(lengthMs: number): void;
  promote(timeline: number, term: number | undefined): void;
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
  readonly isSenderOpen: boolean;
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

/** Told of everything that the invariants speak about, the moment it happens. */
export interface Witness {
  /** A server has begun to accept writes: promoted under `reign`, or started on the timeline it had. */
  serving(
    host: PgHost,
    how:
      | { readonly kind: 'promoted'; readonly term: number; readonly from: WalEnd }
      | { readonly kind: 'started' | 'byHand' },
  ): void;
  /** Somebody is about to kill it, lest it write. */
  fenced(host: PgHost): void;
  /** A write went into the WAL. */
  accepted(host: PgHost, at: WalEnd): void;
  /** The client is told that it is safe. */
  acknowledged(host: PgHost, at: WalEnd, acceptedAtMs: number): void;
  /** The WAL on a disk is not the former one and more: rewound, cloned, moved aside, or no longer fit for use. */
  replaced(host: PgHost): void;
  /** Right before WAL up to `at` goes from the member's data directory: rewound, or moved aside. */
  givesUp(host: PgHost, at: WalEnd): void;
  /** A server was started on a directory that is neither old nor new. */
  startedTorn(host: PgHost): void;
}

/** How this world's PostgreSQL behaves. Times in milliseconds. */
export interface PgHabits {
  commitMs: number;
  /** Longest crash recovery. */
  recoveryMsMax: number;
  /** Longest replay of a standby that was started again. */
  replayMsMax: number;
  replayLagMs: number;
  checkpointMsMax: number;
  /** Silence after which an end of a replication connection is given up. */
  replicationTimeoutMs: number;
  receiverRetryMs: number;
  /** Longest time until a walsender has read a reload; until then it lets commits go by what it had read before. */
  walsenderReadMsMax: number;
  cloneMsMax: number;
  /** Longest preparation of a promotion, before the last look at the key. */
  promoteMsMax: number;
  jobFailureRate: number;
  /** How long backends go on at most without their postmaster. */
  orphansMsMax: number;
  /** How often a hook of the user's has something to do, and how often it then fails or hangs. */
  hookRate: number;
  hookFailureRate: number;
  /** Interrupted work is noted beside the directory. */
  marksWork: boolean;
  /** Segments that a server removes can be had from an archive. */
  hasArchive: boolean;
}

/** What all servers of one world share. */
export interface PgWorld {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly chance: Chance;
  readonly trace: Trace;
  readonly forest: Forest;
  readonly witness: Witness;
  readonly habits: PgHabits;
  readonly hosts: ReadonlyMap<string, PgHost>;
}
