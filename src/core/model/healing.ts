import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { Lsn } from './lsn.ts';

/** The methods of repairing a replica, from the cheapest to the most expensive. */
export type RepairStage = 'stream' | 'archive' | 'rewind' | 'clone';

/** The repair in progress on a member that is not replicating. */
export interface Healing {
  readonly rung: RepairStage;
  /** Tries of this method, including the current one. */
  readonly tries: number;
  /** One sentence for the operator, including the fix if it needs manual action. */
  readonly why: string;
  readonly sinceMs: number;
}

const NO_SPACE = ['noSpaceBeside', 'noSpaceBesideDiverged', 'noSpaceToClone', 'cloneFillsDisk'] as const;

/** Whether a repair waits for disk space. Members publish only a text, which then contains the error code. */
export function lacksSpace(why: string | undefined): boolean {
  return why !== undefined && NO_SPACE.some((name) => why.includes(POSTGRES_ERRORS[name].code));
}

/** Why the server does not replicate or start, according to its own log. */
export type ServerTroubleKind =
  /** The upstream has removed WAL that this server still needs. */
  | 'walRemoved'
  /** Replay cannot read WAL that this server has already received. */
  | 'walDamaged'
  /** This server's WAL has diverged from the upstream's. */
  | 'diverged'
  /** This server has more WAL than the upstream on the same timeline. */
  | 'ahead'
  /** The server cannot load its WAL receiver, usually because an update has replaced that library. */
  | 'receiverLibrary'
  | 'credentials'
  | 'slotMissing'
  | 'slotBusy'
  | 'noSpace'
  /** Replay or a login found no room in the lock table. */
  | 'lockTable'
  | 'unreachable'
  | 'foreign'
  /** Recovery is impossible from the data directory in its current state. */
  | 'broken'
  /** A setting prevents the start. */
  | 'settings';

export interface ServerTrouble {
  readonly kind: ServerTroubleKind;
  /** The server's log line, without its prefix. */
  readonly text: string;
}

/** Why the data directory can no longer be used for replication and must be cloned again. */
export interface Reclone {
  /** refused: the leader's server reports that this member's WAL does not match its own. */
  readonly cause: 'walRemoved' | 'broken' | 'refused' | 'reinitialize';
  readonly why: string;
  /** Clone from the leader, even if another member offers itself as a source. */
  readonly fromLeader: boolean;
  /** The operator has asked to delete the old data. */
  readonly removesData?: true;
  /** It is withdrawn if the files come back before the data is set aside. */
  readonly isForLostFiles?: true;
}

/** A cascading replica temporarily streams from the leader, because its upstream has removed WAL that it needs. */
export interface Detour {
  /** The detour is tried again in a new term. */
  readonly term: number;
  /** The leader supplied no WAL. The member has returned to its upstream, and is cloned if that still lacks the WAL. */
  readonly hasFailed: boolean;
}

/** On a leader whose commits need a standby: the standbys that their cascading replicas must not stream from. */
export interface Bypass {
  readonly upstreams: readonly string[];
  /** Since when no standby has confirmed commits. */
  readonly waitingSinceMs: number | undefined;
  /** The primary's position at the last observation. An upstream that reaches it has caught up. */
  readonly flushLsn: Lsn;
}

/** The result of recording the data that is about to be discarded. */
export interface Recorded {
  readonly id: string;
  /** Based on the history file read from the leader's server. */
  readonly verdict: 'none' | 'diverged';
  /** The WAL could not be saved, so the data is not discarded until an operator allows it. */
  readonly isHeld: boolean;
  /** It is held because the leader should have had this WAL. */
  readonly isProtected?: true;
  /** That leader has data checksums and the local pages have none, so they cannot be rewound. */
  readonly lacksChecksums?: true;
  readonly leader: string;
  readonly atMs: number;
}
