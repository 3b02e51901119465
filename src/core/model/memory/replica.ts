import type { Member } from '../cluster.ts';
import type { Lsn } from '../lsn.ts';

/** Streaming from the leader or, in a standby cluster, from the remote cluster. */
export interface ReplicaMemory {
  /** The upstream with which this agent last started the standby; undefined: none, or an earlier agent started it. */
  readonly startedFollowing: string | undefined;
  /** The term in which the standby could not finish starting without its leader's WAL. */
  readonly stuckStartTerm: number | undefined;
  /** Another member's key as last seen while it held the leader lock. */
  readonly leaderSeen: { readonly term: number; readonly member: Member } | undefined;
  /** This agent stopped the WAL receiver, and the configuration files have named no upstream since. */
  readonly isCutOff: boolean;
  /** This agent has seen its standby stream, which proves that a leader was alive. */
  readonly hasStreamed: boolean;
  /** The received position and when it last moved. Shows that the leader still writes. */
  readonly received: { readonly lsn: Lsn; readonly movedMs: number } | undefined;
  /** The received and replayed positions, and when either last moved. */
  readonly progress: { readonly receivedLsn: Lsn; readonly replayedLsn: Lsn; readonly atMs: number } | undefined;
  /** Since when this standby has not been streaming although the leader is serving. */
  readonly notStreamingSinceMs: number | undefined;
  /** Since when a WAL receiver has existed without a connection. */
  readonly connectingSinceMs: number | undefined;
  /** When this standby was last made to reconnect. */
  readonly nudgedMs: number;
  /** Standby leader: the remote cluster could not be asked where the timelines diverge. */
  readonly remoteUnasked: boolean;
  /** The address in the remote cluster that this server was last configured to follow. */
  readonly remoteGiven: string | undefined;
  /** When the current lease was last held as a standby leader; undefined: never. */
  readonly standbyLedMs: number | undefined;
}

export const INITIAL_REPLICA_MEMORY: ReplicaMemory = {
  startedFollowing: undefined,
  stuckStartTerm: undefined,
  leaderSeen: undefined,
  isCutOff: false,
  hasStreamed: false,
  received: undefined,
  progress: undefined,
  notStreamingSinceMs: undefined,
  connectingSinceMs: undefined,
  nudgedMs: 0,
  remoteUnasked: false,
  remoteGiven: undefined,
  standbyLedMs: undefined,
};
