// What the code that runs a long operation sees of its record.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { TaskProgress } from '../../core/model/task.ts';
import { type Candidate, conflictProblem } from '../../core/operations/admission.ts';
import type { OperationRecord } from '../../core/operations/record.ts';
import { Refusal } from '../../system/refusal.ts';

export interface OperationRequest extends Candidate {
  readonly requestedBy?: string | undefined;
  readonly detail?: string | undefined;
  /** Merged over the data of the operation that it resumes. */
  readonly data?: JsonRecord | undefined;
  /** Queue for this long behind running operations that are in the way, instead of being refused at once. */
  readonly waitMs?: number | undefined;
  /** Limits the operations to queue behind. */
  readonly waitsFor?: ((blocker: OperationRecord) => boolean) | undefined;
  /**
   * What to do while etcd is unreachable. wait, the default: it cannot start or confirm a step, but the current step continues.
   * stop: also abort before others may take it for dead. continue: start and run regardless, and write the record when possible.
   * If its kind excludes others, it first tries for a few seconds.
   */
  readonly withoutEtcd?: 'wait' | 'stop' | 'continue' | undefined;
  /** How long others wait before they take it for dead. The default is `OWNER_TTL_MS`. */
  readonly ttlMs?: number | undefined;
  /** Only a task of this member. It has no record in etcd, excludes nothing and is never excluded. */
  readonly isLocal?: boolean | undefined;
  /** The process is stopping. Aborts the operation even past its point of no return, and leaves it `interrupted`. */
  readonly signal?: AbortSignal | undefined;
  /** Called after every change of the record. */
  readonly onChange?: ((record: OperationRecord) => void) | undefined;
}

export type Checkpoint = Pick<OperationRecord, 'data' | 'recovery' | 'hold'>;

export interface RunningOperation {
  readonly id: string;
  /** The operation that this one resumes. Its `data` and `recovery` are inherited. */
  readonly previous: OperationRecord | undefined;
  /** Aborted with a `KornakError` if the operation is cancelled, is interrupted or loses its record. */
  readonly signal: AbortSignal;
  /** Cheap. Writes to etcd are limited in rate. */
  readonly progress: (progress: TaskProgress) => void;
  /** Call before each destructive step. Writes the record, and throws if `signal` is aborted or etcd does not answer. */
  confirm(checkpoint?: Checkpoint): Promise<void>;
  /** Like `confirm`, and refuses all later cancellation. Of this and a concurrent cancellation, exactly one succeeds. */
  passPointOfNoReturn(checkpoint?: Checkpoint): Promise<void>;
  /** Like `confirm`, but also works after a cancellation. A rollback uses it, and ends with `{ recovery: undefined }`. */
  save(checkpoint?: Checkpoint): Promise<void>;
  /** Runs a step that has a record of its own. This operation does not exclude it, and cancels it when it is cancelled. */
  child<Result>(request: OperationRequest, work: Work<Result>): Promise<Result>;
}

/** A small result is stored in etcd, so it must hold no secret. */
export type Work<Result = unknown> = (operation: RunningOperation) => Promise<Result>;

export interface StartedOperation<Result = unknown> {
  /** The owner's copy, which is newer than the one in etcd and has the complete result. */
  readonly record: () => OperationRecord;
  /** Settles after the record is closed. It may be ignored. */
  readonly result: Promise<Result>;
  /** Needs no etcd. Throws Refusal past the point of no return. */
  cancel(by: string): void;
}

/** Another operation is in the way. */
export class OperationConflict extends Refusal {
  readonly blocker: OperationRecord;

  constructor(kind: string, blocker: OperationRecord) {
    super(conflictProblem(kind, blocker));
    this.blocker = blocker;
  }
}
