import type { AloneReason } from './alone.ts';
import type { CallbackCall } from './callback.ts';
import type { ClusterEvent } from './event.ts';
import type {
  FailoverRequest,
  FailsafeMembers,
  HistoryEntry,
  MemberData,
  SyncState,
  Vote,
  WalEvidence,
} from './cluster.ts';
import type { BeatState, LeaderToWatch } from './leader-signs.ts';
import type { Job, ServerSettings } from './job.ts';
import type { PostmasterId, Upstream } from './local-postgres.ts';
import type { LogicalSlotWork } from './logical-slot.ts';
import type { Lsn, WalPosition } from './lsn.ts';
import type { Memory } from './memory.ts';
import type { RuleId } from './rule.ts';
import type { Situation } from './situation.ts';
import type { Problem } from '../../errors/problem.ts';
import type { SlotRecord } from './slot-record.ts';

/**
 * Acquires the leader key, which must be absent or belong to the term that is being revoked. One transaction compares everything
 * the decision is based on: the term record, /sync, /config, /failover, /initialize and every counted vote.
 */
export interface TakeOver {
  /** The term of the existing leader key, which this takeover ends; undefined if there is no key. */
  readonly revokes?: number | undefined;
  readonly termRevision: number;
  readonly syncRevision: number;
  readonly configRevision: number;
  readonly failoverRevision: number;
  readonly initializeRevision: number;
  /** The revision of `kornak/last`, which was used to judge this member's lag. */
  readonly lastRevision: number;
  readonly votes: readonly Vote[];
  /** Written to /sync in the same transaction; undefined leaves /sync unchanged. */
  readonly sync: SyncState | undefined;
  /** Writes the permission to acknowledge commits alone, or deletes it (`ends`). Undefined leaves that key unchanged. */
  readonly alone?: AloneReason | 'ends' | undefined;
  /** The timeline number claimed for this term. It is higher than any used or claimed before. */
  readonly timeline: number;
  /** The lease to request. The term record stores it together with what etcd granted. */
  readonly leaderTtlMs: number;
  /** Stored in the term record, so that other members can explain why they were not elected. */
  readonly from: WalPosition | undefined;
  readonly priority: number;
  readonly wal?: WalEvidence | undefined;
  /** Continues this member's own term, whose key expired in failsafe mode or is being moved. PostgreSQL keeps serving. */
  readonly goesOn?: true;
  /** The previous leader's maintenance marker as observed; revision 0 if there is none. */
  readonly lastLeaderMark: { readonly name: string; readonly revision: number } | undefined;
  /** This member's maintenance marker already exists, so the guard is not armed. */
  readonly unguarded: boolean;
}

/** The leader's request for failsafe grants, which let it continue while etcd is unreachable. */
export interface FailsafeCall {
  /** All of them must agree. */
  readonly members: readonly FailsafePeer[];
  /** The length of a grant, from its receipt. The lease deadline is counted from this. */
  readonly grantMs: number;
  /** A longer grant to request, so that an armed watchdog can be fed. Defaults to `grantMs`. */
  readonly watchdogGrantMs?: number;
  readonly connUrl: string;
  readonly apiUrl: string;
  readonly slots: Readonly<Record<string, Lsn>>;
  /** The leader key may be re-created if etcd has expired it. */
  readonly mayLeadAgain: boolean;
  /** It may also be re-created outside failsafe mode, if etcd expires the lease early. */
  readonly mayOutliveLease: boolean;
  /** The primary has a fault for which it would hand over if it could reach etcd. */
  readonly isUnfit?: true;
}

export interface FailsafePeer {
  readonly name: string;
  readonly apiUrl: string;
}

/** How to answer a request for a failsafe grant. `status` and `why` form the HTTP response. */
export type GrantVerdict =
  | {
      readonly kind: 'give';
      /** Used if the request has no length. */
      readonly grantMs: number;
      /** An election is possible, so a leader that reports a fault gets no grant. */
      readonly refusesUnfit?: true;
    }
  | { readonly kind: 'refuse'; readonly status: 500 | 502 | 503; readonly why: string };

