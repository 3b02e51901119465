import type { Compare, KeyValue, LeaseId, Op, Store, TxnOutcome } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import type { Mirror } from './mirror.ts';

export type Write = Extract<Op, { kind: 'put' | 'delete' }>;

/** Conditional writes. The mirror is updated from etcd's response before the caller continues. */
export class Transactor {
  private readonly store: Store;
  private readonly mirror: Mirror;
  private endWait: (() => void) | undefined;

  constructor(store: Store, mirror: Mirror) {
    this.store = store;
    this.mirror = mirror;
  }

  /** A refused transaction reads the compared keys, so that the next decision uses their current values. */
  async commit(
    compares: readonly Compare[],
    writes: readonly Write[],
    budgetMs: number = BUDGETS.write,
  ): Promise<TxnOutcome> {
    const compared = [...new Set(compares.map(({ key }) => key))];
    const failure = compared.map((key) => ({ kind: 'read', key }) as const);
    const outcome = await this.store.txn({ compares, success: writes, failure }, { budgetMs });
    if (outcome.kind === 'done') for (const write of writes) this.learnWrite(write, outcome.revision);
    if (outcome.kind === 'refused')
      for (const [index, key] of compared.entries()) this.mirror.learn(key, outcome.reads[index], outcome.revision);
    return outcome;
  }

  /** Like `commit`, for the routine writes of the HA loop, which makes one at a time. `interrupt` ends the wait as a timeout would. */
  commitRoutine(compares: readonly Compare[], writes: readonly Write[]): Promise<TxnOutcome> {
    return new Promise((resolve, reject) => {
      this.endWait = () => resolve({ kind: 'unknown', why: 'etcd has stopped answering' });
      this.commit(compares, writes).then(resolve, reject);
    });
  }

  /** A leader that may be cut off must decide again at once. */
  interrupt(): void {
    this.endWait?.();
  }

  /** A linearizable read. Returns undefined if etcd does not answer. */
  async read(keys: readonly string[], budgetMs: number): Promise<readonly (KeyValue | undefined)[] | undefined> {
    const success = keys.map((key) => ({ kind: 'read', key }) as const);
    const outcome = await this.store.txn({ compares: [], success }, { budgetMs });
    if (outcome.kind !== 'done') return undefined;
    for (const [index, key] of keys.entries()) this.mirror.learn(key, outcome.reads[index], outcome.revision);
    return outcome.reads;
  }

  private learnWrite(write: Write, revision: number): void {
    const { key } = write;
    this.mirror.learn(key, write.kind === 'put' ? this.written(write, revision) : undefined, revision);
  }

  private written(write: Extract<Write, { kind: 'put' }>, revision: number): KeyValue {
    const leaseId: LeaseId | undefined = write.leaseId;
    const createRevision = this.mirror.get(write.key)?.createRevision ?? revision;
    return { key: write.key, value: write.value, createRevision, modRevision: revision, leaseId };
  }
}
