// Runs one restore task at a time on this member.
import type { JsonRecord } from '../../core/model/json-record.ts';
import { unfinishedRestore } from '../../core/model/restore.ts';
import type { TaskProgress, TaskRecord } from '../../core/model/task.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { Refusal } from '../../system/refusal.ts';
import type { FeatureContext } from '../feature.ts';
import { type Host, hostOf } from './host.ts';
import { assertCanInspect, endInspection, inspect, openInspection } from './inspect.ts';
import { planRestore } from './plan/plan.ts';
import { readRecord } from './records.ts';
import { checkedRequest, usageError } from './request.ts';
import { awaitCluster } from './run/await-cluster.ts';
import { aborted, resumeRestore, startRestore, undoKind, undoRestore } from './run/operations.ts';
import type { RestorePlan, RestoreStatus } from './status.ts';

type Work = (host: Host, progress: (now: TaskProgress) => void) => Promise<unknown>;

interface Running {
  readonly kind: 'restore' | 'undo' | 'inspect';
  readonly task: Promise<TaskRecord>;
  readonly cancel: AbortController;
  readonly ended: Promise<void>;
}

export class Restorer {
  readonly #context: FeatureContext<'restore'>;
  #running: Running | undefined;

  constructor(context: FeatureContext<'restore'>) {
    this.#context = context;
  }

  host(): Promise<Host> {
    return hostOf(this.#context, this.#context.signal);
  }

  async status(): Promise<RestoreStatus> {
    const host = await this.host();
    const { view } = await this.#context.dcs.read(this.#context.scope);
    const started = await this.#running?.task;
    return {
      unfinished: unfinishedRestore(view) ?? null,
      task: (started && this.#context.tasks.get(started.id)) ?? null,
      undo: await undoKind(host, view),
      last: (await readRecord(host, 'last')) ?? null,
      inspection: (await openInspection(host)) ?? null,
    };
  }

  async plan(body: JsonRecord): Promise<RestorePlan> {
    const [request, host] = [checkedRequest(body), await this.host()];
    if (request.inspect === true) await assertCanInspect(host, request);
    return planRestore(host, request);
  }

  start(body: JsonRecord): Promise<TaskRecord> {
    const request = checkedRequest(body);
    return request.inspect === true
      ? this.#run('inspect', (host, progress) => inspect(host, request, progress))
      : this.#run('restore', (host, progress) => startRestore(host, request, progress));
  }

  /** If the restore is still running, returns its task. */
  resume(): Promise<TaskRecord> {
    const running = this.#running;
    return running !== undefined && running.kind !== 'inspect' ? running.task : this.#run('restore', resumeRestore);
  }

  /** Cancels a running restore first, which rolls it back if it has not replaced the data. */
  undo({ action }: JsonRecord): Promise<TaskRecord> {
    if (action !== 'abort' && action !== 'switch_back') throw usageError('action must be abort or switch_back');
    const running = this.#running?.kind === 'inspect' ? undefined : this.#running;
    if (running !== undefined) this.#running = undefined;
    return this.#run('undo', async (host, progress) => {
      const before = await readRecord(host, 'journal');
      running?.cancel.abort();
      await running?.ended;
      const isRolledBack =
        action === 'abort' && before !== undefined && (await readRecord(host, 'journal')) === undefined;
      const outcome =
        isRolledBack && (await readRecord(host, 'last'))?.id !== before.id
          ? aborted(host, before.id)
          : await undoRestore(host, action, progress);
      // A cluster that had no primary before the restore gets none from undoing it.
      if (before?.hadPrimary === true && action === 'abort') await awaitCluster(host, 0, progress);
      return outcome;
    });
  }

  async endInspection(): Promise<boolean> {
    const running = this.#running?.kind === 'inspect' ? this.#running : undefined;
    running?.cancel.abort();
    await running?.ended;
    return (await endInspection(await this.host())) || running !== undefined;
  }

  #run(kind: Running['kind'], work: Work): Promise<TaskRecord> {
    const context = this.#context;
    if (this.#running !== undefined)
      throw new Refusal(RESTORE_ERRORS.busy({ kind: this.#running.kind, member: context.name }));
    const cancel = new AbortController();
    let end = (): void => undefined;
    const ended = new Promise<void>((resolve) => {
      end = () => {
        if (this.#running?.cancel === cancel) this.#running = undefined;
        resolve();
      };
    });
    const task = context.tasks.start(kind, async (running) => {
      try {
        return await work(await hostOf(context, AbortSignal.any([running.signal, cancel.signal])), (now) =>
          running.progress(now),
        );
      } catch (error) {
        throw cancel.signal.aborted ? new Refusal(RESTORE_ERRORS.cancelled({ kind })) : error;
      } finally {
        end();
      }
    });
    task.catch(end);
    this.#running = { kind, task, cancel, ended };
    return task;
  }
}
