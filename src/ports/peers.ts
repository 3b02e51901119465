import type { Lsn } from '../core/model/lsn.ts';
import type { Beat, PostgresSign } from '../core/model/leader-signs.ts';
import type { Upstream } from '../core/model/local-postgres.ts';
import type { PeerAnswer } from '../core/model/observation.ts';

/** Requests a failsafe grant from a member. All fields except `own` are Patroni's. */
export interface GrantRequest {
  readonly name: string;
  readonly connUrl: string | undefined;
  readonly apiUrl: string | undefined;
  readonly slots: Readonly<Record<string, Lsn>>;
  /** undefined in a request from a Patroni leader. */
  readonly own: OwnGrantRequest | undefined;
}

export interface OwnGrantRequest {
  readonly scope: string;
  /** The intended recipient, because an address may now belong to another member. */
  readonly to: string;
  readonly grantMs: number;
  readonly term: number;
  /** Increases with each request in a term. */
  readonly number: number;
  readonly isUnfit?: true;
}

/** Cancels the grants requested in a term, up to a request number. */
export interface ForgetRequest {
  readonly name: string;
  readonly scope: string;
  readonly to: string;
  readonly term: number;
  readonly upTo: number;
}

/** `reachedLsn` is the WAL position of the member that gives the grant. */
export type GrantAnswer =
  | { readonly kind: 'accepted'; readonly reachedLsn?: Lsn | undefined }
  | { readonly kind: 'refused'; readonly why: string };

/** Receives a heartbeat stream. Nothing is called after `onEnd`, or after the stream is closed. */
export interface BeatSink {
  onBeat(beat: Beat): void;
  /**
   * The stream ended or could not be opened. refused: the other host refused, reset or closed the connection. silent: anything
   * else, such as a timeout, no route, or a response that is not a heartbeat.
   */
  onEnd(how: 'refused' | 'silent', why: string): void;
}

/** Requests to the other members. */
export interface Peers {
  /** The status of the member at `apiUrl`, or the reason why it was not available within `budgetMs`. */
  probe(apiUrl: string, budgetMs: number): Promise<PeerAnswer>;
  /** Sends POST /failsafe to the member at `apiUrl`. A timeout counts as refused. */
  askFailsafe(apiUrl: string, request: GrantRequest, budgetMs: number): Promise<GrantAnswer>;
  /** Sends DELETE /failsafe, which Patroni does not support. Delivery is optional, because a grant expires by itself. */
  forgetFailsafe(apiUrl: string, request: ForgetRequest, budgetMs: number): Promise<void>;
  /** Sends POST /wakeup. Delivery is optional, because the member also finds the new leader in etcd. Never rejects. */
  wake(apiUrl: string, budgetMs: number): Promise<void>;
  /**
   * Listens to the heartbeat of the member at `apiUrl`, which must start within `budgetMs`. Invalid lines are skipped, and a stream
   * that is not a heartbeat is ended. Never throws.
   */
  heartbeat(apiUrl: string, sink: BeatSink, budgetMs: number): { close(): void };
  /**
   * Checks whether PostgreSQL answers at that address, without logging in. A server with TLS logs an incomplete handshake. Never
   * throws.
   */
  probePostgres(where: Upstream, budgetMs: number): Promise<PostgresSign>;
}
