// The operations that a feature runs on this member. Each also has a file, from which the /tasks routes answer without etcd.
import { readdir } from 'node:fs/promises';
import type { OperationRequest, StartedOperation, Work } from '../../client/record/operation.ts';
import type { Operations } from '../../client/record/operations.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import type { Candidate } from '../../core/operations/admission.ts';
import { operationJson, type OperationRecord } from '../../core/operations/record.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Log } from '../../ports/log.ts';
import { storedFile } from '../../system/stored-file.ts';
import { ensureDirectory, type FileOwner, removeFile, writeFileIfChanged } from '../../system/write-file.ts';
import type { FeatureOperations } from '../feature.ts';
import { logFailure, featureProblem } from './problem-of.ts';

const KEPT_MAX = 50;
const RUNNING_MAX = 8;
const FILE = storedFile({ version: 1, schema: (record) => record as unknown as TaskRecord, ifUnreadable: 'ignore' });

export interface OperationParts {
  readonly feature: string;
  readonly operations: Operations;
  /** The cluster's records, from the host's watch. */
  readonly watched: () => readonly OperationRecord[];
  readonly dir: string;
  readonly owner: FileOwner | undefined;
  readonly log: Log;
  /** Aborted when the feature stops. */
  readonly signal: AbortSignal;
}

export class HostedOperations implements FeatureOperations {
  readonly #parts: OperationParts;
  readonly #records = new Map<string, TaskRecord>();
  readonly #running = new Map<string, StartedOperation>();
  /** Includes the operations that are still being admitted. */
  readonly #pending = new Set<Promise<unknown>>();
  #released: Promise<unknown> = Promise.resolve();

  constructor(parts: OperationParts) {
    this.#parts = parts;
  }

  get isBusy(): boolean {
    return this.#pending.size > 0;
  }

  /** Reads the files of earlier hosts, and closes the records that they left running. Files in an unknown format are skipped. */
  async load(): Promise<void> {
    const { dir, operations, watched, log, feature } = this.#parts;
    for (const name of await readdir(dir).catch(() => [])) {
      const record = await FILE.read(`${dir}/${name}`).catch(() => undefined);
      if (record === undefined || `${record.id}.json` !== name) continue;
      const problem = HOST_ERRORS.taskInterrupted({ kind: record.kind });
      this.#records.set(record.id, record.state === 'running' ? { ...record, state: 'interrupted', problem } : record);
    }
    const orphans = watched().filter(
      ({ id, parent = '', member, state }) =>
        state === 'running' && (this.#records.get(id) ?? this.#records.get(parent))?.member === member,
    );
    this.#released = Promise.all(orphans.map(({ id }) => operations.markInterrupted(id))).catch((error: unknown) =>
      logFailure(log, feature, error),
    );
  }

  async start<Result>(request: OperationRequest, work: Work<Result>): Promise<StartedOperation<Result>> {
    const { feature, signal } = this.#parts;
    if (this.#pending.size >= RUNNING_MAX)
      throw new KornakError(HOST_ERRORS.tooManyTasks({ feature, count: RUNNING_MAX }));
    const stopped = new AbortController();
    const stop = (): void => stopped.abort(new KornakError(HOST_ERRORS.taskInterrupted({ kind: request.kind })));
    signal.addEventListener('abort', stop);
    if (signal.aborted) stop();
    const starting = this.#start({ ...request, signal: stopped.signal }, work);
    const ended = Promise.allSettled([starting.then(({ result }) => result)]).finally(() => {
      signal.removeEventListener('abort', stop);
      this.#pending.delete(ended);
    });
    this.#pending.add(ended);
    return starting;
  }

  async run<Result>(request: OperationRequest, work: Work<Result>): Promise<Result> {
    return (await this.start(request, work)).result;
  }

  async check(candidate: Candidate): Promise<void> {
    await this.#released;
    await this.#parts.operations.check(candidate);
  }

  list(): readonly OperationRecord[] {
    return this.#parts.watched();
  }

  task(id: string): TaskRecord | undefined {
    const live = this.#running.get(id)?.record();
    // An outcome is shown only once its file is written.
    return live?.state === 'running' ? live : this.#records.get(id);
  }

  /** Newest first. */
  tasks(): readonly TaskRecord[] {
    return [...this.#records.keys()]
      .toSorted()
      .toReversed()
      .flatMap((id) => this.task(id) ?? []);
  }

  cancel(id: string, by: string): void {
    const started = this.#running.get(id);
    if (started?.record().state === 'running') started.cancel(by);
  }

  async allEnded(): Promise<void> {
    await Promise.all(this.#pending);
  }

  async #start<Result>(request: OperationRequest, work: Work<Result>): Promise<StartedOperation<Result>> {
    const { operations, log, feature } = this.#parts;
    await this.#released;
    const admitted = operations.start(request, async (operation) => {
      await filed;
      try {
        return await work(operation);
      } catch (error) {
        if (error instanceof KornakError || operation.signal.aborted) throw error;
        logFailure(log, feature, error);
        throw new KornakError(featureProblem(feature, error), { cause: error });
      }
    });
    const filed: Promise<void> = admitted.then((started) => this.#store(started.record()));
    await filed;
    const started = await admitted;
    const { id } = started.record();
    this.#running.set(id, started);
    const result = Promise.allSettled([started.result]).then(async () => {
      await this.#store(started.record());
      this.#running.delete(id);
      await this.#forgetOldest();
      return started.result;
    });
    return { ...started, result };
  }

  /** A full disk must not prevent an operation, which may be the way to recover from it. */
  async #store(record: TaskRecord): Promise<void> {
    const { dir, owner, log } = this.#parts;
    try {
      await ensureDirectory(dir, owner);
      await writeFileIfChanged({ path: `${dir}/${record.id}.json`, mode: 0o600, owner }, operationJson(record));
    } catch (error) {
      log.log('WARNING', `could not store the record of task ${record.id}: ${reasonOf(error)}`);
    }
    this.#records.set(record.id, record);
  }

  async #forgetOldest(): Promise<void> {
    for (const { id, state } of this.tasks().slice(KEPT_MAX)) {
      if (state === 'running') continue;
      this.#records.delete(id);
      await removeFile(`${this.#parts.dir}/${id}.json`).catch(() => false);
    }
  }
}