/** One fully specified action. Executing it requires no further decisions. */
export type Step =
  /** Creates an empty /initialize, and `kornak/bootstrap` with this member's name, if neither /initialize nor a leader exists. */
  | {
      readonly kind: 'raceInitialize';
      /** The revision of an /initialize to replace. The keys that describe the former data are deleted. */
      readonly replaces?: number;
    }
  /** Writes the system identifier and deletes `kornak/bootstrap`. */
  | { readonly kind: 'setInitialize'; readonly systemId: string; readonly revision: number }
  /** Deletes our own empty /initialize, and `kornak/bootstrap`, after a failed bootstrap. */
  | { readonly kind: 'cancelInitialize'; readonly revision: number }
  | { readonly kind: 'writeConfig'; readonly value: Readonly<Record<string, unknown>>; readonly revision: number }
  | { readonly kind: 'takeKey'; readonly takeOver: TakeOver }
  /** Moves this member's leader key to a lease of a different length, which starts a new term. */
  | { readonly kind: 'moveKey'; readonly takeOver: TakeOver }
  /** Takes over the lease that the local guard enforces, for a leader key with this member's name. */
  | {
      readonly kind: 'adoptKey';
      readonly term: number;
      readonly leaseId: string;
      readonly deadlineMs: number;
      /** The lease is never counted as longer than this, whatever a renewal reports. */
      readonly ttlMs: number;
      /** As in `TakeOver`. */
      readonly unguarded: boolean;
    }
  /**
   * Requires PostgreSQL to be down or a standby. Publishes that state as `member` and deletes the leader key, in one transaction
   * that compares the term. Then revokes the lease, and the lease keeper holds nothing.
   */
  | {
      readonly kind: 'releaseKey';
      readonly term: number;
      readonly optime: Lsn | undefined;
      /** Only a WAL switch lies between this position and `optime`, so it is published instead. */
      readonly switchLsn?: Lsn | undefined;
      /** Set after a clean shutdown, whose position is `optime`. */
      readonly timeline: number | undefined;
      readonly member: MemberData;
    }
  /** Writes this member's maintenance marker, if the term record and /config are unchanged. */
  | {
      readonly kind: 'markUnguarded';
      readonly systemId: string;
      readonly termRevision: number;
      readonly configRevision: number;
    }
  /** Requires the maintenance marker. Disarms the guard; a lease that is held is still renewed. */
  | { readonly kind: 'standDown' }
  /** Renews the term's lease and arms the guard with the new deadline. */
  | { readonly kind: 'armGuard'; readonly term: number }
  /** Deletes the maintenance marker. Requires an armed guard, or a PostgreSQL that accepts no writes. */
  | {
      readonly kind: 'clearUnguarded';
      readonly name: string;
      readonly revision: number;
      readonly configRevision: number;
    }
  /** Writes or removes the record of maintenance mode next to the data directory, for an agent that starts without etcd. */
  | { readonly kind: 'notePause'; readonly paused: boolean }
  | { readonly kind: 'resumeReplay' }
  | ({ readonly kind: 'putVote' } & Pick<Vote, 'term' | 'position' | 'readiness'>)
  /** Succeeds only when the deletion is confirmed. Compares the leader key with `term`, the term of the leader to follow. */
  | { readonly kind: 'withdrawVote'; readonly term: number }
  /** Compares the leader key and the revision of /sync that was read. */
  | {
      readonly kind: 'writeSync';
      /** The holder of the leader key, if it is not this member. */
      readonly leader?: string;
      readonly term: number;
      readonly value: SyncState;
      /** Also deletes the permission to acknowledge commits alone. */
      readonly endsAlone?: true;
      readonly revision: number;
    }
  | { readonly kind: 'deleteSync'; readonly term: number; readonly revision: number }
  /** Compares the leader key with `term`, and the revision that was read. An undefined value deletes the key. */
  | {
      readonly kind: 'writeFailsafe';
      readonly term: number;
      readonly value: FailsafeMembers | undefined;
      readonly revision: number;
    }
  | { readonly kind: 'writeFailover'; readonly value: FailoverRequest | undefined; readonly revision: number }
  | {
      readonly kind: 'writeStatus';
      readonly term: number;
      readonly timeline: number;
      readonly optime: Lsn;
      readonly confirmed?: WalPosition | undefined;
      readonly slots: Readonly<Record<string, Lsn>>;
      readonly retainSlots: readonly string[];
    }
  | {
      readonly kind: 'writeHistory';
      readonly term: number;
      readonly entries: readonly HistoryEntry[];
      readonly revision: number;
    }
  /** Updates /history from the newest history file, keeping the times and names in existing entries. */
  | { readonly kind: 'refreshHistory'; readonly term: number }
  /** `callback` runs after the server has been signaled to reload. */
  | { readonly kind: 'applySettings'; readonly settings: ServerSettings; readonly callback?: CallbackCall }
  | { readonly kind: 'writeSlotRecord'; readonly term: number; readonly value: SlotRecord; readonly revision: number }
  /** A physical slot that keeps WAL from now on. */
  | { readonly kind: 'createSlot'; readonly name: string }
  | { readonly kind: 'dropSlot'; readonly name: string; readonly endsConsumer?: boolean }
  /** Advances physical slots, which releases the WAL before `to`. */
  | { readonly kind: 'advanceSlots'; readonly to: Readonly<Record<string, Lsn>> }
  /** Creates and advances logical slots in the background, because that may wait for clients' transactions. */
  | { readonly kind: 'tendLogicalSlots'; readonly work: readonly LogicalSlotWork[] }
  | { readonly kind: 'startJob'; readonly job: Job; readonly deadlineMs: number }
  | { readonly kind: 'cancelJob'; readonly why: string }
  /** Treats the lease as lost before its deadline, which fences PostgreSQL. */
  | { readonly kind: 'abandonLease'; readonly problem: Problem }
  /** Stops the postmaster alone, so that no new connection or cancel request is served until it is resumed. */
  | { readonly kind: 'suspendServer'; readonly postmaster: PostmasterId }
  | { readonly kind: 'resumeServer' }
  /** Cancels any running job and sends SIGKILL to every PostgreSQL process. */
  | { readonly kind: 'fence'; readonly why: string }
  /** Requires PostgreSQL to be down or a standby. Disarms the guard and clears a lost lease (`none` in the next observation). */
  | { readonly kind: 'disarmGuard' }
  /** Succeeds only if the lease outlasts the timeout. */
  | { readonly kind: 'armWatchdog'; readonly timeoutS: number }
  | { readonly kind: 'disarmWatchdog' }
  /** Answers an operator's request, which removes it from the next observation. */
  | { readonly kind: 'answer'; readonly requestId: number; readonly ok: boolean; readonly text: string }
  | { readonly kind: 'exit'; readonly code: number; readonly why: string };

