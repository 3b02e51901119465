// Runs one restore, undo or inspection at a time on this member, each under an operation record.
import { OperationConflict, type OperationRequest, type RunningOperation } from '../../client/record/operation.ts';
import { OWNER_TTL_MS } from '../../client/record/record-store.ts';
import { unfinishedRestore } from '../../core/model/restore.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import { resumedBy } from '../../core/operations/kinds.ts';
import type { OperationRecord } from '../../core/operations/record.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { deadlineIn, isOver } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import type { FeatureContext } from '../feature.ts';
import { type Instance, localInstance, QUEUE_MS, readView } from '../copies/instance.ts';
import { assertCanInspect, endInspection, inspect, openInspection } from './inspect.ts';
import { planRestore } from './plan/plan.ts';
import { journalIfReadable, readRecord } from './records.ts';
import { type RestoreRequest, targetText } from './request.ts';
import { awaitCluster } from './run/await-cluster.ts';
import { aborted, resumeRestore, startRestore, unblockOthers, undoKind, undoRestore } from './run/operations.ts';
import type { RestorePlan, RestoreStatus } from './status.ts';
import { whereItFits } from './inspection-place.ts';

type Kind = 'restore' | 'undo' | 'inspect';
type Work = (local: Instance, operation: RunningOperation) => Promise<unknown>;

interface Running {
  readonly kind: Kind;
  readonly task: Promise<TaskRecord>;
  /** Unlike cancelling the operation, this also ends the wait for the replicas after the point of no return. */
  readonly cancel: AbortController;
  readonly ended: Promise<unknown>;
}

export class Restorer {
  readonly #context: FeatureContext<'restore'>;
  #running: Running | undefined;

  constructor(context: FeatureContext<'restore'>) {
    this.#context = context;
  }

  local(): Promise<Instance> {
    return localInstance(this.#context, this.#context.signal);
  }

  async status(): Promise<RestoreStatus> {
    const local = await this.local();
    const view = await readView(local);
    // A refused start is reported to the request that made it.
    const started = await this.#running?.task.catch(() => undefined);
    return {
      unfinished: unfinishedRestore(view) ?? null,
      task: (started && this.#context.operations.task(started.id)) ?? null,
      undo: await undoKind(local, view),
      last: (await readRecord(local, 'last')) ?? null,
      inspection: (await openInspection(local)) ?? null,
    };
  }

  async plan(request: RestoreRequest): Promise<RestorePlan> {
    const local = await this.local();
    if (request.inspect === true) {
      await assertCanInspect(local, request);
      return whereItFits(local, (placed) => planRestore(placed, request));
    }
    const plan = await planRestore(local, request);
    await this.#context.operations.check({ kind: 'restore', resumes: true }).catch((error: unknown) => {
      if (!(error instanceof OperationConflict) || !this.#endsByItself(error.blocker)) throw error;
    });
    return plan;
  }

  start(request: RestoreRequest, requestedBy: string | undefined, canAsk: boolean): Promise<TaskRecord> {
    const about = { requestedBy, detail: `to ${targetText(request.target)}` };
    return request.inspect === true
      ? this.#run('inspect', { ...about, withoutEtcd: 'continue' }, (local, { progress }) =>
          inspect(local, request, progress),
        )
      : this.#run('restore', about, (local, operation) => startRestore(local, request, operation, canAsk));
  }

  /** If the restore is still running, returns its task. */
  resume(requestedBy: string | undefined, canAsk: boolean): Promise<TaskRecord> {
    const work: Work = (local, operation) => resumeRestore(local, operation, canAsk);
    return this.#restoring()?.task ?? this.#run('restore', { requestedBy }, work);
  }

  /** Cancels a running restore first, which rolls it back if it has not replaced the data. */
  async undo(action: NonNullable<RestoreStatus['undo']>, requestedBy: string | undefined): Promise<TaskRecord> {
    const before = await journalIfReadable(await this.local());
    const running = this.#restoring();
    running?.cancel.abort();
    if (running !== undefined) this.#running = undefined;
    // The record of a member that has just died still counts as running.
    const grace = deadlineIn(this.#context.clock, OWNER_TTL_MS + 2_000);
    const waitsFor = (blocker: OperationRecord): boolean =>
      this.#endsByItself(blocker) || (isRestore(blocker) && !isOver(grace));
    return this.#run('undo', { requestedBy, waitsFor }, async (local, operation) => {
      await running?.ended;
      const isRolledBack =
        action === 'abort' && before !== undefined && (await readRecord(local, 'journal')) === undefined;
      const outcome =
        isRolledBack && (await readRecord(local, 'last'))?.id !== before.id
          ? aborted(local, before.id)
          : await undoRestore(local, action, operation);
      // A cluster that had no primary before the restore gets none from undoing it.
      if (before?.hadPrimary === true && action === 'abort') await awaitCluster(local, 0, operation.progress);
      return outcome;
    });
  }

  async endInspection(): Promise<boolean> {
    const running = this.#running?.kind === 'inspect' ? this.#running : undefined;
    running?.cancel.abort();
    await running?.ended;
    return (await endInspection(await this.local())) || running !== undefined;
  }

  #restoring(): Running | undefined {
    return this.#running?.kind === 'inspect' ? undefined : this.#running;
  }

  /** An expiry, or a restore on this member that is rolling back or has lost its process. */
  #endsByItself(blocker: OperationRecord): boolean {
    return blocker.kind === 'expire' || (isRestore(blocker) && blocker.member === this.#context.name);
  }

  #run(kind: Kind, more: Partial<OperationRequest>, work: Work): Promise<TaskRecord> {
    const context = this.#context;
    if (this.#running !== undefined)
      throw new Refusal(RESTORE_ERRORS.busy({ kind: this.#running.kind, member: context.name }));
    const cancel = new AbortController();
    const resumes = kind !== 'inspect';
    const waitsFor = (blocker: OperationRecord): boolean => !cancel.signal.aborted && this.#endsByItself(blocker);
    const started = context.operations.start(
      { kind, resumes, waitMs: QUEUE_MS, waitsFor, ...more },
      async (operation) => {
        const local = await localInstance(context, AbortSignal.any([operation.signal, cancel.signal]));
        try {
          local.signal.throwIfAborted();
          return await work(local, operation);
        } catch (error) {
          if (resumes) await unblockOthers(local, operation);
          throw cancel.signal.aborted ? new Refusal(RESTORE_ERRORS.cancelled({ kind })) : error;
        }
      },
    );
    const ended = Promise.allSettled([started.then(({ result }) => result)]).finally(() => {
      if (this.#running?.cancel === cancel) this.#running = undefined;
    });
    const task = started.then(({ record }) => record());
    this.#running = { kind, task, cancel, ended };
    return task;
  }
}

function isRestore({ kind }: OperationRecord): boolean {
  return resumedBy('restore').includes(kind);
}
