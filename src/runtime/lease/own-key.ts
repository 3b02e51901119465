import type { LeaseId, Store, TxnOutcome } from '../../ports/store.ts';

/** The expected state of the leader key while this member holds it. */
export interface OwnKey {
  readonly key: string;
  readonly name: string;
  readonly leaseId: LeaseId;
  readonly term: number;
}

/** Includes a read, because a partitioned etcd member answers a compare-only transaction from its local state. */
export function readOwnKey(
  store: Store,
  { key, name, leaseId, term }: OwnKey,
  budgetMs: number,
  alsoRead: readonly string[] = [],
): Promise<TxnOutcome> {
  const read = [key, ...alsoRead].map((each) => ({ kind: 'read', key: each }) as const);
  const compares = [
    { target: 'value', key, value: name },
    { target: 'lease', key, leaseId },
    { target: 'mod', key, revision: term },
  ] as const;
  return store.txn({ compares, success: read, failure: read }, { budgetMs });
}

export function isOwnKey(outcome: TxnOutcome, { name, leaseId, term }: OwnKey): boolean {
  if (outcome.kind !== 'done') return false;
  const found = outcome.reads[0];
  return found?.value === name && found.leaseId === leaseId && found.modRevision === term;
}
