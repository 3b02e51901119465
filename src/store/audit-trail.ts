// The audit trail of recent requests. It has its own journal, so that requests never displace the events of a failover.
import pLimit from 'p-limit';
import { type Batch, expiredKeys, RETAINED_BYTES, takeBatch } from '../core/layout/journal.ts';
import type { AuditEntry } from '../core/model/audit-entry.ts';
import type { Store } from '../ports/store.ts';

const WAITING_MAX = 100;
const FAILURES_MAX = 4;
const BUDGET = { budgetMs: 2_000 };

/** The features' events use the same writer, with a journal of their own. */
export class AuditTrail<Entry extends { readonly wallAt: string } = AuditEntry> {
  readonly #store: Pick<Store, 'range' | 'txn'>;
  readonly #root: string;
  #waiting: readonly Entry[] = [];
  /** Kept unchanged until etcd confirms it, so that a retry writes the same key. */
  #unconfirmed: Batch | undefined;
  readonly #inTurn = pLimit(1);

  constructor(store: Pick<Store, 'range' | 'txn'>, root: string) {
    this.#store = store;
    this.#root = root;
  }

  /** Best effort, and never rejects. What etcd does not accept now is written with the next entry. */
  add(entry: Entry): Promise<void> {
    this.#waiting = [...this.#waiting, entry].slice(-WAITING_MAX);
    return this.#inTurn(() => this.#write()).catch(() => undefined);
  }

  async #write(): Promise<void> {
    for (let failures = 0; failures < FAILURES_MAX;) {
      const batch = this.#nextBatch();
      if (batch === undefined) return;
      const read = await this.#store.range(this.#root, BUDGET);
      if (read.kind === 'unanswered') return;
      const expired = expiredKeys(this.#root, read.keyValues, batch, RETAINED_BYTES.audit);
      const { kind } = await this.#store.txn(
        {
          compares: [{ target: 'mod', key: batch.key, revision: 0 }],
          success: [{ kind: 'put', ...batch }, ...expired.map((key) => ({ kind: 'delete', key }) as const)],
        },
        BUDGET,
      );
      // Refused means that an earlier attempt with an unknown outcome has written it.
      if (kind === 'done' || kind === 'refused') this.#unconfirmed = undefined;
      else failures += 1;
    }
  }

  #nextBatch(): Batch | undefined {
    if (this.#unconfirmed === undefined) {
      const { batch, rest } = takeBatch(this.#root, this.#waiting);
      this.#unconfirmed = batch;
      this.#waiting = rest;
    }
    return this.#unconfirmed;
  }
}
