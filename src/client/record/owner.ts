// Runs one operation and keeps its record. The owner holds the record for as long as etcd has it as running. An expired lease alone
// does not end that: the owner continues after an outage, unless a conflicting operation has closed the record meanwhile.
import pLimit from 'p-limit';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { TaskProgress } from '../../core/model/task.ts';
import { admit, changeOf, whyNotCancellable } from '../../core/operations/admission.ts';
import { excludedBy } from '../../core/operations/kinds.ts';
import {
  operationJson,
  type OperationRecord,
  operationText,
  type StoredOperation,
} from '../../core/operations/record.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { Problem } from '../../errors/problem.ts';
import type { CancelTimer } from '../../ports/clock.ts';
import { type Deadline, deadlineIn, isOver, pause } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import {
  type Checkpoint,
  OperationConflict,
  type OperationRequest,
  type RunningOperation,
  type StartedOperation,
  type Work,
} from './operation.ts';
import { type Lease, type RecordStore, RecordUnavailable } from './record-store.ts';

const TICK_MS = 1_000;
/** `start` is longer than the timeout of one request, so that a second one is sent. */
const PATIENCE_MS = { start: 3_500, confirm: 30_000, end: 5_000 };
/** etcd keeps every old value until it is compacted, so progress is written less often as the operation gets older. */
const PROGRESS = { shareOfAge: 1 / 60, intervalMaxMs: 10_000 };
/** The time that the work has to stop before its lease expires. */
const STOP_MARGIN_MS = 2_000;
const STORED_TEXT_MAX = 2_000;

/** Where operations run, and the defaults of their requests. */
export interface Origin {
  readonly member: string;
  readonly requestedBy: string;
  readonly parent?: string | undefined;
}

export class Owner implements RunningOperation {
  readonly id: string;
  readonly signal: AbortSignal;
  previous: OperationRecord | undefined;
  readonly #store: RecordStore;
  readonly #request: OperationRequest;
  readonly #abort = new AbortController();
  readonly #ended = new AbortController();
  readonly #startedAtMs: number;
  readonly #queueLimit: Deadline;
  #record: OperationRecord;
  #written: { readonly record: OperationRecord; readonly atMs: number } | undefined;
  #lease: Lease | undefined;
  #cancelStop: CancelTimer | undefined;
  #abortedAs: 'cancelled' | 'interrupted' | undefined;
  /** Without etcd, the point of no return can be passed although a cancellation is stored. */
  #isPastReturn = false;
  readonly #inTurn = pLimit(1);

