/** etcd's current revision, or the revision at which a key was last written. */
export type Revision = number;
export type LeaseId = string;

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** undefined: the key is permanent. */
  readonly leaseId: LeaseId | undefined;
}

/** A transaction's condition on one key. A revision of 0 means that the key does not exist. */
export type Compare =
  | { readonly target: 'create' | 'mod'; readonly key: string; readonly revision: Revision }
  | { readonly target: 'value'; readonly key: string; readonly value: string }
  | { readonly target: 'lease'; readonly key: string; readonly leaseId: LeaseId };

export type Op =
  | { readonly kind: 'put'; readonly key: string; readonly value: string; readonly leaseId?: LeaseId }
  | { readonly kind: 'delete'; readonly key: string }
  | { readonly kind: 'deletePrefix'; readonly prefix: string }
  | { readonly kind: 'read'; readonly key: string };

export interface Txn {
  readonly compares: readonly Compare[];
  readonly success: readonly Op[];
  /** Runs if a comparison fails. Only reads are allowed. */
  readonly failure?: readonly Op[];
}

/**
 * The outcome of a transaction. done: every comparison held and it is committed. refused: a comparison failed and nothing changed.
 * notDone: it was not applied and never will be. unknown: it may have been applied, or may still be. `reads` holds the results of
 * the reads in the branch that ran, in order. `sentAtMs` is the boot-clock time at which the answered request was sent.
 */
export type TxnOutcome =
  | {
      readonly kind: 'done' | 'refused';
      readonly revision: Revision;
      readonly reads: readonly (KeyValue | undefined)[];
      readonly sentAtMs: number;
    }
  | { readonly kind: 'notDone' | 'unknown'; readonly why: string };

/** A timeout or an error. A failed read has changed nothing. */
export interface Unanswered {
  readonly kind: 'unanswered';
  readonly why: string;
}

export interface RangeAnswer {
  readonly kind: 'ok';
  /** The etcd revision of this answer. A watch that starts after it misses no change. */
  readonly revision: Revision;
  readonly keyValues: readonly KeyValue[];
}

export type LeaseAnswer =
  /** `ttlMs` is what etcd granted, which may be more than requested. It counts from `sentAtMs`, never from the response. */
  | { readonly kind: 'alive'; readonly leaseId: LeaseId; readonly ttlMs: number; readonly sentAtMs: number }
  | { readonly kind: 'gone' }
  | Unanswered;

export type LeaseRemaining =
  | { readonly kind: 'alive'; readonly remainingMs: number; readonly grantedMs: number; readonly sentAtMs: number }
  | { readonly kind: 'gone' }
  | Unanswered;

export type WatchEvent =
  | { readonly kind: 'put'; readonly keyValue: KeyValue }
  | { readonly kind: 'delete'; readonly key: string; readonly modRevision: Revision };

export interface WatchSink {
  /** Delivers every change since the requested revision exactly once, in revision order. */
  onEvents(events: readonly WatchEvent[], revision: Revision): void;
  /**
   * The watch has ended and may have missed changes, so the caller must read the range and watch again. Called once, and never
   * after close(). compacted: the requested revision is gone. silent: the endpoint stopped answering. broken: anything else.
   */
  onEnd(reason: 'compacted' | 'silent' | 'broken', why: string): void;
}

export interface Watch {
  close(): void;
}

/** Every call returns within `budgetMs`, using as many endpoints and tries as fit. */
export interface Budget {
  readonly budgetMs: number;
}

/** A linearizable key-value store with revisions, leases and watches, like etcd v3. */
export interface Store {
  /** All keys that start with `prefix`, linearizable. */
  range(prefix: string, budget: Budget): Promise<RangeAnswer | Unanswered>;
  txn(txn: Txn, budget: Budget): Promise<TxnOutcome>;
  grantLease(ttlMs: number, budget: Budget): Promise<LeaseAnswer>;
  /** Proves nothing about the keys on the lease, and a partitioned etcd leader may still answer it. */
  keepAlive(leaseId: LeaseId, budget: Budget): Promise<LeaseAnswer>;
  /** Deletes the lease and all keys on it. `done` also when it was gone already. */
  revokeLease(leaseId: LeaseId, budget: Budget): Promise<{ readonly kind: 'done' } | Unanswered>;
  leaseRemaining(leaseId: LeaseId, budget: Budget): Promise<LeaseRemaining>;
  /** Streams changes of keys below `prefix` with revisions greater than `afterRevision`. */
  watch(prefix: string, afterRevision: Revision, sink: WatchSink): Watch;
}
