// A record for a process that cannot reach etcd, such as `setup apply` on a laptop. A process on a node holds it.
import type { Readable, Writable } from 'node:stream';
import type { TaskProgress } from '../../core/model/task.ts';
import type { Hold } from '../../core/operations/holds.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import type { OperationRequest, RunningOperation } from './operation.ts';
import type { Operations } from './operations.ts';

/** After this long without a message, the holder takes the other side for dead. */
const SILENCE_MS = 60_000;

export type HolderMessage =
  | { readonly kind: 'progress' | 'confirm'; readonly progress: TaskProgress; readonly hold?: Hold | undefined }
  | { readonly kind: 'end'; readonly problem?: Problem | undefined };

/** With a problem, the operation must not start or go on. */
export interface HolderAnswer {
  readonly id?: string;
  readonly problem?: Problem | undefined;
}

export interface Pipes {
  readonly input: Readable;
  readonly output: Writable;
}

/** The holder's side. A cancelled operation keeps its record until the other side has stopped. */
export class RecordHolder {
  readonly greeting: Promise<HolderAnswer>;
  /** Resolves when the record has been closed. */
  readonly ended: Promise<HolderAnswer>;
  readonly #gone = new AbortController();
  #answer: ((answer: HolderAnswer) => void) | undefined;
  #deliver: ((message: HolderMessage) => void) | undefined;

  constructor(operations: Operations, request: OperationRequest) {
    const started = new Promise<HolderAnswer>((resolve) => (this.#answer = resolve));
    const running = operations.run({ ...request, signal: this.#gone.signal }, (operation) => this.#serve(operation));
    this.ended = problemOfWork(running).then((problem) => ({ problem }));
    this.greeting = Promise.race([started, this.ended]);
  }

  /** Wait for the previous answer first. */
  send(message: HolderMessage): Promise<HolderAnswer> {
    const answered = new Promise<HolderAnswer>((resolve) => (this.#answer = resolve));
    this.#deliver?.(message);
    return Promise.race([answered, this.ended]);
  }

  /** Closes a record that is still open as interrupted. */
  abandon(): Promise<HolderAnswer> {
    this.#gone.abort();
    return this.ended;
  }

  async #serve(operation: RunningOperation): Promise<void> {
    this.#answer?.({ id: operation.id });
    for (;;) {
      const next = new Promise<HolderMessage>((resolve) => (this.#deliver = resolve));
      const message = await within(next, deadlineIn(PROCESS_CLOCK, SILENCE_MS, this.#gone.signal));
      if (message === undefined) break;
      if (message.kind === 'end' && message.problem !== undefined) throw new KornakError(message.problem);
      if (message.kind === 'end') return;
      operation.progress(message.progress);
      const mustConfirm = message.kind === 'confirm' || operation.signal.aborted;
      const problem = mustConfirm ? await problemOfWork(operation.confirm({ hold: message.hold })) : undefined;
      this.#answer?.({ problem });
    }
    this.#gone.abort();
    operation.signal.throwIfAborted();
  }
}

/** Undefined if the work succeeds. An error without a problem is thrown. */
export async function problemOfWork(work: Promise<void>): Promise<Problem | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof KornakError) return error.problem;
    throw error;
  }
}