  constructor(store: RecordStore, origin: Origin, request: OperationRequest) {
    const { kind, detail, data, requestedBy = origin.requestedBy, parent = origin.parent } = request;
    const startedAt = new Date(store.clock.wallAt()).toISOString();
    this.id = `${startedAt.replaceAll(/[-:.]/g, '')}-${Math.random().toString(16).slice(2, 8).padEnd(6, '0')}`;
    this.signal = this.#abort.signal;
    this.#store = store;
    this.#request = { ...request, parent };
    this.#startedAtMs = store.clock.bootMs();
    this.#queueLimit = deadlineIn(store.clock, request.waitMs ?? 0, this.signal);
    this.#record = {
      version: 1,
      id: this.id,
      kind,
      detail,
      member: origin.member,
      requested_by: requestedBy,
      parent,
      state: 'running',
      started_at: startedAt,
      excludes: request.isLocal === true ? [] : excludedBy(kind),
      data,
    };
  }

  /** Resolves once the operation is admitted or queued. */
  async start<Result>(work: Work<Result>): Promise<StartedOperation<Result>> {
    this.#onAbort(this.#request.signal, (reason) => this.#interrupt(reason));
    // One failed request must not bypass exclusion.
    const optionalMs = this.#record.excludes.length > 0 ? PATIENCE_MS.start : 0;
    try {
      await this.#persist(PATIENCE_MS.start, () => this.#tryAdmission(), optionalMs);
    } catch (error) {
      await this.#release();
      throw error;
    }
    const result = this.#run(work);
    // The record reports the failure to callers that do not wait.
    result.catch(() => undefined);
    return { record: () => this.#record, result, cancel: (by) => this.#cancelOrRefuse(by) };
  }

  readonly progress = (progress: TaskProgress): void => {
    if (!this.#ended.signal.aborted && JSON.stringify(progress) !== JSON.stringify(this.#record.progress))
      this.#change({ progress });
  };

  async confirm(checkpoint?: Checkpoint): Promise<void> {
    this.signal.throwIfAborted();
    await this.save(checkpoint);
    this.signal.throwIfAborted();
  }

  async passPointOfNoReturn(checkpoint?: Checkpoint): Promise<void> {
    this.signal.throwIfAborted();
    this.#change({ is_irreversible: true });
    await this.confirm(checkpoint);
    this.#isPastReturn = true;
  }

  async save(checkpoint: Checkpoint = {}): Promise<void> {
    this.#change(checkpoint);
    await this.#persist(PATIENCE_MS.confirm, () => this.#trySync(true));
  }

  async child<Result>(request: OperationRequest, work: Work<Result>): Promise<Result> {
    this.signal.throwIfAborted();
    const { member, requested_by: requestedBy } = this.#record;
    const origin = { member, requestedBy, parent: this.id };
    const child = new Owner(this.#store, origin, { signal: this.#request.signal, ...request });
    child.#onAbort(this.signal, (reason) => {
      if (this.#abortedAs === 'interrupted') child.#interrupt(reason);
      else if (child.#record.is_irreversible !== true) child.#cancel(this.#record.cancelled_by ?? requestedBy);
    });
    return (await child.start(work)).result;
  }

  async #run<Result>(work: Work<Result>): Promise<Result> {
    let result: Result;
    try {
      while (this.#record.is_queued === true) {
        await pause(TICK_MS, deadlineIn(this.#store.clock, TICK_MS, this.signal));
        this.signal.throwIfAborted();
        await this.#persist(PATIENCE_MS.confirm, () => this.#tryAdmission());
      }
      this.signal.throwIfAborted();
      void this.#keepAlive();
      result = await work(this);
    } catch (error) {
      // If a rollback has failed, its error matters more than the cancellation.
      const isHalfUndone = this.#abortedAs === 'cancelled' && this.#record.recovery !== undefined;
      const state = isHalfUndone ? 'failed' : (this.#abortedAs ?? 'failed');
      const cause: unknown = state === 'failed' ? error : this.signal.reason;
      await this.#end({ ...this.#record, state, problem: operationProblem(this.#record.kind, cause) });
      throw cause;
    }
    const { progress: _, ...finished } = this.#record;
    await this.#end({ ...finished, state: 'succeeded', result, recovery: undefined });
    return result;
  }

  async #tryAdmission(): Promise<boolean> {
    const { operations, admission } = await this.#store.snapshot();
    const own = operations.find(({ record }) => record.id === this.id);
    if (own !== undefined) this.#learn(own);
    this.signal.throwIfAborted();
    if (own !== undefined && own.record.is_queued !== true) {
      // An earlier attempt had an unknown outcome, and was applied.
      this.#admitted(own.record);
      return this.#trySync(true);
    }
    const { blockers, previous, changes } = admit(
      this.#request,
      operations.filter((other) => other !== own),
      Date.parse(this.#store.clock.wallAt()),
    );
    const record = this.#queuedBehind(blockers) ?? resumedFrom(previous, this.#record);
    const lease = await this.#renew();
    if (record.is_queued === true && isStoredAs(own, record)) this.#admitted(record);
    else {
      this.previous = previous;
      const all = [{ id: this.id, revision: own?.revision ?? 0, record }, ...changes];
      if (!(await this.#store.write(all, admission, this.#store.ownership(this.id, lease)))) return false;
      this.#admitted(record);
      this.#heldUntil(lease);
    }
    return true;
  }

  /** Undefined if nothing is in the way. Throws if the operation may not wait. */
  #queuedBehind(blockers: readonly OperationRecord[]): OperationRecord | undefined {
    const { kind, waitsFor = () => true } = this.#request;
    const final = blockers.find((it) => it.state !== 'running' || !waitsFor(it) || isOver(this.#queueLimit));
    if (final !== undefined) throw new OperationConflict(kind, final);
    const [first] = blockers;
    return (
      first && { ...this.#record, is_queued: true, progress: { phase: 'queued', waiting_for: operationText(first) } }
    );
  }

  #admitted(record: OperationRecord): void {
    this.#record = record;
    this.#written = { record, atMs: this.#store.clock.bootMs() };
    this.#request.onChange?.(record);
  }

  /** An operation that started without etcd registers as soon as it can, so that it excludes those that come later. */
  async #tryLateAdmission(): Promise<boolean> {
    const { operations, admission } = await this.#store.snapshot();
    const revision = operations.find(({ record }) => record.id === this.id)?.revision ?? 0;
    const record = this.#record;
    const ownership = this.#store.ownership(this.id, await this.#renew());
    if (!(await this.#store.write([{ id: this.id, revision, record }], admission, ownership))) return false;
    this.#written = { record, atMs: this.#store.clock.bootMs() };
    return true;
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#ended;
    for (;;) {
      await pause(TICK_MS, deadlineIn(this.#store.clock, TICK_MS, signal));
      if (signal.aborted) return;
      try {
        await this.#persist(0, () => this.#trySync(this.#isProgressDue()));
      } catch (error) {
        if (!(error instanceof RecordUnavailable)) return this.#interrupt(error);
      }
    }
  }

  #isProgressDue(): boolean {
    const nowMs = this.#store.clock.bootMs();
    const intervalMs = Math.min((nowMs - this.#startedAtMs) * PROGRESS.shareOfAge, PROGRESS.intervalMaxMs);
    return this.#written?.record !== this.#record && nowMs - (this.#written?.atMs ?? 0) >= intervalMs;
  }

  async #trySync(mustWrite: boolean): Promise<boolean> {
    if (this.#written === undefined) return this.#tryLateAdmission();
    const lease = await this.#renew();
    const stored = this.#learn(await this.#store.read(this.id));
    if (mustWrite || !stored.hasOwner) {
      const record = this.#record;
      if (!(await this.#store.write([changeOf(stored, record)], this.#store.ownership(this.id, lease)))) return false;
      this.#written = { record, atMs: this.#store.clock.bootMs() };
    }
    this.#heldUntil(lease);
    return true;
  }

  /** Acts on what others have written to the record. Throws if it is lost. */
  #learn(stored: StoredOperation | undefined): StoredOperation {
    if (stored?.record.state !== 'running') throw this.#lose();
    const by = stored.record.cancelled_by;
    if (by !== undefined && this.#record.cancelled_by === undefined && !this.#isPastReturn) this.#cancel(by);
    return stored;
  }

  async #renew(): Promise<Lease> {
    this.#lease = await this.#store.renew(this.#lease, this.#request.ttlMs);
    return this.#lease;
  }

  #heldUntil({ untilMs }: Lease): void {
    if (this.#request.withoutEtcd !== 'stop' || this.#record.is_queued === true) return;
    const { clock } = this.#store;
    this.#cancelStop?.();
    this.#cancelStop = clock.after(untilMs - STOP_MARGIN_MS - clock.bootMs(), () => this.#lose());
  }

  async #end(outcome: OperationRecord): Promise<void> {
    const record = { ...outcome, ended_at: new Date(this.#store.clock.wallAt()).toISOString() };
    this.#ended.abort();
    try {
      await this.#persist(PATIENCE_MS.end, async () => {
        const stored = this.#lease && (await this.#store.read(this.id));
        return stored?.record.state !== 'running' || this.#store.write([changeOf(stored, abridged(record))]);
      });
    } catch (error) {
      // The caller still gets the real outcome. Other readers see an interrupted operation.
      if (!(error instanceof RecordUnavailable)) throw error;
    }
    await this.#release();
    this.#record = record;
    this.#request.onChange?.(record);
  }

  /** Revoking the lease also makes a write fail that is still in flight. */
  async #release(): Promise<void> {
    this.#ended.abort();
    this.#cancelStop?.();
    if (this.#lease !== undefined) await this.#store.revoke(this.#lease);
  }

  /** Runs one exchange with etcd at a time. An operation that can continue without etcd waits only for `optionalMs`. */
  async #persist(patienceMs: number, attempt: () => Promise<boolean>, optionalMs = 0): Promise<void> {
    if (this.#request.isLocal === true) return;
    const isOptional = this.#request.withoutEtcd === 'continue' && this.#record.is_queued !== true;
    const done = this.#inTurn(() => this.#store.retry(isOptional ? optionalMs : patienceMs, attempt));
    await done.catch((error: unknown) => {
      if (!isOptional || !(error instanceof RecordUnavailable)) throw error;
    });
  }

  #change(change: Partial<OperationRecord>): void {
    this.#record = { ...this.#record, ...change };
    this.#request.onChange?.(this.#record);
  }

  #cancelOrRefuse(by: string): void {
    const problem = whyNotCancellable(this.#record);
    if (problem !== undefined) throw new Refusal(problem);
    this.#cancel(by);
  }

  #cancel(by: string): void {
    this.#change({ cancelled_by: by, is_irreversible: undefined });
    this.#abortedAs ??= 'cancelled';
    this.#abort.abort(new Refusal(HOST_ERRORS.taskCancelled({ kind: this.#record.kind })));
  }

  #lose(): Refusal {
    const error = new Refusal(OPERATION_ERRORS.recordLost({ kind: this.#record.kind }));
    this.#interrupt(error);
    return error;
  }

  #interrupt(reason: unknown): void {
    const { kind, member, recovery = 'run the command again' } = this.#record;
    this.#abortedAs ??= 'interrupted';
    this.#abort.abort(
      reason instanceof KornakError ? reason : new Refusal(OPERATION_ERRORS.ownerLost({ kind, member, recovery })),
    );
  }

  /** Listens until the operation ends. */
  #onAbort(signal: AbortSignal | undefined, listener: (reason: unknown) => void): void {
    if (signal?.aborted === true) return listener(signal.reason);
    const fire = (): void => listener(signal?.reason);
    signal?.addEventListener('abort', fire);
    this.#ended.signal.addEventListener('abort', () => signal?.removeEventListener('abort', fire));
  }
}

function resumedFrom(previous: OperationRecord | undefined, queued: OperationRecord): OperationRecord {
  const { progress: _, is_queued: __, ...record } = queued;
  if (previous === undefined) return record;
  return { ...record, resumes: previous.id, recovery: previous.recovery, data: { ...previous.data, ...record.data } };
}

function isStoredAs(stored: StoredOperation | undefined, { progress }: OperationRecord): boolean {
  return stored?.hasOwner === true && stored.record.progress?.waiting_for === progress?.waiting_for;
}

export function operationProblem(kind: string, error: unknown): Problem {
  if (error instanceof KornakError) return error.problem;
  return OPERATION_ERRORS.unexpected({ kind, detail: reasonOf(error) });
}

function abridged({ result, problem, ...record }: OperationRecord): OperationRecord {
  return {
    ...record,
    ...(operationJson({ result }).length <= STORED_TEXT_MAX && { result }),
    ...(problem && { problem: { ...problem, message: problem.message.slice(0, STORED_TEXT_MAX) } }),
  };
}
