import type { ClusterView } from '../cluster.ts';
import type { UnfitKind } from '../health.ts';
import type { Sender } from '../local-postgres.ts';
import type { Lsn } from '../lsn.ts';
import type { CheckKind, SuccessorCheck } from '../successor-check.ts';

export type RoleSeen = 'primary' | 'replica' | 'none';

/** Why this member gives up leadership by itself, or will not take it. */
export interface Unfit {
  readonly kind: UnfitKind;
  readonly why: string;
  /** The server can still shut down cleanly, so it hands over as in a switchover. */
  readonly canShutDown?: boolean;
  /** Standbys can share the fault, so a leader steps down only for one that has passed this check. */
  readonly check?: CheckKind;
}

/** The network loses the WAL for every standby. */
export interface LinkDoubt {
  /** A member that could take over; undefined unless enough synchronous standbys answer. */
  readonly successor: string | undefined;
  /** Since when they have answered, and the replication connections at that time. */
  readonly sinceMs: number;
  readonly senders: readonly Sender[];
  /** When every connection was seen to have retransmitted again. */
  readonly retriedMs: number | undefined;
}

export interface LinkWatch {
  /** The last other member that this agent saw as the leader. */
  readonly predecessor: string | undefined;
  /** The leader's last view of etcd. A link that loses large packets can end the watch while lease renewals succeed. */
  readonly view: ClusterView | undefined;
  readonly doubt: LinkDoubt | undefined;
}

/** The state and health of the local PostgreSQL server. */
export interface ServerMemory {
  /** The role in which this agent last saw PostgreSQL. Distinguishes a crashed primary from a stopped standby. */
  readonly role: RoleSeen;
  /** Consecutive failed starts. */
  readonly startTries: number;
  /** Since when PostgreSQL has been down, starting or in crash recovery. */
  readonly startingSinceMs: number | undefined;
  /** Since when the postmaster has been gone. */
  readonly goneMs: number | undefined;
  /** Since when every look at the data directory has failed. */
  readonly dataUnreadableMs: number | undefined;
  /** PostgreSQL has accepted this agent's login at least once. */
  readonly wasLetIn: boolean;
  /** Why PostgreSQL refuses the login, if it has never accepted it. */
  readonly loginRefused: string | undefined;
  /** When PostgreSQL last answered. */
  readonly answeredMs: number;
  /** When it was last seen recovering from the crash of one of its processes. */
  readonly recoveringMs: number | undefined;
  /** When the end of the WAL last moved. It moves on a slow disk, but not on a stalled one. */
  readonly walMoved: { readonly flushLsn: Lsn; readonly atMs: number } | undefined;
  /** The server or storage problem that was last reported; '' if there is none. */
  readonly healthReported: string;
  /** Since when PostgreSQL has survived being killed. */
  readonly fencingSinceMs: number | undefined;
  /** Since when the guard has been killing and still sees live processes. */
  readonly guardKillsSinceMs: number | undefined;
  /** Since when child processes have outlived the postmaster. */
  readonly leftoversSinceMs: number | undefined;
  /** The earliest time for another restart of a server that fails every new session. */
  readonly restartAgainMs: number;
  /** The standby is to start with a larger lock table than its primary's. */
  readonly needsLockRoom: boolean;
  /** The last start had that larger table, and failed. The next one goes without it, because the host may lack the memory. */
  readonly hasLockRoomFailed: boolean;
  /** The recent attempts to resume paused replay, and the earliest time for another. */
  readonly replayResumed: { readonly tries: number; readonly againMs: number } | undefined;
  /** The check that this leader asks its successors for. */
  readonly askedCheck: SuccessorCheck | undefined;
  /** The leader's check, and how far this standby must have replayed to pass it. */
  readonly openCheck: (SuccessorCheck & { readonly lsn: Lsn }) | undefined;
  readonly link: LinkWatch;
}

export function initialServerMemory(nowMs: number): ServerMemory {
  return {
    role: 'none',
    startTries: 0,
    startingSinceMs: undefined,
    goneMs: undefined,
    dataUnreadableMs: undefined,
    wasLetIn: false,
    loginRefused: undefined,
    answeredMs: nowMs,
    recoveringMs: undefined,
    walMoved: undefined,
    healthReported: '',
    fencingSinceMs: undefined,
    guardKillsSinceMs: undefined,
    leftoversSinceMs: undefined,
    restartAgainMs: 0,
    needsLockRoom: false,
    hasLockRoomFailed: false,
    replayResumed: undefined,
    askedCheck: undefined,
    openCheck: undefined,
    link: { predecessor: undefined, view: undefined, doubt: undefined },
  };
}
