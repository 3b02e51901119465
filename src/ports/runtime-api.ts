import type { FailoverRequest } from '../core/model/cluster.ts';
import type { DivergenceRecord } from '../core/model/divergence-record.ts';
import type { RemoteState } from '../core/model/inspection.ts';
import type { Upstream } from '../core/model/local-postgres.ts';
import type { Beat } from '../core/model/leader-signs.ts';
import type { Asked, PeerAnswer } from '../core/model/observation.ts';
import type { Snapshot } from '../core/model/snapshot.ts';

import type { ForgetRequest, GrantRequest } from './peers.ts';
import type { GrantGiven } from './grants.ts';
import type { RefusedLogin } from '../core/model/fitness.ts';

/** conflict: not applied, because of a concurrent change. notDone: not applied for another reason. unknown: it may have been applied. */
export type RequestOutcome<T> =
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'absent'; readonly why: string }
  | { readonly kind: 'notDone'; readonly why: string }
  /** The request is invalid, and `why` names the invalid part. */
  | { readonly kind: 'refused'; readonly why: string }
  | { readonly kind: 'unknown'; readonly why: string };

export type JsonObject = Readonly<Record<string, unknown>>;

export interface ReinitializeWish {
  readonly force: boolean;
  readonly fromLeader: boolean;
  readonly removesData?: true;
}

/** The REST API's interface to the HA loop. Every request that changes something passes through it. */
export interface RuntimeApi {
  /** undefined until the first cycle has ended. */
  snapshot(): Snapshot | undefined;
  /**
   * Returns a snapshot observed within the last `maxAgeMs`. If there is none, wakes the loop (once for all callers in that period)
   * and waits up to `budgetMs`, then returns the last snapshot whatever its age. It never shows a dead postmaster as running.
   */
  fresh(maxAgeMs: number, budgetMs: number): Promise<Snapshot | undefined>;
  /** The listener is called after each cycle. Returns a function that unsubscribes. */
  onSnapshot(listener: (snapshot: Snapshot) => void): () => void;
  /** The boot clock, for computing ages. */
  nowMs(): number;
  /** Merges (null deletes, objects merge, anything else replaces) or replaces /config, comparing its revision. */
  changeConfig(change: {
    readonly kind: 'patch' | 'replace';
    readonly value: JsonObject;
  }): Promise<RequestOutcome<JsonObject>>;
  /** Writes /failover if it still has the revision of the snapshot; undefined clears it to `{}`. Wakes the loop. */
  writeFailover(request: FailoverRequest | undefined): Promise<RequestOutcome<null>>;
  /** Starts `bootstrap CLUSTER` on this member; done once accepted, refused with the reason otherwise. Progress is in the snapshots. */
  bootstrap(): Promise<RequestOutcome<string>>;
  /** Clones this member again. Returns done once that has begun, or notDone with the reason. Progress is in the snapshots. */
  reinitialize(how: ReinitializeWish): Promise<RequestOutcome<string>>;
  /** Tries this member's replication and rewind logins on the members that may lead, or on those of them in `servers`. */
  tryLogins(servers?: readonly string[]): Promise<readonly RefusedLogin[]>;
  /** Why this member's data could not be replaced. Changes nothing. */
  reinitializeObstacle(removesData: boolean): Promise<string | undefined>;
  /** Asks a server of a standby cluster's source whether it is a primary. */
  remoteState(address: Upstream): Promise<RemoteState>;
  /** This member's divergence records, oldest first. */
  divergences(): Promise<readonly DivergenceRecord[]>;
  /** Deletes the saved data of a divergence, and allows held data to be discarded. absent: there is no such record. */
  discardDivergence(id: string): Promise<RequestOutcome<DivergenceRecord>>;
  /**
   * Passes a request to the loop and returns the core's answer, or unknown after `budgetMs` (10 s by default). A request that timed
   * out is dropped, unless it is already in progress.
   */
  operate(asked: Asked, budgetMs?: number): Promise<RequestOutcome<string>>;
  /** Reloads the local configuration file. */
  reload(): void;
  probe(apiUrl: string): Promise<PeerAnswer>;
  /** Handles a leader's request for a failsafe grant. It is accepted once the grant is durable. */
  grant(request: GrantRequest): Promise<GrantGiven>;
  /**
   * Calls `listener` with each beat, the first one immediately, and finally with undefined when this member stops being the leader.
   * Returns a function that unsubscribes, or undefined if this member is not the leader.
   */
  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined;
  /** Cancels a failsafe grant, because the leader reaches etcd again. */
  forget(request: ForgetRequest): void;
}
