// Reads and writes the operation records of one cluster in etcd.
import type { Keys } from '../../core/layout/keys.ts';
import type { RecordChange } from '../../core/operations/admission.ts';
import {
  decodeOperations,
  operationJson,
  type OperationKeys,
  operationKeys,
  type StoredOperation,
} from '../../core/operations/record.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Compare, LeaseId, Op, Store, Txn } from '../../ports/store.ts';
import { deadlineIn, isOver, pause } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';

/** How long the record of a dead owner still counts as running. */
export const OWNER_TTL_MS = 10_000;

const BUDGET = { budgetMs: 3_000 };
const RETRY_MS = 200;
const CONFLICTS_MAX = 30;
const MARKER = '{"version":1}';

/** etcd did not answer. A write may still take effect. */
export class RecordUnavailable extends Refusal {}

export interface Lease {
  readonly leaseId: LeaseId;
  readonly untilMs: number;
}

export interface Snapshot {
  readonly operations: readonly StoredOperation[];
  /** Makes a write fail if another operation has started since the snapshot. */
  readonly admission: Txn;
}

export class RecordStore {
  readonly clock: Clock;
  readonly #store: Store;
  readonly #cluster: Keys;
  readonly #keys: OperationKeys;

  constructor(store: Store, keys: Keys, clock: Clock) {
    this.clock = clock;
    this.#store = store;
    this.#cluster = keys;
    this.#keys = operationKeys(keys);
  }

  async snapshot(): Promise<Snapshot> {
    const answer = await this.#store.range(this.#cluster.prefix, BUDGET);
    if (answer.kind !== 'ok') throw unavailable('read', answer.why);
    const { admission } = this.#keys;
    const compares = [admission, this.#cluster.restore].map((key) =>
      unchanged(key, answer.keyValues.find((stored) => stored.key === key)?.modRevision ?? 0),
    );
    return {
      operations: decodeOperations(answer.keyValues, this.#cluster),
      admission: { compares, success: [{ kind: 'put', key: admission, value: MARKER }] },
    };
  }

  async read(id: string): Promise<StoredOperation | undefined> {
    const success = [this.#keys.records, this.#keys.owners].map((root): Op => ({ kind: 'read', key: root + id }));
    const outcome = await this.#store.txn({ compares: [], success }, BUDGET);
    if ('why' in outcome) throw unavailable('read', outcome.why);
    return decodeOperations(
      outcome.reads.filter((stored) => stored !== undefined),
      this.#cluster,
    )[0];
  }

  /** One transaction. False if a record or a condition of `more` has changed. */
  async write(changes: readonly RecordChange[], ...more: readonly Txn[]): Promise<boolean> {
    const parts = [...changes.map((change) => this.#txnOf(change)), ...more];
    const txn = { compares: parts.flatMap((it) => it.compares), success: parts.flatMap((it) => it.success) };
    const outcome = await this.#store.txn(txn, BUDGET);
    if ('why' in outcome) throw unavailable('write', outcome.why);
    return outcome.kind === 'done';
  }

  /** The part of a write that shows the owner to be alive. */
  ownership(id: string, { leaseId }: Lease): Txn {
    return { compares: [], success: [{ kind: 'put', key: this.#keys.owners + id, value: MARKER, leaseId }] };
  }

  /** Renews the lease, or grants a new one if there is none or it has expired. */
  async renew(lease: Lease | undefined, ttlMs = OWNER_TTL_MS): Promise<Lease> {
    let answer = lease && (await this.#store.keepAlive(lease.leaseId, BUDGET));
    if (answer === undefined || answer.kind === 'gone') answer = await this.#store.grantLease(ttlMs, BUDGET);
    if (answer.kind !== 'alive') throw unavailable('write', answer.kind === 'gone' ? 'the lease expired' : answer.why);
    return { leaseId: answer.leaseId, untilMs: answer.sentAtMs + answer.ttlMs };
  }

  /** If etcd does not answer, the lease expires by itself. */
  async revoke({ leaseId }: Lease): Promise<void> {
    await this.#store.revokeLease(leaseId, BUDGET);
  }

  /**
   * Repeats `attempt` while it returns false for a conflict, and for `patienceMs` while etcd does not answer. It must recognize its
   * own earlier write, whose outcome may have been unknown.
   */
  async retry(patienceMs: number, attempt: () => Promise<boolean>): Promise<void> {
    const deadline = deadlineIn(this.clock, patienceMs);
    for (let conflicts = 0; conflicts < CONFLICTS_MAX;) {
      try {
        if (await attempt()) return;
        conflicts += 1;
      } catch (error) {
        if (!(error instanceof RecordUnavailable) || isOver(deadline)) throw error;
        await pause(RETRY_MS, deadline);
      }
    }
    throw unavailable('write', 'other operations kept changing them');
  }

  #txnOf({ id, revision, record }: RecordChange): Txn {
    const key = this.#keys.records + id;
    const write: Op =
      record === undefined ? { kind: 'delete', key } : { kind: 'put', key, value: operationJson(record) };
    const release: readonly Op[] = record?.state === 'running' ? [] : [{ kind: 'delete', key: this.#keys.owners + id }];
    return { compares: [unchanged(key, revision)], success: [write, ...release] };
  }
}

function unchanged(key: string, revision: number): Compare {
  return { target: 'mod', key, revision };
}

function unavailable(action: string, detail: string): RecordUnavailable {
  return new RecordUnavailable(HOST_ERRORS.etcdUnreachable({ action, key: 'the operation records', detail }));
}