export interface PeerAddress {
  readonly name: string;
  readonly apiUrl: string;
}

export type StepKind = Step['kind'];

/** Whether the lease keeper may keep renewing. */
export type LeaseVerdict =
  /** `failsafe`: the grants to request while etcd is unreachable. `everyMs`: start a renewal at least this often. */
  | { readonly kind: 'renew'; readonly failsafe?: FailsafeCall; readonly everyMs?: number }
  /** `isPlanned`: PostgreSQL was stopped on purpose, so there is nothing to fence or to warn about. */
  | { readonly kind: 'withhold'; readonly why: string; readonly isPlanned?: true };

/** How a standby keeps the archive from delaying a change of leader. */
export interface ArchiveUse {
  /** The stream has just ended in this term, so the standby reconnects before it asks the archive. */
  readonly streamsFirstIn: number | undefined;
  /** The stream has not ended yet, but the leader is stopping for a switchover. */
  readonly isAhead?: true;
  /** The standby may be promoted soon. The archive is asked now for this timeline, and for the WAL at `position`. */
  readonly question: { readonly timeline: number; readonly position: WalPosition | undefined } | undefined;
}

/** The result of one decision. Steps run in order, and the first one that fails ends the list. */
export interface Plan {
  readonly steps: readonly Step[];
  readonly verdict: LeaseVerdict;
  /** The running leader's timeline, above which none belongs to the cluster. Infinity in a standby cluster, whose source decides. */
  readonly leaderTimeline?: number | undefined;
  readonly grant: GrantVerdict;
  /** The state that the heartbeat reports while the lease is being renewed. */
  readonly heartbeat: Exclude<BeatState, 'withheld'>;
  /** This leader is cut off, and its synchronous standbys may have replaced it. */
  readonly mayBeReplaced?: true;
  /** The leader to watch for signs of life; undefined for none. */
  readonly watch: LeaderToWatch | 'as before' | undefined;
  /** The member data to publish, if it differs from the published data. */
  readonly publish: MemberData | undefined;
  /** The user's callbacks to run, in this order, whether or not the steps succeed. */
  readonly callbacks?: readonly CallbackCall[];
  /** The members whose status to request in the background. The answers appear in later observations. */
  readonly probe: readonly PeerAddress[];
  /** The members whose agents to check every few seconds. Those that fail appear in `Observation.silentAgents`. */
  readonly checkAgents?: readonly PeerAddress[];
  /** The members to send POST /wakeup to, in the background and without retries. */
  readonly wakePeers?: readonly PeerAddress[];
  /** Another member's PostgreSQL to inspect in the background; the result appears in later observations. */
  readonly inspect?: Upstream | undefined;
  /** The standby's health checks also count its locks; see `ServerHealth.freeAtLsn`. */
  readonly countsLocks?: true;
  readonly archive?: ArchiveUse | undefined;
  /** Boot-clock time at which to decide again if no event comes first. */
  readonly wakeMs: number;
}

export type DecisionLevel = 'DEBUG' | 'WARNING' | 'ERROR';

export interface Decision {
  readonly plan: Plan;
  readonly memory: Memory;
  readonly rule: RuleId;
  readonly why: string;
  /** The log level of `why`; INFO if absent. */
  readonly level?: DecisionLevel | undefined;
  readonly problem?: Problem | undefined;
  readonly situation: Situation;
  readonly events: readonly ClusterEvent[];
}
