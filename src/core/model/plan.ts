import type { CallbackCall } from './callback.ts';
import type { ClusterEvent } from './event.ts';
import type { FailoverRequest, FailsafeMembers, HistoryEntry, MemberData, Vote, SyncState } from './cluster.ts';
import type { BeatState, LeaderToWatch } from './leader-signs.ts';
import type { Job, ServerSettings } from './job.ts';
import type { Upstream } from './local-postgres.ts';
import type { LogicalSlotWork } from './logical-slot.ts';
import type { Lsn, WalPosition } from './lsn.ts';
import type { Memory } from './memory.ts';
import type { RuleId } from './rule.ts';
import type { Situation } from './situation.ts';
import type { Problem } from '../../errors/problem.ts';

/**
 * Takes the leader key, which must not exist or be that of the reign that is revoked, in one transaction that compares
 * everything the decision rests on: the reign record, /sync, /config, /failover, /initialize and every pledge counted.
 */
export interface TakeOver {
  /** The reign that the key still shows, and that ends with this; undefined: there is no key. */
  readonly revokes?: number | undefined;
  readonly termRevision: number;
  readonly syncRevision: number;
  readonly configRevision: number;
  readonly failoverRevision: number;
  readonly initializeRevision: number;
  /** Of `kornak/last`: how far behind this member is was judged by it. */
  readonly lastRevision: number;
  readonly votes: readonly Vote[];
  /** Written to /sync with it; undefined: /sync stays as it is. */
  readonly sync: SyncState | undefined;
  /** The timeline number claimed for this reign: above every number used or claimed before. */
  readonly timeline: number;
  /** The lease to request. The term record stores it together with what etcd granted. */
  readonly leaderTtlMs: number;
  /** Written to the reign record, so that others can tell why it was not them. */
  readonly from: WalPosition | undefined;
  readonly priority: number;
  /** It follows a reign of our own, whose key ran out behind promises or is moved: PostgreSQL serves on. */
  readonly goesOn?: true;
  /** The mark of who led last, as it was seen; revision 0: none. */
  readonly lastLeaderMark: { readonly name: string; readonly revision: number } | undefined;
  /** In pause, our mark stands already: the guard is not armed. */
  readonly unguarded: boolean;
}

/** How the leader asks the members in /failsafe to let it go on without the store. */
export interface FailsafeCall {
  /** All of them must agree. */
  readonly members: readonly FailsafePeer[];
  /** The length of a grant, from its receipt. The lease deadline is counted from this. */
  readonly grantMs: number;
  /** A longer grant to ask for, so that an armed watchdog can be fed; absent: `promiseMs`. */
  readonly watchdogGrantMs?: number;
  readonly connUrl: string;
  readonly apiUrl: string;
  readonly slots: Readonly<Record<string, Lsn>>;
  /** The key may be created again when the store turns out to have let it run out. */
  readonly mayLeadAgain: boolean;
  /** Also where no promises carry the lead, and the store ends the lease before its time. */
  readonly mayOutliveLease: boolean;
}

export interface FailsafePeer {
  readonly name: string;
  readonly apiUrl: string;
}

/** What to answer a leader that asks for a promise. `status` and `why` are the answer to HTTP. */
export type GrantVerdict =
  | { readonly kind: 'give'; /** Where the request names no length. */ readonly grantMs: number }
  | { readonly kind: 'refuse'; readonly status: 500 | 502 | 503; readonly why: string };

