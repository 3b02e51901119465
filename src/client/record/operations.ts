// The long operations of one cluster: start, list, follow and cancel them from any process.
import type { Keys } from '../../core/layout/keys.ts';
import { admit, type Candidate, changeOf, whyNotCancellable } from '../../core/operations/admission.ts';
import { currentRecord, type OperationRecord, type StoredOperation } from '../../core/operations/record.ts';
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { OperationConflict, type OperationRequest, type StartedOperation, type Work } from './operation.ts';
import { type Origin, Owner } from './owner.ts';
import { RecordStore } from './record-store.ts';

const POLL_MS = 400;
const PATIENCE_MS = { change: 5_000, follow: 60_000 };

/** Every method throws Refusal if it needs etcd and gets no answer. */
export class Operations {
  readonly #store: RecordStore;
  readonly #origin: Origin;

  constructor(store: Store, keys: Keys, clock: Clock, origin: Origin) {
    this.#store = new RecordStore(store, keys, clock);
    this.#origin = origin;
  }

  /** Takes a record and runs `work` in the background. Throws OperationConflict if another operation is in the way. */
  start<Result>(request: OperationRequest, work: Work<Result>): Promise<StartedOperation<Result>> {
    return new Owner(this.#store, this.#origin, request).start(work);
  }

  /** Like `start`, but returns what `work` returns, and throws what it throws. */
  async run<Result>(request: OperationRequest, work: Work<Result>): Promise<Result> {
    return (await this.start(request, work)).result;
  }

  /** For a plan: throws the OperationConflict that `start` would throw now. */
  async check(candidate: Candidate): Promise<void> {
    const { operations } = await this.#store.snapshot();
    const nowMs = Date.parse(this.#store.clock.wallAt());
    const [blocker] = admit({ parent: this.#origin.parent, ...candidate }, operations, nowMs).blockers;
    if (blocker !== undefined) throw new OperationConflict(candidate.kind, blocker);
  }

  /** Newest first. */
  async list(): Promise<readonly OperationRecord[]> {
    return (await this.#store.snapshot()).operations.map(currentRecord);
  }

  /** Reports the record until the operation is no longer running, and returns the last one. */
  async follow(id: string, onRecord: (record: OperationRecord) => void): Promise<OperationRecord> {
    let record = currentRecord(await this.#find(id));
    const refresh = async (): Promise<boolean> => {
      record = currentRecord(await this.#find(id));
      return true;
    };
    for (;;) {
      onRecord(record);
      if (record.state !== 'running') return record;
      await pause(POLL_MS, deadlineIn(this.#store.clock, POLL_MS));
      await this.#store.retry(PATIENCE_MS.follow, refresh);
    }
  }

  /** Asks the owner to stop. It does so within a second, or before its next destructive step. */
  cancel(id: string, by = this.#origin.requestedBy): Promise<void> {
    return this.#change(id, (record) => {
      if (record.cancelled_by !== undefined && record.recovery === undefined) return undefined;
      const problem = whyNotCancellable(record);
      if (problem !== undefined) throw new Refusal(problem);
      return { ...record, cancelled_by: by };
    });
  }

  /** Makes an operation that has stopped halfway exclude nothing. It undoes none of its work. */
  abandon(id: string): Promise<void> {
    return this.#change(id, (record) => {
      if (record.state === 'running') throw new Refusal(OPERATION_ERRORS.stillRunning({ kind: record.kind, id }));
      return { ...record, recovery: undefined };
    });
  }

  /** For a caller that knows that the owner is dead, so that nobody has to wait for its lease to expire. */
  markInterrupted(id: string): Promise<void> {
    return this.#store.retry(0, async () => {
      const stored = await this.#store.read(id);
      if (stored?.record.state !== 'running') return true;
      return this.#store.write([changeOf(stored, currentRecord({ ...stored, hasOwner: false }))]);
    });
  }

  #change(id: string, change: (record: OperationRecord) => OperationRecord | undefined): Promise<void> {
    return this.#store.retry(PATIENCE_MS.change, async () => {
      const stored = await this.#find(id);
      const record = change(currentRecord(stored));
      return record === undefined || this.#store.write([changeOf(stored, record)]);
    });
  }

  async #find(id: string): Promise<StoredOperation> {
    const stored =
      (await this.#store.read(id)) ?? (await this.#store.snapshot()).operations.find(({ record }) => record.id === id);
    if (stored === undefined) throw new Refusal(OPERATION_ERRORS.notFound({ id }));
    return stored;
  }
}
