// Runs one operation at a time. Only the primary starts operations, and it cancels them when it stops being the primary.
import type { TaskRecord } from '../../../core/model/task.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import type { RunningTask } from '../../feature.ts';
import type { Watcher } from '../archive/watcher.ts';
import type { Setup } from '../member/setup.ts';
import { putRecord, recordAt } from '../records.ts';

export interface Operation {
  readonly setup: Setup;
  readonly watcher: Watcher;
  readonly task: Pick<RunningTask, 'id' | 'progress'>;
  readonly deadline: Deadline;
}

export type Work = (operation: Operation) => Promise<unknown>;

interface Turn {
  readonly kind: string;
  readonly isAutomatic: boolean;
}

const POLL_MS = 100;
/** How long a replica's watch may take to show the leader's record. */
const RECORD_DELAY_MS = 10_000;

export class Coordinator {
  readonly #setup: Setup;
  readonly #watcher: Watcher;
  /** The first one is running. At most one more waits: an operator's request behind an automatic run. */
  readonly #turns: Turn[] = [];
  readonly #checks = new Set<() => void>();

  constructor(setup: Setup, watcher: Watcher) {
    this.#setup = setup;
    this.#watcher = watcher;
  }

  get isIdle(): boolean {
    return this.#turns.length === 0;
  }

  /** Cancels work that has lost its mandate, and deletes the record of an operation that no longer runs. */
  async supervise(): Promise<void> {
    const { context } = this.#setup;
    for (const check of this.#checks) check();
    if (this.isIdle && this.#setup.isPrimary && context.cluster().isCurrent) {
      const stale = context.keys.get('operation');
      if (stale !== undefined) await context.keys.write('operation', undefined, stale.revision);
    }
  }

  /** Throws KornakError if this member is not the primary, or if an operator's operation is running. */
  start(kind: string, work: Work, isAutomatic = false): Promise<TaskRecord> {
    const { context } = this.#setup;
    const notLeader = BACKUP_ERRORS.notLeader({ member: context.name });
    if (!this.#setup.isConfigured) throw new KornakError(BACKUP_ERRORS.notConfigured());
    if (this.#setup.member.status()?.role === 'standby_leader') throw new KornakError(BACKUP_ERRORS.standbyCluster());
    if (!this.#setup.isPrimary) throw new KornakError(notLeader);
    const ahead = this.#turns.find((turn) => isAutomatic || !turn.isAutomatic);
    if (ahead !== undefined) throw new KornakError(BACKUP_ERRORS.busy({ detail: `${ahead.kind} on ${context.name}` }));
    const lost = BACKUP_ERRORS.leaderChanged({ operation: kind, member: context.name });
    return this.#run(
      { kind, isAutomatic },
      () => (this.#setup.isPrimary ? undefined : lost),
      async (operation) => {
        await putRecord(context.keys, 'operation', { kind, member: context.name, task: operation.task.id });
        return work(operation);
      },
    );
  }

  /** Runs a part of the leader's operation `leaderTask` on this replica, for as long as that operation lasts. */
  startDelegated(kind: string, leaderTask: string, work: Work): Promise<TaskRecord> {
    const { context } = this.#setup;
    if (this.#turns.length > 1) throw new KornakError(BACKUP_ERRORS.busy({ detail: `${kind} on ${context.name}` }));
    let trustedUntilMs = context.clock.bootMs() + RECORD_DELAY_MS;
    const whyCancel = (): Problem | undefined => {
      const record = recordAt(context.keys, 'operation');
      const isCurrent = record?.task === leaderTask && record.member === context.cluster().view?.leader?.name;
      if (isCurrent) trustedUntilMs = 0;
      return isCurrent || context.clock.bootMs() < trustedUntilMs
        ? undefined
        : BACKUP_ERRORS.cancelled({ operation: kind });
    };
    return this.#run({ kind, isAutomatic: true }, whyCancel, work);
  }

  /** Starts an automatic operation if none is running, and returns whether it succeeded. */
  async runAutomatic(kind: string, work: Work): Promise<boolean> {
    const { id } = await this.start(kind, work, true);
    const state = (): TaskRecord['state'] | undefined => this.#setup.context.tasks.get(id)?.state;
    await poll(() => state() !== 'running' || undefined, 5 * POLL_MS, this.#setup.deadline(Number.POSITIVE_INFINITY));
    // An operator who cancels a run does not want it to be repeated.
    return state() === 'succeeded' || state() === 'cancelled';
  }

  async #run(turn: Turn, whyCancel: () => Problem | undefined, work: Work): Promise<TaskRecord> {
    const [setup, watcher] = [this.#setup, this.#watcher];
    const cancel = new AbortController();
    const check = (): void => {
      const problem = whyCancel();
      if (problem !== undefined) cancel.abort(new KornakError(problem));
    };
    const leave = (): void => {
      this.#checks.delete(check);
      this.#turns.splice(this.#turns.indexOf(turn), 1);
    };
    this.#turns.push(turn);
    this.#checks.add(check);
    const run = async (task: RunningTask): Promise<unknown> => {
      const deadline = setup.deadline(
        setup.context.settings().timeoutMs,
        AbortSignal.any([task.signal, cancel.signal]),
      );
      try {
        if (this.#turns[0] !== turn) task.progress({ phase: `waiting for the automatic ${this.#turns[0]?.kind}` });
        if ((await poll(() => this.#turns[0] === turn || undefined, POLL_MS, deadline)) === undefined)
          throw new KornakError(BACKUP_ERRORS.timedOut({ operation: turn.kind }));
        return await work({ setup, watcher, task, deadline });
      } catch (error) {
        throw cancel.signal.aborted ? cancel.signal.reason : error;
      } finally {
        leave();
      }
    };
    return setup.context.tasks.start(turn.kind, run).catch((error: unknown) => {
      leave();
      throw error;
    });
  }
}