/** One thing to do, complete: whoever executes it has nothing left to choose. */
export type Step =
  /** Creates an empty /initialize, and with it `kornak/bootstrap` with our name; only where neither /initialize nor a leader exists. */
  | { readonly kind: 'raceInitialize' }
  /** Writes the system identifier and deletes `kornak/bootstrap`. */
  | { readonly kind: 'setInitialize'; readonly systemId: string; readonly revision: number }
  /** Deletes our own empty /initialize, and `kornak/bootstrap`, after a failed bootstrap. */
  | { readonly kind: 'cancelInitialize'; readonly revision: number }
  | { readonly kind: 'writeConfig'; readonly value: Readonly<Record<string, unknown>>; readonly revision: number }
  | { readonly kind: 'takeKey'; readonly takeOver: TakeOver }
  /** Our own key goes to a lease of another length, which is a new reign. */
  | { readonly kind: 'moveKey'; readonly takeOver: TakeOver }
  /** Keeps the lease that this machine's guard names for a key that bears our name. */
  | {
      readonly kind: 'adoptKey';
      readonly term: number;
      readonly leaseId: string;
      readonly deadlineMs: number;
      /** The lease is never counted as longer than this, whatever a renewal reports. */
      readonly ttlMs: number;
      /** As in a take-over. */
      readonly unguarded: boolean;
    }
  /**
   * PostgreSQL is down or a standby: publishes `member` (which says so) and deletes the key in one transaction that compares
   * the reign, then revokes the lease. The lease keeper holds nothing afterwards.
   */
  | {
      readonly kind: 'releaseKey';
      readonly term: number;
      readonly optime: Lsn | undefined;
      /** Of a clean shutdown, whose position `optime` is. */
      readonly timeline: number | undefined;
      readonly member: MemberData;
    }
  /** Writes our own mark, if nobody has led since and /config is as it was read. */
  | {
      readonly kind: 'markUnguarded';
      readonly systemId: string;
      readonly termRevision: number;
      readonly configRevision: number;
    }
  /** Our mark stands: the guard is disarmed, and the lease, if one is held, is renewed without it. */
  | { readonly kind: 'standDown' }
  /** Renews the lease of the reign and arms the guard with the new deadline. */
  | { readonly kind: 'armGuard'; readonly term: number }
  /** The guard is armed, or nothing here accepts writes: our mark goes. */
  | { readonly kind: 'clearUnguarded'; readonly revision: number; readonly configRevision: number }
  /** Leaves a note beside the data directory for an agent that starts while the store is silent, or takes it away. */
  | { readonly kind: 'notePause'; readonly paused: boolean }
  | { readonly kind: 'resumeReplay' }
  | { readonly kind: 'putVote'; readonly term: number; readonly position: WalPosition }
  /** Done only when the deletion is confirmed. Compares the leader key: `reign` is the one that is to be followed. */
  | { readonly kind: 'withdrawVote'; readonly term: number }
  /** Compares the leader key and the revision of /sync that was read. */
  | {
      readonly kind: 'writeSync';
      /** The holder of the leader key, if it is not this member. */
      readonly leader?: string;
      readonly term: number;
      readonly value: SyncState;
      readonly revision: number;
    }
  | { readonly kind: 'deleteSync'; readonly term: number; readonly revision: number }
  /** Compares the leader key (our reign) and the revision read; undefined deletes. */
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
      readonly slots: Readonly<Record<string, Lsn>>;
      readonly retainSlots: readonly string[];
    }
  | {
      readonly kind: 'writeHistory';
      readonly term: number;
      readonly entries: readonly HistoryEntry[];
      readonly revision: number;
    }
  /** Reads the newest history file and writes /history from it, keeping what older entries know. */
  | { readonly kind: 'refreshHistory'; readonly term: number }
  /** `callback`: to be called once the server has been told. */
  | { readonly kind: 'applySettings'; readonly settings: ServerSettings; readonly callback?: CallbackCall }
  /** A physical slot that keeps WAL from now on. */
  | { readonly kind: 'createSlot'; readonly name: string }
  | { readonly kind: 'dropSlot'; readonly name: string }
  /** Physical slots: WAL before `to` is not kept any more. */
  | { readonly kind: 'advanceSlots'; readonly to: Readonly<Record<string, Lsn>> }
  /** Creating and advancing logical slots may wait for clients' transactions: begun, not waited for. */
  | { readonly kind: 'tendLogicalSlots'; readonly work: readonly LogicalSlotWork[] }
  | { readonly kind: 'startJob'; readonly job: Job; readonly deadlineMs: number }
  | { readonly kind: 'cancelJob'; readonly why: string }
  /** Treats the lease as lost before its deadline, which fences PostgreSQL. */
  | { readonly kind: 'abandonLease'; readonly why: string }
  /** SIGKILL of the whole server, now, whatever job runs (it is cancelled). */
  | { readonly kind: 'fence'; readonly why: string }
  /** PostgreSQL is down or a standby: the guard stands down, and a lost lease is forgotten (`none` in the next observation). */
  | { readonly kind: 'disarmGuard' }
  /** Not before the lease lasts longer than the timeout. */
  | { readonly kind: 'armWatchdog'; readonly timeoutS: number }
  | { readonly kind: 'disarmWatchdog' }
  /** Answers a request of an operator; it is gone from the next observation. */
  | { readonly kind: 'answer'; readonly requestId: number; readonly ok: boolean; readonly text: string }
  | { readonly kind: 'exit'; readonly code: number; readonly why: string };

export interface PeerAddress {
  readonly name: string;
  readonly apiUrl: string;
}

export type StepKind = Step['kind'];

/** Whether the lease keeper may go on renewing, and why (not). */
export type LeaseVerdict =
  /** `failsafe`: what else may carry the lead while the store does not answer. `everyMs`: begin a renewal at least that often. */
  | { readonly kind: 'renew'; readonly failsafe?: FailsafeCall; readonly everyMs?: number }
  | { readonly kind: 'withhold'; readonly why: string };

/** What one cycle came to. Steps are done in order; the first that is not done ends the list. */
export interface Plan {
  readonly steps: readonly Step[];
  readonly verdict: LeaseVerdict;
  readonly grant: GrantVerdict;
  /** What the heartbeat says while the lease keeper goes on renewing. */
  readonly heartbeat: Exclude<BeatState, 'withheld'>;
  /** This leader is cut off, and its synchronous standbys may have replaced it. */
  readonly mayBeReplaced?: true;
  /** The leader whose signs of life matter; undefined: nobody's do. */
  readonly watch: LeaderToWatch | 'as before' | undefined;
  /** Member data to publish if they differ from what is published. */
  readonly publish: MemberData | undefined;
  /** The user's callbacks that are due, in this order, whatever becomes of the steps. */
  readonly callbacks?: readonly CallbackCall[];
  /** Members whose status is to be asked for beside everything else; the answers stand in later observations. */
  readonly probe: readonly PeerAddress[];
  /** Another member's PostgreSQL to inspect in the background; the result appears in later observations. */
  readonly inspect?: Upstream | undefined;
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
